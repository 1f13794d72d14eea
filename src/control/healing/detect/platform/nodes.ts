// SPDX-License-Identifier: Apache-2.0
/**
 * The three rules for what nodes report themselves: a node that is not Ready, a node with a bad condition such as
 * DiskPressure, and a drain that a PodDisruptionBudget blocks.
 */

import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import { isOnEachNode } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { NODE_DELETION, objectText, someOf } from '../../../../base/domain/evidence/platform.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import type {
  NodeState,
  PlatformObject,
} from '../../../../kubernetes/objects/platform/platform-object.ts';
import { hasEnded } from '../availability/evictions.ts';
import {
  describe,
  type ExaminedWorkload,
  kubectl,
  type PlatformFinding,
  type PlatformVictim,
  SETTLE_MS,
  type View,
} from './finding.ts';

/** A Node. It has the fields of every platform object, and what only nodes have is under `node`. */
export type Node = PlatformObject & { readonly node: NodeState };

/**
 * A new node registers before its network plugin runs, so it is unhealthy at first. A fault that begins within
 * `firstMs` of the node's creation is therefore reported only after `graceMs`.
 */
const JOIN = { firstMs: 60_000, graceMs: 600_000 } as const;

export const nodesIn = oncePer((objects: View['objects']) =>
  objects.filter((each): each is Node => each.node !== undefined),
);

/** Groups the pods that have not ended by the name of their node. */
const byNode = oncePer((subjects: View['subjects']) =>
  Map.groupBy(
    subjects.flatMap((subject) =>
      subject.pods.flatMap((pod) => (hasEnded(pod.facts) ? [] : { subject, pod })),
    ),
    ({ pod }) => pod.facts.nodeName,
  ),
);

export const podsOn = ({ subjects }: View, nodeName: string) =>
  byNode(subjects).get(nodeName) ?? [];

/** A pod on a node, with its workload. */
export type Placed = ReturnType<typeof podsOn>[number];

/** Returns whether a drain would evict the pod. It leaves the pods of DaemonSets, and static pods. */
export const isMovable = ({ subject, pod }: Placed): boolean =>
  !isOnEachNode(subject.workload.ref.kind) && !pod.facts.isStatic;

/**
 * Lists a workload as a victim of some nodes. They explain its whole fault only if it has no broken Service, and each
 * of its failing pods is on one of them or waits for a node.
 */
export const victimOn = (
  nodeNames: readonly string[],
  { workload, pods, finding }: ExaminedWorkload,
): PlatformVictim => ({
  workload: workload.ref,
  isExplained:
    finding?.service === undefined &&
    pods.every(
      ({ trouble, facts }) =>
        !trouble || facts.nodeName === null || nodeNames.includes(facts.nodeName),
    ),
});

/** Advises a drain only if the pods have another worker to go to, and never for the control plane. */
export const drainAdvice = (
  { ref: { name }, node }: Node,
  { objects }: View,
): Pick<PlatformFinding, 'fix' | 'commands'> => {
  const hasOtherWorker = nodesIn(objects).some(
    (each) =>
      each.ref.name !== name && each.isWell && !each.node.isCordoned && !each.node.isControlPlane,
  );
  if (node.isControlPlane || !hasOtherWorker)
    return {
      fix: 'check its disks, memory, network plugin and container runtime; do not drain the control plane or the last good worker',
    };
  return {
    fix: 'cordon and drain the node, then repair or replace it. A drain evicts all its pods: other nodes need room for them, a single replica is down meanwhile, and a pod with a local volume cannot move. If the fault follows a pod, stop and uncordon',
    commands: [
      kubectl(['cordon', `node/${name}`]),
      kubectl(['drain', `node/${name}`, '--ignore-daemonsets']),
    ],
  };
};

/** Returns whether a workload that should serve has no Ready pod. Jobs and bare pods do not count as an outage. */
const hasTotalOutage = ({ finding, ready, workload }: ExaminedWorkload): boolean =>
  finding !== undefined &&
  ready === 0 &&
  workload.desiredReplicas > 0 &&
  !isBatch(workload.ref) &&
  workload.ref.kind !== 'Pod';

