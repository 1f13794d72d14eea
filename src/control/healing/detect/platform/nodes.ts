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

export type Node = PlatformObject & { readonly node: NodeState };

/** A new node registers before its network plugin runs. A fault within `firstMs` of that is tolerated for `graceMs`. */
const JOIN = { firstMs: 60_000, graceMs: 600_000 } as const;

export const nodesIn = oncePer((objects: View['objects']) =>
  objects.filter((each): each is Node => each.node !== undefined),
);

const byNode = oncePer((subjects: View['subjects']) =>
  Map.groupBy(
    subjects.flatMap((subject) =>
      subject.pods.flatMap((pod) => (hasEnded(pod.facts) ? [] : { subject, pod })),
    ),
    ({ pod }) => pod.facts.nodeName,
  ),
);

export const podsOn = ({ subjects }: View, node: string) => byNode(subjects).get(node) ?? [];

/** A pod on a node, with its workload. */
export type Placed = ReturnType<typeof podsOn>[number];

/** Returns whether a drain would evict the pod. It leaves the pods of DaemonSets, and static pods. */
export const isMovable = ({ subject, pod }: Placed): boolean =>
  !isOnEachNode(subject.workload.ref.kind) && !pod.facts.isStatic;

/** Lists a workload as a victim of some nodes. One that also fails elsewhere has a fault of its own. */
export const victimOn = (
  nodes: readonly string[],
  { workload, pods, finding }: ExaminedWorkload,
): PlatformVictim => ({
  workload: workload.ref,
  isExplained:
    finding?.service === undefined &&
    pods.every(
      ({ trouble, facts }) => !trouble || facts.nodeName === null || nodes.includes(facts.nodeName),
    ),
});

/** Advises a drain only if the pods have another worker to go to. */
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

const isDown = ({ finding, ready, workload }: ExaminedWorkload): boolean =>
  finding !== undefined &&
  ready === 0 &&
  workload.desiredReplicas > 0 &&
  !isBatch(workload.ref) &&
  workload.ref.kind !== 'Pod';

const isJoining = ({ createdMs }: Node, sinceMs: number | null): boolean =>
  sinceMs !== null && sinceMs - createdMs < JOIN.firstMs;

/** A node that was drained or is being removed may have been shut down on purpose. */
const isRetired = ({ ref, node }: Node, view: View): boolean =>
  node.isLeaving ||
  (node.isCordoned &&
    !podsOn(view, ref.name).some((each) => isMovable(each) && !each.pod.facts.deleting));

const lostNodesFinding = (lost: readonly [Node, ...Node[]], view: View): PlatformFinding => {
  const [first] = lost;
  const { text = '', sinceMs = null, status } = first.node.ready ?? {};
  const names = lost.map(({ ref }) => ref.name);
  const placed = names
    .flatMap((name) => podsOn(view, name))
    .filter(
      ({ pod, subject }) =>
        pod.trouble && (!pod.facts.deleting || subject.finding?.reason === 'NodeLost'),
    );
  const hasWorker = nodesIn(view.objects).some(
    ({ node }) => node.ready?.status === 'True' && !node.isControlPlane,
  );
  // With no worker left, pods stay Pending because of the taints of the remaining nodes.
  const unplaced = view.subjects.filter(
    ({ finding }) => !hasWorker && finding?.reason === 'TaintNotTolerated',
  );
  const harmed = [...new Set([...placed.map(({ subject }) => subject), ...unplaced])];
  const isOutage = harmed.some(isDown);
  const isStillJoining = status === 'False' && isJoining(first, sinceMs) && !placed.some(isMovable);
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
      isExplained: each.finding !== undefined && victimOn(names, each).isExplained,
    })),
    forVictims:
      names.length > 1 ? 'several nodes are not Ready' : `node ${first.ref.name} is not Ready`,
  };
};

/** Nodes that are lost together, as with their zone, are one problem. */
export const lostNodes = (view: View): readonly PlatformFinding[] => {
  const sinceOf = ({ node }: Node): number => node.ready?.sinceMs ?? 0;
  const lost = nodesIn(view.objects)
    .filter(
      (each) => each.node.ready && each.node.ready.status !== 'True' && !isRetired(each, view),
    )
    .sort((a, b) => sinceOf(a) - sinceOf(b));
  const groups: [Node, ...Node[]][] = [];
  for (const each of lost) {
    const group = groups.findLast(
      ([first]) => first.node.ready?.status === each.node.ready?.status,
    );
    if (group && sinceOf(each) - sinceOf(group[0]) <= SETTLE_MS) group.push(each);
    else groups.push([each]);
  }
  return groups.map((each) => lostNodesFinding(each, view));
};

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
      // An evicted pod may itself have used up the node.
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
      // A budget that only waits for a replacement to start does its job.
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
    // A cordon alone is no drain. It is taken for one if only pods that may not be evicted remain.
    const isDrain = node.isLeaving || blocked.length === remaining.length;
    const sinceMs = node.cordonedMs ?? deletion?.dueMs ?? null;
    // A scan cannot wait to see whether it lasts.
    const isUndated = sinceMs === null && view.changedAtMs !== undefined;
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
