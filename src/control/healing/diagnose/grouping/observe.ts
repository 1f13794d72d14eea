// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the watches and the evidence store for the grouping. pass.ts calls `observe` once in each pass. Most
 * observations are lookups, so that nothing is computed for an Incident that does not need it.
 */

import { actionOf, detectorOf } from '../../../../api/healing-policy.ts';
import type { Incident } from '../../../../api/incident.ts';
import { policyUidOf } from '../../../../api/policy-ref.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import type { EvidenceStore } from '../../detect/evidence-store.ts';
import { reportedAlerts, symptomEvidence } from '../../detect/symptoms.ts';
import type { HealingPorts } from '../../ports.ts';
import { actionsFor } from '../faults/workload-history.ts';
import { leakFactsOf, leakingRuns } from '../leaks/runs.ts';
import type { Observations } from './observations.ts';
import { ofOccurrence } from './recurrence.ts';
import { whyUnwatched } from './unwatched.ts';

interface ObserveInput extends Pick<Observations, 'disturbances' | 'around' | 'trackedOf'> {
  readonly watched: readonly WatchedPolicy[];
  readonly symptoms: readonly Evidence[];
  readonly evidenceStore: EvidenceStore;
}

/** Returns `undefined` if the policy of an Incident no longer has its trigger, or no longer selects its workload. */
const desiredReplicasOf = (
  incident: Incident,
  watched: WatchedPolicy | undefined,
): number | undefined => {
  if (watched?.policy.metadata.namespace !== incident.metadata.namespace) return undefined;
  const { policy, targets } = watched;
  if (!policy.spec.triggers.some(({ name }) => name === incident.spec.trigger)) return undefined;
  return targets.workloads.find(({ ref }) => ref.uid === symptomUidOf(incident))?.desiredReplicas;
};

/**
 * Returns whether a policy has a step that rolls a bad release back. A step that names its own `triggers` is a rule,
 * which does not follow from a diagnosis, and so does not count.
 */
const hasRollbackStep = (watched: WatchedPolicy | undefined): boolean =>
  (watched?.policy.spec.actions ?? []).some(
    (step) => restoresTemplate(actionOf(step).type) && step.mode !== 'Observe' && !step.triggers,
  );

const isOnlyReported = ({ spec }: Incident, watched: WatchedPolicy | undefined): boolean =>
  (watched?.policy.spec.triggers ?? []).some(
    (each) => each.name === spec.trigger && at(detectorOf(each).params, 'reportOnly') === true,
  );

export const observe = ({ state, clock }: HealingPorts, input: ObserveInput): Observations => {
  const { watched, symptoms, evidenceStore, disturbances, around, trackedOf } = input;
  const byUid = new Map(watched.map((each) => [each.policy.metadata.uid, each]));
  const byNamespace = Map.groupBy(watched, ({ policy }) => policy.metadata.namespace);
  const policiesOf = ({ metadata }: Incident) => byNamespace.get(metadata.namespace) ?? [];
  const evidenceOf = oncePer((policies: readonly WatchedPolicy[]) =>
    symptomEvidence(evidenceStore, policies),
  );
  const leaks = watched
    .flatMap((each) => leakingRuns(evidenceStore, each))
    .flatMap(({ pod, evidence }) => (pod.deleting ? [] : evidence));
  return {
    firing: [...symptoms, ...leaks],
    alerts: reportedAlerts(evidenceStore, watched),
    isOnlyReported: (incident) => isOnlyReported(incident, byUid.get(policyUidOf(incident))),
    disturbances,
    around,
    incidents: state.incidents(),
    groups: state.violations(),
    trackedOf,
    evidenceIn: (namespace) => evidenceOf(byNamespace.get(namespace) ?? []),
    podsOf: (uid) => state.podsOf(uid),
    workloadsIn: (namespace) => state.workloads(namespace),
    changesOf: (workload, fromMs) => state.changes.of(workload, fromMs),
    actionsOf: oncePer((incident: Incident) => ofOccurrence(incident, actionsFor(state, incident))),
    leakFactsOf: (incident) => leakFactsOf(state, evidenceStore, policiesOf(incident), incident),
    whyUnwatched: (incident) => whyUnwatched(state, policiesOf(incident), incident),
    replicasOf: (incident) => desiredReplicasOf(incident, byUid.get(policyUidOf(incident))),
    hasRollbackStep: ({ trigger }) => hasRollbackStep(byUid.get(trigger.policyUid)),
    nowMs: clock.wallMs(),
    monoMs: clock.monoMs(),
  };
};
