// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the scheduler's message about a Pending pod, and decides whether its wait for a node is ordinary or a fault.
 */

import type { NodeFacts, PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { OutageReason } from '../../../../base/domain/evidence/outage.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { isControlPlane } from '../../../../kubernetes/objects/placement.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { isSelectedNode, isTolerated } from '../../../safety/spread.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';

/** A reason for which the scheduler places no pod, with the pattern of its message. */
interface Obstacle {
  readonly reason: OutageReason;
  readonly pattern: RegExp;
  readonly fix: string;
  /** It may end by itself, when another such node is added or a drain ends. */
  readonly mayPass?: true;
}

/**
 * The scheduler names the first filter that each node fails, and applies these after taints and node affinity. So a
 * node that fails one of these is a node that the pod is meant for.
 */
const LATE_FILTER_OBSTACLES: readonly Obstacle[] = [
  {
    reason: 'ClaimUnbound',
    pattern: /persistent ?volume/i,
    fix: 'find out why its PersistentVolumeClaim is not bound: the claim, its StorageClass or a matching volume may be missing',
  },
  {
    reason: 'AffinityUnmet',
    pattern: /anti-affinity|topology spread|free ports/,
    fix: 'add a node, or relax its anti-affinity, spread constraints or host ports',
    mayPass: true,
  },
  {
    reason: 'NoCapacity',
    pattern: /Insufficient|Too many pods|max volume count|no nodes available/,
    fix: 'add capacity, or lower what the pod requests',
    mayPass: true,
  },
  {
    reason: 'AffinityUnmet',
    pattern: /match pod affinity/,
    fix: 'correct its podAffinity, or start the pods that it asks for',
  },
];

/** The most informative first. The comments give the words of the scheduler that each pattern is meant for. */
const OBSTACLES: readonly Obstacle[] = [
  ...LATE_FILTER_OBSTACLES,
  {
    reason: 'NodesCordoned',
    pattern: /were unschedulable/,
    fix: 'uncordon a worker node, or add one',
    mayPass: true,
  },
  {
    // A taint that Kubernetes sets itself, as in `taint {node.kubernetes.io/not-ready: }`.
    reason: 'TaintNotTolerated',
    pattern: /taint \{node\.kubernetes\.io\//,
    fix: 'repair the nodes that are not Ready or under pressure, or add one',
    mayPass: true,
  },
  {
    reason: 'AffinityUnmet',
    // `didn't match Pod's node affinity/selector`, but not pod affinity or anti-affinity.
    pattern: /(?<!anti-|pod )affinity|node selector/,
    fix: 'correct its nodeSelector or affinity, or label a node',
  },
  {
    reason: 'TaintNotTolerated',
    // Any taint other than those of Kubernetes and of the control plane, as in `taint {gpu: true}`.
    pattern: /taint(?! \{node(?:-role)?\.kubernetes\.io\/)/,
    fix: 'remove the taint, or give the pod a toleration',
  },
  {
    reason: 'TaintNotTolerated',
    // All nodes belong to the control plane: `\1` demands that the two counts are equal.
    pattern: /^0\/(\d+) nodes are available: \1 node\(s\) had [a-z ]*taint \{node-role\./,
    fix: 'add a worker node, or remove the taint of the control plane',
    mayPass: true,
  },
];

/** Events by which the Cluster Autoscaler and Karpenter announce a node, or refuse one. */
const ANNOUNCED = ['TriggeredScaleUp', 'Nominated'];
const REFUSED = ['NotTriggerScaleUp', 'FailedScaleUp'];

/** Larger placement rules cost too much to evaluate on every node. */
const MAX_RULE_CHARS = 2_048;

/** Caches `simulatedMessage` by placement rules, for as long as the list of Nodes stays the same. */
const messageCacheFor = oncePer((_: readonly NodeFacts[]) => new Map<string, string>());

/** Builds the message that the scheduler would give for only the nodes that the pod selects; empty: not known. */
const simulatedMessage = (nodes: readonly NodeFacts[], pod: PodFacts): string => {
  const rules = JSON.stringify(pod.placement ?? {});
  // The pod of a DaemonSet selects its node by a field, whose value is not cached.
  if (pod.placement?.nodeTerms?.some(({ hasFields }) => hasFields)) return '';
  if (nodes.length === 0 || rules.length > MAX_RULE_CHARS) return '';
  const known = messageCacheFor(nodes).get(rules);
  if (known !== undefined) return known;
  const selected = nodes.filter((node) => isSelectedNode(node, pod));
  const workers = selected.filter((node) => !isControlPlane(node));
  const keys = new Set(
    (workers.length > 0 ? workers : selected)
      .flatMap(({ taints }) => taints)
      .filter((taint) => !isTolerated(taint, pod.placement?.tolerations ?? []))
      .map(({ key }) => key),
  );
  const words = [...keys].map((key) =>
    key === 'node.kubernetes.io/unschedulable' ? 'were unschedulable' : `taint {${key}}`,
  );
  // The words need only match the patterns of `OBSTACLES`. They are never shown.
  const message = selected.length === 0 ? 'affinity' : words.join();
  messageCacheFor(nodes).set(rules, message);
  return message;
};

const obstaclesIn = (message: string): readonly Obstacle[] =>
  OBSTACLES.filter(({ pattern }) => pattern.test(message));

/**
 * Lists what keeps a pod from being placed.
 * The scheduler counts cordoned and tainted nodes even if the pod is not meant for them. If its message names such
 * nodes and no later filter, the Nodes are checked. `null`: they are being read.
 */
const obstaclesOf = (
  pod: PodFacts,
  message: string,
  { nodes }: Evaluation,
): readonly Obstacle[] | null => {
  const named = obstaclesIn(message);
  const namesLateFilter = named.some((each) => LATE_FILTER_OBSTACLES.includes(each));
  if (namesLateFilter || !/taint|were unschedulable/.test(message)) return named;
  const allNodes = nodes();
  if (allNodes === null) return null;
  const onSelectedNodes = obstaclesIn(simulatedMessage(allNodes, pod));
  return onSelectedNodes.length > 0 ? onSelectedNodes : named;
};

/** Returns whether a queue or another controller holds the pod back on purpose. */
export const isGated = ({ obstacle }: ObservedPod): boolean =>
  obstacle?.reason === 'SchedulingGated';

/**
 * Returns whether a wait is likely to end by itself.
 * @param autoscaler the reason of the node autoscaler's last Event
 */
const isOrdinary = (
  obstacles: readonly Obstacle[],
  autoscaler: string,
  isDown: boolean,
): boolean => {
  // No obstacle means that the scheduler has named no known one, as for a pod behind a gate that a queue will open.
  const mayPass = obstacles.length === 0 || obstacles.some((each) => each.mayPass);
  // An autoscaler's refusal to add a node does not matter for cordoned nodes, which come back after their drain.
  const isRefused =
    REFUSED.includes(autoscaler) && !obstacles.some(({ reason }) => reason === 'NodesCordoned');
  // A node that was announced is worth waiting for even if the workload is down.
  return ANNOUNCED.includes(autoscaler) || (mayPass && !isDown && !isRefused);
};

/** Returns why a pod without a node is overdue; `null`: it is not. `isDown`: no replica of its workload is Ready. */
export const schedulingFinding = (
  { facts, obstacle }: ObservedPod,
  { sinceMs, isDown }: { readonly sinceMs: number; readonly isDown: boolean },
  evaluation: Evaluation,
): Finding | null => {
  const { nowMs, afterMs, nodeWithinMs, eventsOf } = evaluation;
  if (nowMs - sinceMs < afterMs) return null;
  // Cut off what the scheduler appends about resource claims and preemption. It does not say why the pod fits no node.
  const message = (obstacle?.message ?? '').replace(/ (?:no new claims to|preemption:).*/s, '');
  const events = eventsOf(facts);
  const obstacles = obstaclesOf(facts, message, evaluation);
  if (events === null || obstacles === null) return null;
  const autoscaler = events.find(({ reason }) => [...ANNOUNCED, ...REFUSED].includes(reason));
  if (isOrdinary(obstacles, autoscaler?.reason ?? '', isDown) && nowMs - sinceMs < nodeWithinMs)
    return null;
  const quotes = [quoted({ reason: obstacle?.reason || 'not scheduled', message })];
  if (autoscaler) quotes.push(quoted(autoscaler));
  const fixes = obstacles.slice(0, 2).map(({ fix }) => fix);
  return {
    reason: obstacles[0]?.reason ?? 'Unschedulable',
    message: `pod ${facts.name} is Pending: ${quotes.join('; ')}`,
    fix: fixes.length > 0 ? fixes.join('; or ') : 'check its scheduler and its scheduling gates',
    command:
      obstacles[0]?.reason === 'ClaimUnbound' ? 'describe pvc' : `describe pod/${facts.name}`,
    sinceMs,
  };
};
