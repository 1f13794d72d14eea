// SPDX-License-Identifier: Apache-2.0

import type { Leadership } from '../../base/domain/cluster/cluster.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import type { PipelinePorts } from '../change/pipeline.ts';
import type { ChangeObserver } from '../change/reporter.ts';
import type { OperatorSettings } from '../change/watched-facts.ts';
import type { IncidentObserver } from '../incidents/ports.ts';
import type { SignalTrust } from '../safety/signal-trust.ts';

/** Counts what scaling does; must not block and must not throw. */
export interface ScalingObserver extends ChangeObserver, IncidentObserver {
  /** The replicas that are wanted of all workloads that are scaled. */
  scaling?(
    rows: readonly (Readonly<
      Record<'namespace' | 'kind' | 'workload' | 'policy' | 'mode', string>
    > & { readonly wanted: number })[],
  ): void;
}

/** What the scaling controller uses. */
export interface ScalingPorts extends ControllerPorts, PipelinePorts {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly leadership: Leadership;
  readonly group: GroupLookup;
  /** What the triggers of a policy have last found. */
  readonly evidenceOf?: (policyUid: string) => readonly Evidence[];
  readonly observer?: ScalingObserver;
}

/** Settings of the scaling controller. */
export interface ScalingOptions extends OperatorSettings, SignalTrust {
  /** Missing or empty: all. */
  readonly watchNamespaces?: readonly string[];
  /** Where Argo CD runs. Missing: no Application is read. */
  readonly argocdNamespace?: string;
}
