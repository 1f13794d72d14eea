// SPDX-License-Identifier: Apache-2.0
/** The facts for the guards, from the watch cache: for controllers that decide every few seconds. */
import type { HealingAction } from '../../api/healing-action.ts';
import { type HealingPolicy, isActingMode, type Mode } from '../../api/healing-policy.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { Leadership } from '../../base/domain/cluster/cluster.ts';
import type { NamespaceSettings } from '../../base/domain/cluster/marks.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { summarise } from '../../kubernetes/objects/healing-action.ts';
import type { WorkloadSnapshot } from '../safety/change-facts.ts';
import { effectiveMode } from '../safety/effective-mode.ts';

/** Where the operator runs, and its cap on the mode of every policy. */
export interface OperatorSettings extends NamespaceSettings {
  readonly operatorMaxMode: Mode;
}

/** The mode in force by the watch cache; Observe while the namespace has not been seen. */
export const modeOf = (
  { state }: { readonly state: Pick<ClusterState, 'namespaceAnnotations'> },
  { operatorMaxMode }: Pick<OperatorSettings, 'operatorMaxMode'>,
  policy: HealingPolicy,
): Mode => {
  const namespaceAnnotations = state.namespaceAnnotations(policy.metadata.namespace);
  return namespaceAnnotations === null
    ? 'Observe'
    : effectiveMode({ specMode: policy.spec.mode, operatorMaxMode, namespaceAnnotations });
};

const summaries = oncePer((records: readonly HealingAction[]) => records.map(summarise));

/** One policy on one workload. */
interface Subject {
  readonly policy: HealingPolicy;
  readonly workload: WorkloadFacts;
  readonly rivals: readonly HealingPolicy[];
}

/** Gathers what every action needs. The controller adds the objects that it changes, and facts for its own rules. */
export const watchedFacts = (
  ports: { readonly state: ClusterState; readonly clock: Clock; readonly leadership: Leadership },
  { operatorNamespace, allowedProviderNamespaces, operatorMaxMode }: OperatorSettings,
  { policy, workload, rivals }: Subject,
): WorkloadSnapshot => {
  const { state, clock, leadership } = ports;
  const nowMs = clock.wallMs();
  const seen = <T>(value: T): Fact<T> => known(value, nowMs, 'watch');
  const name = workload.ref.namespace;
  const namespace = state.namespace(name);
  const mode = modeOf(ports, { operatorMaxMode }, policy);
  return {
    nowMs,
    operatorNamespace,
    allowedProviderNamespaces,
    operatorMaxMode,
    plan: {
      policyUid: policy.metadata.uid,
      target: { workload: workload.ref },
      live: isActingMode(mode),
      mode,
    },
    policy: seen(policy),
    namespace:
      namespace === undefined
        ? unknown(`namespace ${name} has not been seen yet`)
        : seen({ ...namespace, name }),
    operatorAnnotations: seen(state.namespaceAnnotations(operatorNamespace) ?? {}),
    leadership: seen({ mayWrite: leadership.mayWrite(name) }),
    workload: seen(workload),
    target: seen(null),
    records: seen(summaries(state.actions(name))),
    rivals: seen(
      rivals.map(({ metadata, spec }) => ({
        name: metadata.name,
        uid: metadata.uid,
        priority: spec.priority,
      })),
    ),
    dryRun: null,
  };
};
