// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the runs of a leaking container from the watches and the newest evidence. A *run* lasts from a container's start
 * to its end. `leakingRuns` finds the leaks, and `leakFactsOf` gathers the input of recovery.ts for a leak's Incident.
 */

import { detectorOf, MODES } from '../../../../api/healing-policy.ts';
import type { Incident } from '../../../../api/incident.ts';
import { policyUidOf } from '../../../../api/policy-ref.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { containerKey } from '../../../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import type { EvidenceStore } from '../../detect/evidence-store.ts';
import { hasTriggerFor } from '../../detect/triggers.ts';
import { problemKey } from '../faults/problems.ts';
import { actionsOn, containersOf } from '../faults/workload-history.ts';
import type { LeakFacts } from './recovery.ts';

export interface LeakingRun {
  readonly evidence: Evidence;
  readonly pod: PodFacts;
}

/**
 * Returns whether evidence is about the run that the API server reports now. Evidence counts only then, because around
 * a restart either may be ahead of the other. Evidence without a restart count matches any run.
 */
const matchesContainerRun = ({ measures }: Evidence, restartCount: number): boolean =>
  (measures['restartCount'] ?? restartCount) === restartCount;

const findRuns = (store: EvidenceStore, { policy, targets }: WatchedPolicy): LeakingRun[] => {
  // Only the evidence of a leak lacks `symptom`.
  const firing = store
    .firing(policy.metadata.uid)
    .filter((evidence) => evidence.symptom === undefined && hasTriggerFor(policy, evidence));
  if (firing.length === 0) return [];
  const uids = new Set(firing.map(({ subject }) => subject.pod.uid));
  const subjects = targets.pods.filter(
    ({ pod, workload }) => uids.has(pod.facts.uid) && workload.desiredReplicas > 0,
  );
  const pods = new Map(subjects.map(({ pod }) => [pod.facts.uid, pod.facts]));
  return firing.flatMap((evidence) => {
    const { subject } = evidence;
    const pod = pods.get(subject.pod.uid);
    const container = pod?.containers.find(({ name }) => name === subject.container);
    if (!pod || !container || !subject.workload) return [];
    return matchesContainerRun(evidence, container.restartCount) ? { evidence, pod } : [];
  });
};

const runCache = new WeakMap<
  WatchedPolicy,
  { store: EvidenceStore; version: number; runs: readonly LeakingRun[] }
>();

/** Lists the runs in which a policy finds a leak, once for each version of its evidence. */
export const leakingRuns = (
  store: EvidenceStore,
  watched: WatchedPolicy,
): readonly LeakingRun[] => {
  const version = store.versionOf(watched.policy.metadata.uid);
  const cached = runCache.get(watched);
  if (cached?.store === store && cached.version === version) return cached.runs;
  const runs = findRuns(store, watched);
  runCache.set(watched, { store, version, runs });
  return runs;
};

/** Groups runs by the leak that they show. Each leak has one Incident. */
export const groupByLeak = (runs: readonly LeakingRun[]): readonly (readonly LeakingRun[])[] => [
  ...Map.groupBy(runs, ({ evidence }) => problemKey(evidence)).values(),
];

const containerKeys = oncePer((keys: readonly string[]) => new Set(keys));

/** The policies that may act come first, because their decisions are the ones to show. */
const byMode = ({ policy: { spec: a } }: WatchedPolicy, { policy: { spec: b } }: WatchedPolicy) =>
  MODES.indexOf(b.mode) - MODES.indexOf(a.mode) || b.priority - a.priority;

/**
 * Gathers the runs of the leaking container with their newest evidence, and the actions on its workload.
 * @param policies the policies of the Incident's namespace, any of which may look for the leak
 */
export const leakFactsOf = (
  state: ClusterState,
  store: EvidenceStore,
  policies: readonly WatchedPolicy[],
  incident: Incident,
): LeakFacts => {
  const { metadata, spec } = incident;
  const { uid } = spec.subject.workload;
  const triggers = policies
    .toSorted(byMode)
    .flatMap((watched) =>
      watched.policy.spec.triggers
        .filter((trigger) => detectorOf(trigger).type === spec.detector)
        .map(({ name }) => ({ ...watched, name })),
    );
  const runs = containersOf(state, incident)
    .filter(({ container }) => container.name === spec.subject.container)
    .map(({ pod, container }) => {
      const key = containerKey(pod.uid, container.name);
      const evidenceOfRun = triggers
        .flatMap(({ policy, name }) => store.get(policy.metadata.uid, name, key) ?? [])
        .filter((each) => matchesContainerRun(each, container.restartCount));
      return {
        pod,
        container,
        key,
        evidence: evidenceOfRun.find((each) => each.firing) ?? evidenceOfRun[0] ?? null,
      };
    });

  const selectsContainer = ({ targets }: WatchedPolicy): boolean => {
    const hasPods = targets.pods.some((each) => each.workload.ref.uid === uid);
    // Without pods there is no container to match, so it is enough that the policy selects the workload.
    if (!hasPods) return targets.workloads.some(({ ref }) => ref.uid === uid);
    return runs.some(({ key }) => containerKeys(targets.containers).has(key));
  };
  // A missing policy does not end the Incident here. An invalid policy may be fixed, and the Incidents of a deleted
  // policy are resolved after a live read.
  const isPolicyMissing = policies.every(
    ({ policy }) => policy.metadata.uid !== policyUidOf(incident),
  );
  const isWatched = isPolicyMissing || triggers.some(selectsContainer);
  const workload = state.allWorkloads(metadata.namespace).find(({ ref }) => ref.uid === uid);
  return {
    runs,
    actions: actionsOn(state, metadata.namespace, uid),
    desiredReplicas: isWatched ? (workload?.desiredReplicas ?? 0) : 0,
  };
};