/** Returns whether a fault that began at `sinceMs` dates from when the node joined the cluster. */
const isJoining = ({ createdMs }: Node, sinceMs: number | null): boolean =>
  sinceMs !== null && sinceMs - createdMs < JOIN.firstMs;

/**
 * Returns whether a node may have been shut down on purpose: it is being removed, or it is cordoned and a drain has
 * left no pod to evict.
 */
const isRetired = ({ ref, node }: Node, view: View): boolean =>
  node.isLeaving ||
  (node.isCordoned &&
    !podsOn(view, ref.name).some((each) => isMovable(each) && !each.pod.facts.deleting));

/** Makes one finding for nodes that were lost together. It is filed under the first of them. */
const lostNodesFinding = (lost: readonly [Node, ...Node[]], view: View): PlatformFinding => {
  const [first] = lost;
  const { text = '', sinceMs = null, status } = first.node.ready ?? {};
  const names = lost.map(({ ref }) => ref.name);
  // The failing pods on these nodes. Kubernetes deletes the pods of a lost node, and they then stay Terminating. Such a
  // pod counts only while its workload still reports the lost node, and so has not replaced it.
  const strandedPods = names
    .flatMap((name) => podsOn(view, name))
    .filter(
      ({ pod, subject }) =>
        pod.trouble && (!pod.facts.deleting || subject.finding?.reason === 'NodeLost'),
    );
  const hasWorker = nodesIn(view.objects).some(
    ({ node }) => node.ready?.status === 'True' && !node.isControlPlane,
  );
  // With no worker left, new pods stay Pending because of the taints of the remaining nodes. Their workloads are
  // victims too, although they have no pod on a lost node.
  const unplaced = view.subjects.filter(
    ({ finding }) => !hasWorker && finding?.reason === 'TaintNotTolerated',
  );
  const harmed = [...new Set([...strandedPods.map(({ subject }) => subject), ...unplaced])];
  const isOutage = harmed.some(hasTotalOutage);
  // `False` means that the kubelet reports, as it does while a node joins. A node that is gone has `Unknown`. A node
  // that already had ordinary pods has finished joining.
  const isStillJoining =
    status === 'False' && isJoining(first, sinceMs) && !strandedPods.some(isMovable);
  const usualWaitMs = isOutage ? 0 : view.nodeMs;
  return {
    object: first.ref,
    reason: 'NodeNotReady',
    message:
      names.length > 1 ? `${text}; at about the same time also ${someOf(names.slice(1))}` : text,
    level: isOutage ? 'Outage' : 'Degraded',
    impact: 'its pods get no requests, and no new pod is placed there',
    fix: `check the machine, its kubelet and its network plugin. ${NODE_DELETION}`,
    sinceMs,
    waitMs: isStillJoining ? JOIN.graceMs : usualWaitMs,
    victims: harmed.map((each) => ({
      workload: each.workload.ref,
      // A workload without a finding has no fault that the nodes could explain.
      isExplained: each.finding !== undefined && victimOn(names, each).isExplained,
    })),
    forVictims:
      names.length > 1 ? 'several nodes are not Ready' : `node ${first.ref.name} is not Ready`,
  };
};

/** Finds the nodes that are not Ready. Nodes that are lost together, as with their zone, get one finding. */
export const lostNodes = (view: View): readonly PlatformFinding[] => {
  const sinceOf = ({ node }: Node): number => node.ready?.sinceMs ?? 0;
  const lost = nodesIn(view.objects)
    .filter(
      (each) => each.node.ready && each.node.ready.status !== 'True' && !isRetired(each, view),
    )
    .sort((a, b) => sinceOf(a) - sinceOf(b));
  const groups: [Node, ...Node[]][] = [];
  // A node joins the latest group with the same Ready status, if it was lost within `SETTLE_MS` of that group's first
  // node.
  for (const each of lost) {
    const group = groups.findLast(
      ([first]) => first.node.ready?.status === each.node.ready?.status,
    );
    if (group && sinceOf(each) - sinceOf(group[0]) <= SETTLE_MS) group.push(each);
    else groups.push([each]);
  }
  return groups.map((each) => lostNodesFinding(each, view));
};

