// SPDX-License-Identifier: Apache-2.0

import type { MemberState, QuorumGroupStatus } from '../../api/quorum-group.ts';
import type { Leadership } from '../../base/domain/cluster/cluster.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import type { PipelinePorts } from '../change/pipeline.ts';
import type { ChangeObserver } from '../change/reporter.ts';
import type { OperatorSettings } from '../change/watched-facts.ts';
import type { IncidentObserver } from '../incidents/ports.ts';
import type { Databases } from './adapters/databases.ts';

/** Counts what happens to quorum groups; must not block and must not throw. */
export interface QuorumObserver extends ChangeObserver, IncidentObserver {
  /** The quorum groups that this replica watches; none unless it leads. */
  groups?(
    rows: readonly (Pick<QuorumGroupStatus, 'verdict' | 'leader'> & {
      readonly namespace: string;
      readonly name: string;
      readonly members: readonly { readonly state: MemberState }[];
    })[],
  ): void;
}

/** What the quorum controller uses. */
export interface QuorumPorts extends ControllerPorts, PipelinePorts {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly leadership: Leadership;
  readonly databases: Databases;
  /** For the invariants of a group. */
  readonly group: GroupLookup;
  readonly observer?: QuorumObserver;
}

export interface QuorumOptions extends OperatorSettings {
  /** Whether recognized stores are watched without a policy. */
  readonly watchStores?: boolean | undefined;
}

/** A change is proposed every second and can wait for days. Its live reads and its dry run are repeated only this often. */
export const REPEAT_READ_MS = 10_000;
