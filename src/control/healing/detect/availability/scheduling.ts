// SPDX-License-Identifier: Apache-2.0
/** Reads the scheduler's verdict on a pod, and decides whether its wait for a node is ordinary. Pure. */

import type { NodeFacts, PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { OutageReason } from '../../../../base/domain/evidence/outage.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { isControlPlane } from '../../../../kubernetes/objects/placement.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { isSelectedNode, isTolerated } from '../../../safety/spread.ts';
import { type Evaluation, type Finding, quoted } from './finding.ts';

interface Obstacle {
  readonly reason: OutageReason;
  readonly pattern: RegExp;
  readonly fix: string;
  /** Another node like the present ones, or the end of a drain, removes it. */
  readonly mayPass?: true;
}

/** The scheduler names the first filter that each node fails. A node that gets to these is one that the pod is meant for. */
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

/** The most telling first. */
const OBSTACLES: readonly Obstacle[] = [
  ...LATE_FILTER_OBSTACLES,
  {
    reason: 'NodesCordoned',
    pattern: /were unschedulable/,
    fix: 'uncordon a worker node, or add one',
    mayPass: true,
  },
  {
    reason: 'TaintNotTolerated',
    pattern: /taint \{node\.kubernetes\.io\//,
    fix: 'repair the nodes that are not Ready or under pressure, or add one',
    mayPass: true,
  },
  {
    reason: 'AffinityUnmet',
    pattern: /(?<!anti-|pod )affinity|node selector/,
    fix: 'correct its nodeSelector or affinity, or label a node',
  },
  {
    reason: 'TaintNotTolerated',
    pattern: /taint(?! \{node(?:-role)?\.kubernetes\.io\/)/,
    fix: 'remove the taint, or give the pod a toleration',
  },
  {
    reason: 'TaintNotTolerated',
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

const verdictsFor = oncePer((_: readonly NodeFacts[]) => new Map<string, string>());

/** Says in the scheduler's words what keeps a pod off the nodes that it selects; empty: that is not known. */
const verdictOn = (nodes: readonly NodeFacts[], pod: PodFacts): string => {
  const rules = JSON.stringify(pod.placement ?? {});
  // Which node the pod of a DaemonSet names is not kept.
  if (pod.placement?.nodeTerms?.some(({ hasFields }) => hasFields)) return '';
  if (nodes.length === 0 || rules.length > MAX_RULE_CHARS) return '';
  const known = verdictsFor(nodes).get(rules);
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
  const verdict = selected.length === 0 ? 'affinity' : words.join();
  verdictsFor(nodes).set(rules, verdict);
  return verdict;
};

const obstaclesIn = (message: string): readonly Obstacle[] =>
  OBSTACLES.filter(({ pattern }) => pattern.test(message));

/** The scheduler counts cordoned and tainted nodes even if the pod is not meant for them. `null`: Nodes are being read. */
const obstaclesOf = (pod: PodFacts, message: string, { nodes }: Evaluation) => {
  const named = obstaclesIn(message);
  const late = named.filter((each) => LATE_FILTER_OBSTACLES.includes(each));
  if (late.length > 0 || !/taint|were unschedulable/.test(message)) return named;
  const all = nodes();
  const found = all && obstaclesIn(verdictOn(all, pod));
  return found?.length === 0 ? named : found;
};

/** A queue or another controller holds it back on purpose. */
export const isGated = ({ obstacle }: ObservedPod): boolean =>
  obstacle?.reason === 'SchedulingGated';

/** Returns whether a wait is likely to end by itself. @param autoscaler the reason of its last Event */
const isOrdinary = (found: readonly Obstacle[], autoscaler: string, isDown: boolean): boolean => {
  // Without a refusal by the scheduler, the pod waits behind a gate that a queue opens.
  const mayPass = found.length === 0 || found.some((each) => each.mayPass);
  const isRefused =
    REFUSED.includes(autoscaler) && !found.some(({ reason }) => reason === 'NodesCordoned');
  return ANNOUNCED.includes(autoscaler) || (mayPass && !isDown && !isRefused);
};

/** Returns why a pod without a node is overdue; `null`: it is not. @param isDown no replica is Ready */
export const schedulingFinding = (
  { facts, obstacle }: ObservedPod,
  { sinceMs, isDown }: { readonly sinceMs: number; readonly isDown: boolean },
  evaluation: Evaluation,
): Finding | null => {
  const { nowMs, afterMs, nodeWithinMs, eventsOf } = evaluation;
  if (nowMs - sinceMs < afterMs) return null;
  const message = (obstacle?.message ?? '').replace(/ (?:no new claims to|preemption:).*/s, '');
  const [events, found] = [eventsOf(facts), obstaclesOf(facts, message, evaluation)];
  if (events === null || found === null) return null;
  const autoscaler = events.find(({ reason }) => [...ANNOUNCED, ...REFUSED].includes(reason));
  if (isOrdinary(found, autoscaler?.reason ?? '', isDown) && nowMs - sinceMs < nodeWithinMs)
    return null;
  const said = [{ reason: obstacle?.reason || 'not scheduled', message }, autoscaler ?? []].flat();
  return {
    reason: found[0]?.reason ?? 'Unschedulable',
    message: `pod ${facts.name} is Pending: ${said.map(quoted).join('; ')}`,
    fix:
      found
        .slice(0, 2)
        .map(({ fix }) => fix)
        .join('; or ') || 'check its scheduler and its scheduling gates',
    command: found[0]?.reason === 'ClaimUnbound' ? 'describe pvc' : `describe pod/${facts.name}`,
    sinceMs,
  };
};
