// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a replacement can start next to the pod that it replaces, which is called a surge. Each check
 * returns why it cannot, as a clause, or `null`.
 */
import type { Fact } from '../../../../../base/domain/actions/fact.ts';
import type { ActionSummary, PodSurroundings } from '../../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../../base/domain/cluster/label-selector.ts';
import { ARGO_HASH } from '../../../../../kubernetes/objects/argo-rollout.ts';
import {
  exclusiveResource,
  singleNodeClaim,
  strategyWithoutSurge,
} from '../../../../safety/second-pod.ts';
import type { ActionFacts } from '../../action.ts';

/** Label that ties a pod to its ReplicaSet. */
export const HASH = 'pod-template-hash';

/** How long ReplacementFirst is avoided after a replacement did not become Ready, in ms. */
const SURGE_BACKOFF_MS = 15 * 60_000;

const strategyBlocker = ({ workload }: ActionFacts): string | null => {
  const { ref, rollout: strategy, update, updatedReplicas, desiredReplicas } = workload;
  const hasReplicaSets = strategy !== null;
  if (!hasReplicaSets) return `a ${ref.kind} cannot run a replacement next to the pod`;
  // A rollout that is paused halfway has two ReplicaSets with replicas. Only the current one can take a released pod
  // back, so the release might not be undone.
  if (update.mode === 'Paused' && updatedReplicas !== desiredReplicas) {
    return `${ref.kind} ${ref.name} is paused in the middle of a rollout`;
  }
  return strategyWithoutSurge(workload);
};

const ownerBlocker = ({ target, workload }: ActionFacts): string | null =>
  target.controller?.kind === 'ReplicaSet' &&
  Object.hasOwn(target.labels, workload.argo ? ARGO_HASH : HASH)
    ? null
    : `pod ${target.name} is not owned by a ReplicaSet of a ${workload.ref.kind}`;

const exclusiveResourceBlocker = ({ target }: ActionFacts): string | null =>
  exclusiveResource(target);

const claimBlocker = ({ target }: ActionFacts, known: PodSurroundings): string | null =>
  singleNodeClaim(target, known.claims);

/**
 * For an Argo Rollout: finds a PodDisruptionBudget that depends on the number of replicas. A released pod is owned by
 * the Rollout and the others by its ReplicaSet. Kubernetes would add up the replicas of both owners, and then refuse
 * the eviction.
 */
const relativeBudget = (
  { target, workload }: ActionFacts,
  known: PodSurroundings,
): string | null => {
  const budget = known.selecting.find(
    ({ isRelative, selector }) => isRelative && selectorMatches(selector, target.labels),
  );
  return budget === undefined || workload.argo === undefined
    ? null
    : `PodDisruptionBudget ${budget.name} would count the replicas of the Rollout twice, because it has no whole number as \`minAvailable\``;
};

/** Finds an object that would stop selecting the released pod, which loses its hash label. */
const selectorBlocker = ({ workload }: ActionFacts, known: PodSurroundings): string | null => {
  // The pod of an Argo Rollout keeps its labels.
  if (workload.argo !== undefined) return null;
  const selecting = known.selecting.find(
    ({ selector: { matchLabels = {}, matchExpressions = [] } }) =>
      Object.hasOwn(matchLabels, HASH) || matchExpressions.some(({ key }) => key === HASH),
  );
  return selecting === undefined
    ? null
    : `${selecting.kind} ${selecting.name} selects pods by the label ${HASH}, which would have to be removed`;
};

/** True if the action was undone because its replacement did not become Ready, rather than for another reason. */
const hadUnreadyReplacement = ({
  phase,
  trial,
  rule,
  cause,
  newImage,
  reason,
}: ActionSummary): boolean => {
  // An action can also be undone although its replacement was Ready: as a trial that did no better, for pulling another
  // image, because the symptom has cleared, or as a rule for a memory leak.
  if (phase !== 'Undone' || trial || newImage || reason === 'SignalCleared') return false;
  return !(rule && cause === 'MemoryLeak');
};

/** The recent restarts of the workload whose replacement did not become Ready. */
export const recentlyUndone = ({ history, nowMs }: ActionFacts) =>
  history.filter(
    (action) =>
      hadUnreadyReplacement(action) && nowMs - (action.finishedAtMs ?? 0) < SURGE_BACKOFF_MS,
  );

const recentFailure = (facts: ActionFacts): string | null => {
  const [failed] = recentlyUndone(facts);
  return failed === undefined
    ? null
    : `the last replacement did not become Ready, and that restart was undone (${failed.name})`;
};

const WORKLOAD_CHECKS = [
  strategyBlocker,
  ownerBlocker,
  exclusiveResourceBlocker,
  recentFailure,
] as const;
const NAMESPACE_CHECKS = [claimBlocker, selectorBlocker, relativeBudget] as const;

const withSurroundings = (
  facts: ActionFacts,
  surroundings: Fact<PodSurroundings>,
): string | null => {
  if (surroundings.kind === 'unknown')
    return `the objects related to the pod could not be read: ${surroundings.missing}`;
  for (const blocker of NAMESPACE_CHECKS) {
    const why = blocker(facts, surroundings.value);
    if (why !== null) return why;
  }
  return null;
};

/** Returns why the replacement cannot start first, as a clause; `null` if it can. */
export const surgeBlocker = (facts: ActionFacts): string | null => {
  for (const blocker of WORKLOAD_CHECKS) {
    const why = blocker(facts);
    if (why !== null) return why;
  }
  return withSurroundings(facts, facts.surroundings);
};
