// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a node that is Ready, but on which the pods of several workloads fail while pods on other nodes work.
 *
 * A witness is a failing pod that points to its node: it failed before any code of its own ran, or most pods of the
 * same template work on other nodes.
 */

import { counted } from '../../../../base/domain/text/format.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { quotedEvent } from '../availability/finding.ts';
import {
  type ExaminedWorkload,
  namespacesOf,
  type PlatformFinding,
  SETTLE_MS,
  type View,
} from './finding.ts';
import {
  drainAdvice,
  isMovable,
  type Node,
  nodesIn,
  type Placed,
  podsOn,
  victimOn,
} from './nodes.ts';

/** How many workloads must fail on a node: fewer if each has a witness. */
const LEAST_WORKLOADS = { withWitness: 2, withoutWitness: 3 } as const;
/** How long a pod's sandbox may fail at most: a network plugin may need a while to get addresses for a new node. */
const SANDBOX_MS = 120_000;
const SANDBOX_FAILURE = /^(?:FailedCreatePodSandBox|NetworkNotReady|FailedCreatePodContainer)$/;

interface Failure extends Placed {
  readonly sinceMs: number;
  readonly text: string;
  /** The pod points to its node, as the header explains. */
  readonly isWitness: boolean;
  /** It has failed for long enough to be reported. */
  readonly isOverdue: boolean;
}

const isTroubled = ({ trouble, facts }: ObservedPod): boolean =>
  trouble !== undefined && !facts.deleting;

/** A pod that lacks its settings or outgrows its limit would do so anywhere. */
const hasOwnFault = (
  { obstacle, facts }: ObservedPod,
  finding?: ExaminedWorkload['finding'],
): boolean =>
  finding?.reason === 'ConfigMissing' ||
  obstacle?.reason === 'CreateContainerConfigError' ||
  facts.containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled');

/** Returns the Event that a Pending pod gets no sandbox or network, unless an image pull or a start has followed it. */
const sandboxFailure = ({ facts, trouble }: ObservedPod, eventsOf: View['eventsOf']) => {
  if (trouble?.state !== 'Starting' || facts.phase !== 'Pending') return undefined;
  const last = eventsOf(facts)?.find(
    ({ reason }) => /^(?:Pull|Started)/.test(reason) || SANDBOX_FAILURE.test(reason),
  );
  return last && SANDBOX_FAILURE.test(last.reason) ? last : undefined;
};

/** Returns the finding of a pod's workload, if it names that pod. */
const findingAbout = ({ subject: { finding }, pod }: Placed): ExaminedWorkload['finding'] =>
  finding?.pods?.some(({ uid }) => uid === pod.facts.uid) ? finding : undefined;

/** Describes a pod's failure if its node may be the cause. The list has at most one item. */
const failureOf = (placed: Placed, view: View): readonly Failure[] => {
  const { nowMs, afterMs, eventsOf, withholds } = view;
  const { subject, pod } = placed;
  const { facts, trouble } = pod;
  const finding = findingAbout(placed);
  if (!(isTroubled(pod) || finding) || hasOwnFault(pod, finding)) return [];
  const sinceMs = Math.min(trouble?.sinceMs ?? nowMs, finding?.sinceMs ?? nowMs);
  const failingForMs = nowMs - sinceMs;

  // A pod without a sandbox has run no code of its own, so it is always a witness. Its Events are requested at half of
  // the wait, so that they are known in time.
  const event = failingForMs >= afterMs / 2 ? sandboxFailure(pod, eventsOf) : undefined;
  if (event) {
    const isOverdue = failingForMs >= Math.min(SANDBOX_MS, 2 * afterMs);
    const text = `not started: ${quotedEvent(event, () => withholds(subject.workload.ref))}`;
    return [{ ...placed, sinceMs, text, isWitness: true, isOverdue }];
  }
  // An ordinary start.
  if (trouble?.state === 'Starting' && !finding) return [];

  const elsewhere = subject.pods.filter(
    (each) =>
      each.facts.nodeName !== facts.nodeName && each.facts.templateHash === facts.templateHash,
  );
  const isWitness = elsewhere.filter((each) => each.facts.ready).length > elsewhere.length / 2;
  // A pod that is no witness still counts if it has no peer on another node to compare with. An image that cannot be
  // pulled does not: its name is more likely wrong.
  const wouldFailAnywhere = elsewhere.length > 0 || /Image/.test(pod.obstacle?.reason ?? '');
  if (!isWitness && wouldFailAnywhere) return [];
  const isOverdue = finding !== undefined || failingForMs >= afterMs;
  return [{ ...placed, sinceMs, text: trouble?.text ?? 'crashing', isWitness, isOverdue }];
};

const subjectsOf = (failures: readonly Failure[]) => [
  ...new Set(failures.map(({ subject }) => subject)),
];

/** Returns whether enough workloads fail to blame the node. */
const isEnough = (failures: readonly Failure[], hasWorkingPod: boolean): boolean => {
  const witnesses = subjectsOf(failures.filter(({ isWitness }) => isWitness));
  if (witnesses.length >= LEAST_WORKLOADS.withWitness) return true;
  const harmed = subjectsOf(failures);
  // Without enough witnesses, the node is blamed only if nothing works on it, and several namespaces are affected. The
  // single replicas of one namespace may all fail because of their database.
  return (
    !hasWorkingPod &&
    harmed.length >= LEAST_WORKLOADS.withoutWitness &&
    namespacesOf(harmed).size > 1
  );
};

