// SPDX-License-Identifier: Apache-2.0
/** What must hold before any action replaces a pod. */
import {
  type PodFacts,
  REVISION_LABEL,
  serves,
  type WorkloadFacts,
} from '../../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../../base/domain/cluster/label-selector.ts';
import {
  isHealable,
  isOnEachNode,
  typeOf,
} from '../../../../../base/domain/cluster/workload-kinds.ts';
import { unavailable } from '../../../../../kubernetes/objects/max-unavailable.ts';
import type { ActionFacts, Precondition } from '../../action.ts';

export const supportedOwner: Precondition = {
  title:
    'Is the pod owned by a Deployment, StatefulSet, DaemonSet or Argo Rollout, which replaces it from the same template?',
  reason: 'UnsupportedOwner',
  objection: ({ target, workload: { ref } }) => {
    if (target.isStatic) {
      return `pod ${target.namespace}/${target.name} is a static pod: the kubelet owns it, and an eviction removes only its mirror pod`;
    }
    if (isHealable(ref.kind) && ref.apiVersion === typeOf(ref.kind).apiVersion) return null;
    return `${ref.kind} ${ref.namespace}/${ref.name} (${ref.apiVersion}) is not a Deployment, StatefulSet, DaemonSet or Argo Rollout: the operator does not know how it replaces a pod`;
  },
};

/** `update.revision` is not known for a DaemonSet, so its pod counts as up to date only if all of its pods are. */
const hasNewestTemplate = (pod: PodFacts, workload: WorkloadFacts): boolean => {
  if (pod.labels[REVISION_LABEL] === workload.update.revision) return true;
  return isOnEachNode(workload.ref.kind) && workload.updatedReplicas >= workload.desiredReplicas;
};

/**
 * Describes the rollout that an eviction would interfere with; `null` if there is none. A rollout that a user
 * holds back on purpose does not count as in progress, however long it stays so.
 */
export const blockingRollout = ({
  target,
  workload,
}: Pick<ActionFacts, 'target' | 'workload'>): string | null => {
  const { ref, generation, observedGeneration, update } = workload;
  const name = `${ref.kind} ${ref.namespace}/${ref.name}`;
  // Comparisons are written so that NaN is refused.
  if (!(observedGeneration >= generation)) {
    return `the controller of ${name} has not seen generation ${generation} yet (observed ${observedGeneration})`;
  }
  // An Argo Rollout blocks even while paused: a restart would hide the fault from
  // its analysis, or be blamed on the canary.
  if (workload.argo && (workload.argo.isUpdating || target.templateHash !== update.revision))
    return `${name} is in the middle of an update: no pod is replaced until it is promoted or aborted`;
  switch (update.mode) {
    case 'Paused':
      // Each of its ReplicaSets still replaces a pod from its own template.
      return null;
    case 'OnDelete':
      return hasNewestTemplate(target, workload)
        ? null
        : `${name} has \`updateStrategy: OnDelete\` and a newer template, which a restart would apply to pod ${target.name}: delete the pod when you are ready for that update, which also frees the leaked memory`;
    case 'Rolling': {
      const { desiredReplicas, presentReplicas, updatedReplicas } = workload;
      // How many pods the rollout has to update: none after an abort, and none below the partition of a StatefulSet.
      const wanted = update.isAborted ? 0 : Math.max(0, desiredReplicas - update.partition);
      if (!(updatedReplicas >= wanted)) {
        return `${name} is in the middle of a rollout: ${updatedReplicas} of ${wanted} replicas are of the newest revision; no pod is replaced until it is finished or undone`;
      }
      return presentReplicas <= desiredReplicas
        ? null
        : `${name} is in the middle of a rollout or a scale-down: it has ${presentReplicas} of ${desiredReplicas} replicas`;
    }
  }
};

/** A workload with one pod on each node has no other pod that takes over on that node. */
export const withinMaxUnavailable: Precondition = {
  title: 'For a DaemonSet: do no more nodes lack a Ready pod than `maxUnavailable` allows?',
  reason: 'MinHealthy',
  objection: ({ workload, target, peers }) => {
    const { ref, desiredReplicas, readyReplicas } = workload;
    if (!isOnEachNode(ref.kind) || !target.ready) return null;
    // The workload's status is used too, because only it leaves out the pods on nodes that were tainted later.
    const readyAfterwards = Math.min(readyReplicas, peers.filter(serves).length) - 1;
    const missing = desiredReplicas - readyAfterwards;
    const allowed = unavailable(workload, null);
    return missing > allowed
      ? `${ref.kind} ${ref.namespace}/${ref.name} would have no Ready pod on ${missing} of its nodes, and its \`maxUnavailable\` is ${allowed}: wait for its other pods, or raise that value`
      : null;
  },
};

/**
 * Says why the API server would refuse the eviction: two PodDisruptionBudgets select the pod, or the pod is Ready and
 * its budget is not met. `null` also if the budgets could not be read.
 */
export const blockingBudget = (facts: ActionFacts): string | null => {
  if (facts.surroundings.kind === 'unknown') return null;
  const { name, labels } = facts.target;
  const budgets = facts.surroundings.value.selecting.filter(
    ({ kind, selector }) => kind === 'PodDisruptionBudget' && selectorMatches(selector, labels),
  );
  if (budgets.length > 1) {
    const names = budgets.map((each) => each.name).join(' and ');
    return `PodDisruptionBudgets ${names} both select pod ${name}, and the API server cannot evict such a pod: change them so that only one selects it`;
  }
  const [budget] = budgets;
  return budget?.isMet === false && facts.target.ready
    ? `PodDisruptionBudget ${budget.name} requires more healthy pods than there are, or cannot be evaluated: none of its pods can be evicted`
    : null;
};