/** Finds Ready nodes with a bad condition. Those that are not Ready are left to `lostNodes`. */
export const unhealthyNodes = (view: View): readonly PlatformFinding[] =>
  nodesIn(view.objects).flatMap((each) => {
    const { ref, trouble, node } = each;
    if (!trouble || node.ready?.status !== 'True' || isRetired(each, view)) return [];
    const isStillJoining =
      trouble.type === 'NetworkUnavailable' && isJoining(each, trouble.sinceMs);
    const evicted = view.subjects.filter(
      ({ finding, pods }) =>
        finding?.reason === 'Evicted' &&
        pods.some(({ facts }) => hasEnded(facts) && facts.nodeName === ref.name),
    );
    return {
      object: ref,
      reason: 'NodeUnhealthy',
      message: trouble.text,
      level: 'Degraded',
      impact: 'its pods may fail or be evicted',
      ...drainAdvice(each, view),
      sinceMs: trouble.sinceMs,
      waitMs: isStillJoining ? JOIN.graceMs : view.nodeMs,
      // An evicted pod may itself have used up the node's memory or disk, so the node does not explain its fault.
      victims: evicted.map(({ workload }) => ({ workload: workload.ref, isExplained: false })),
    };
  });

/** Finds nodes that are being drained, and have a pod that a PodDisruptionBudget keeps from being evicted. */
export const blockedDrains = (view: View): readonly PlatformFinding[] => {
  const budgets = Map.groupBy(
    view.objects.filter(({ budget }) => budget),
    ({ ref }) => ref.namespace,
  );
  return nodesIn(view.objects).flatMap(({ ref, node, deletion, createdMs }) => {
    if (!(node.isCordoned || node.isLeaving) || budgets.size === 0) return [];
    const remaining = podsOn(view, ref.name).filter(
      (each) => isMovable(each) && !each.pod.facts.deleting,
    );
    const blocked = remaining.flatMap(({ pod: { facts }, subject }) => {
      // A budget that only waits for a replacement to start does its job. It blocks the drain if it allows no eviction
      // although all its pods are healthy (`isFinal`), or if the workload has a fault that will not pass by itself.
      const blocker = budgets
        .get(facts.namespace)
        ?.find(
          ({ budget }) =>
            budget &&
            (budget.isFinal || subject.finding) &&
            selectorMatches(budget.selector, facts.labels),
        );
      return blocker ? { budget: blocker.ref, pod: facts.name } : [];
    });
    const [first] = blocked;
    if (first === undefined) return [];
    // A cordon alone is no drain. But a drain evicts all that it may, so if only protected pods remain, one has
    // probably run. Otherwise the finding gets a note, and opens no Incident.
    const isDrain = node.isLeaving || blocked.length === remaining.length;
    const sinceMs = node.cordonedMs ?? deletion?.dueMs ?? null;
    // Nothing may record when the node was cordoned. The operator then counts from when it first sees it. A scan cannot
    // wait, so it uses the age of the node.
    const isScan = view.changedAtMs !== undefined;
    const isUndated = sinceMs === null && isScan;
    return {
      object: ref,
      reason: 'DrainBlocked',
      message: `${objectText(first.budget)} allows no eviction of pod ${first.pod}`,
      level: 'AtRisk',
      impact: 'the node cannot be emptied, so its upgrade or removal waits',
      fix: 'add a replica, or repair those that are not Ready. Relaxing the budget also works, but the workload may then be down while its pod moves',
      inspect: describe(first.budget),
      sinceMs: isUndated ? createdMs : sinceMs,
      isUndated,
      waitMs: view.settleMs,
      note: isDrain ? undefined : 'Cordoned nodes that a budget would keep from draining',
    };
  });
};