/** @param isShared more than one namespace shows the fault, or the node reports it itself */
const levelOf = (
  harmed: readonly ExaminedWorkload[],
  isShared: boolean,
): PlatformFinding['level'] => {
  if (!isShared) return 'Degraded';
  return harmed.some(({ ready }) => ready === 0) ? 'Outage' : 'Failing';
};

/**
 * Says since when the fault counts, and how long it must last. If pods failed before the node became Ready, it has
 * probably rebooted, and they get time to start again. Otherwise the fault is due as soon as one pod is overdue.
 */
const timingOf = ({ node }: Node, sinceMs: number, failures: readonly Failure[]) => {
  const readyMs = node.ready?.sinceMs ?? 0;
  if (sinceMs < readyMs) return { sinceMs: readyMs, waitMs: SETTLE_MS };
  return { sinceMs, waitMs: failures.some(({ isOverdue }) => isOverdue) ? 0 : Infinity };
};

const findingOf = (node: Node, view: View): readonly PlatformFinding[] => {
  const { name } = node.ref;
  const all = podsOn(view, name);
  const failures = all
    .flatMap((each) => failureOf(each, view))
    .sort((a, b) => a.sinceMs - b.sinceMs);
  const [first, second] = failures;
  if (!first || !second) return [];
  // If only Pending pods fail, the node may be unable to start new pods. Older pods that work prove nothing then, since
  // they already have their address and image. So only pods created since the second failure count as working.
  const fromMs = failures.every(({ pod }) => pod.facts.phase === 'Pending') ? second.sinceMs : 0;
  const workingPods = all.filter(
    (each) =>
      isMovable(each) &&
      each.pod.facts.ready &&
      each.pod.facts.createdAtMs >= fromMs &&
      !failures.some(({ pod }) => pod === each.pod),
  );
  if (workingPods.length > failures.length || !isEnough(failures, workingPods.length > 0))
    return [];
  const harmed = subjectsOf(failures);
  const namespaces = namespacesOf(harmed);
  // The node explains a workload's fault only if it reports trouble itself, pods of three namespaces fail, or the
  // workload's own namespace shows enough. Otherwise one tenant could explain away the fault of another.
  const isAttested = (namespace: string): boolean =>
    node.trouble !== undefined ||
    namespaces.size > 2 ||
    isEnough(
      failures.filter(({ pod }) => pod.facts.namespace === namespace),
      // As if a pod worked on the node, so that only witnesses count.
      true,
    );
  const isShared = namespaces.size > 1 || node.trouble !== undefined;
  const fact = `the node is Ready, but the pods of ${counted(harmed.length, 'workload')} fail on it while pods on other nodes work`;
  const example = `pod ${first.pod.facts.namespace}/${first.pod.facts.name} is ${first.text}`;
  return [
    {
      object: node.ref,
      reason: 'PodsFailOnNode',
      parts: { fact, quote: node.trouble?.text ?? example },
      message: `${fact}; ${node.trouble?.text ?? `for example, ${example}`}`,
      level: levelOf(harmed, isShared),
      impact: 'pods that are placed there do not work',
      ...drainAdvice(node, view),
      doubt: isShared ? undefined : 'only the pods of one namespace show it',
      ...timingOf(node, first.sinceMs, failures),
      victims: harmed.map((each) => ({
        workload: each.workload.ref,
        isExplained: victimOn([name], each).isExplained && isAttested(each.workload.ref.namespace),
      })),
      forVictims: `the pods of several workloads fail on node ${name}`,
    },
  ];
};

/** Without the permission to read it, a node is known by the name in its pods. */
const unreadNode = (name: string): Node => ({
  ref: { apiVersion: 'v1', kind: 'Node', namespace: '', name, uid: '' },
  createdMs: 0,
  node: {
    ready: undefined,
    isCordoned: false,
    cordonedMs: null,
    isLeaving: false,
    isControlPlane: false,
  },
});

export const failingNodes = (view: View): readonly PlatformFinding[] => {
  // Count the pods first, so that only nodes with several failing pods are examined, and only if another node works.
  const counts = new Map<string, { failing: number; ready: number }>();
  for (const { pods, finding } of view.subjects)
    for (const pod of pods) {
      const { nodeName, ready, uid } = pod.facts;
      if (nodeName === null || pod.trouble?.state === 'NodeLost') continue;
      const count = counts.getOrInsert(nodeName, { failing: 0, ready: 0 });
      if (isTroubled(pod) || finding?.pods?.some((each) => each.uid === uid)) count.failing += 1;
      else count.ready += Number(ready);
    }
  const workingNodes = [...counts]
    .filter(([, { failing, ready }]) => ready > failing)
    .map(([name]) => name);
  const findings = [...counts]
    .filter(([name, { failing }]) => failing > 1 && workingNodes.some((each) => each !== name))
    .map(([name]) => nodesIn(view.objects).find(({ ref }) => ref.name === name) ?? unreadNode(name))
    // A node that is not Ready is reported by `lostNodes`. One that could not be read is taken to be Ready.
    .filter(({ node }) => !node.isLeaving && (node.ready?.status ?? 'True') === 'True')
    .flatMap((each) => findingOf(each, view));
  // What fails on most nodes is not their fault, and draining them would make it worse.
  return findings.length > counts.size / 2 ? [] : findings;
};
