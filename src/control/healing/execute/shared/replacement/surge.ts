// SPDX-License-Identifier: Apache-2.0
/** Whether a replacement can start next to the pod that it replaces. */
import type { Fact } from '../../../../../base/domain/actions/fact.ts';
import type { PodSurroundings } from '../../../../../base/domain/actions/healing.ts';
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

const rollout = ({ workload }: ActionFacts): string | null => {
  const { ref, rollout: strategy, update, updatedReplicas, desiredReplicas } = workload;
  if (strategy === null) return `a ${ref.kind} cannot run a replacement next to the pod`;
  // Of two ReplicaSets with replicas, only the current one can take a pod back.
  if (update.mode === 'Paused' && updatedReplicas !== desiredReplicas) {
    return `${ref.kind} ${ref.name} is paused in the middle of a rollout`;
  }
  return strategyWithoutSurge(workload);
};

const identity = ({ target, workload }: ActionFacts): string | null =>
  target.controller?.kind === 'ReplicaSet' &&
  Object.hasOwn(target.labels, workload.argo ? ARGO_HASH : HASH)
    ? null
    : `pod ${target.name} is not owned by a ReplicaSet of a ${workload.ref.kind}`;

const exclusive = ({ target }: ActionFacts): string | null => exclusiveResource(target);

const claims = ({ target }: ActionFacts, known: PodSurroundings): string | null =>
  singleNodeClaim(target, known.claims);

/** Kubernetes would add the replicas of the Rollout to those of its ReplicaSet, and then refuse the eviction. */
const relativeBudget = (
  { target, workload }: ActionFacts,
  known: PodSurroundings,
): string | null => {
  const found = known.selecting.find(
    ({ isRelative, selector }) => isRelative && selectorMatches(selector, target.labels),
  );
  return found === undefined || workload.argo === undefined
    ? null
    : `PodDisruptionBudget ${found.name} would count the replicas of the Rollout twice, because it has no whole number as \`minAvailable\``;
};

const selectors = ({ workload }: ActionFacts, known: PodSurroundings): string | null => {
  if (workload.argo !== undefined) return null;
  const found = known.selecting.find(
    ({ selector: { matchLabels = {}, matchExpressions = [] } }) =>
      Object.hasOwn(matchLabels, HASH) || matchExpressions.some(({ key }) => key === HASH),
  );
  return found === undefined
    ? null
    : `${found.kind} ${found.name} selects pods by the label ${HASH}, which would have to be removed`;
};

export const recentlyUndone = ({ history, nowMs }: ActionFacts) =>
  history.filter(
    ({ phase, finishedAtMs, trial, rule, cause, newImage, reason }) =>
      !trial &&
      !newImage &&
      reason !== 'SignalCleared' &&
      !(rule && cause === 'MemoryLeak') &&
      phase === 'Undone' &&
      nowMs - (finishedAtMs ?? 0) < SURGE_BACKOFF_MS,
  );

const recentFailure = (facts: ActionFacts): string | null => {
  const [failed] = recentlyUndone(facts);
  return failed === undefined
    ? null
    : `the last replacement did not become Ready, and that restart was undone (${failed.name})`;
};

const WORKLOAD_CHECKS = [rollout, identity, exclusive, recentFailure] as const;
const NAMESPACE_CHECKS = [claims, selectors, relativeBudget] as const;

const withSurroundings = (
  facts: ActionFacts,
  surroundings: Fact<PodSurroundings>,
): string | null => {
  if (surroundings.kind === 'unknown')
    return `the objects related to the pod could not be read: ${surroundings.missing}`;
  for (const blocker of NAMESPACE_CHECKS) {
    const found = blocker(facts, surroundings.value);
    if (found !== null) return found;
  }
  return null;
};

/** Returns why the replacement cannot start first, as a clause; `null` if it can. */
export const surgeBlocker = (facts: ActionFacts): string | null => {
  for (const blocker of WORKLOAD_CHECKS) {
    const found = blocker(facts);
    if (found !== null) return found;
  }
  return withSurroundings(facts, facts.surroundings);
};
