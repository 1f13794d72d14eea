// SPDX-License-Identifier: Apache-2.0

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Write } from '../../../../base/domain/diagnosis/deploy.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import type { SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Resource } from '../limits/resources.ts';

export interface DeployFacts {
  /** The logged changes that reach the workload. */
  readonly changes: readonly WorkloadChange[];
  /** Those of the Incident, which outlast a restart of the operator. */
  readonly suspects: readonly IncidentChange[];
  /** Its ConfigMaps were read before and after its last release. */
  readonly knowsConfigMaps: boolean;
  /** The operator and the policy can undo a whole deploy, and no CronJob rules that out. */
  readonly canRevert?: boolean;
  readonly raises?: readonly Raise[];
  readonly jobs?: readonly SeenJob[];
  /** The Job that the Incident has recorded as the migration of its deploy. */
  readonly migration?: string | undefined;
}

/** The present pod template of a workload, and the one that an action returns to. */
export type Templates = Readonly<Record<'from' | 'to', unknown>>;

/** What the checks that `rollback`, `revert` and `scan` share know about going back to a template. */
export interface Undo extends Templates {
  /** When the deploy began. */
  readonly fromMs: UnixMs;
  /** When the previous template was new; 0: not known. */
  readonly previousMs: UnixMs;
  /** The templates in between, each with the time when the next one replaced it. */
  readonly skipped?: readonly {
    readonly from: unknown;
    readonly fromMs: UnixMs;
    readonly untilMs: UnixMs;
  }[];
  readonly nowMs: UnixMs;
  readonly workload: WorkloadFacts;
  /** The workload as the API server returned it. */
  readonly raw: unknown;
  /** One of its pods, likewise. */
  readonly rawTarget?: unknown;
  readonly peers: readonly PodFacts[];
  /** Whether a pod has the template of the deploy. */
  readonly isNew: (pod: PodFacts) => boolean;
  readonly release?: ReleaseEvidence | undefined;
  readonly deploy?: Pick<DeployFacts, 'jobs' | 'migration' | 'raises'> | undefined;
}

/** A higher limit that has helped, or is being tried. Amounts are in bytes or cores. */
export interface Raise {
  readonly container: string;
  readonly resource: Resource;
  readonly from: number;
  readonly to: number;
  readonly atMs: UnixMs;
  /** Failing requests showed the shortage. */
  readonly isForErrors: boolean;
}

export const writeOf = ({ manager = '', time = '' }: IncidentChange): Write => ({
  manager,
  atMs: Date.parse(time),
});
