// SPDX-License-Identifier: Apache-2.0
/** Finds a node that is Ready, and on which the pods of several workloads fail. It takes a contrast with other nodes. Pure. */
import { counted } from '../../../../base/domain/text/format.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { quoted } from '../availability/finding.ts';
import {
  type ExaminedWorkload,
  namespacesOf,
  type PlatformFinding,
  SETTLE_MS,
  type View,
} from './finding.ts';
import { isMovable, leaving, type Node, nodesIn, type Placed, podsOn, victimOn } from './nodes.ts';

/** Workloads that it takes, if each points to the node, and if only their number does. */
const LEAST = { witnesses: 2, others: 3 } as const;
/** A network plugin may need a while to get addresses for a new node. */
const SANDBOX_MS = 120_000;
const SANDBOX_FAILURE = /^(?:FailedCreatePodSandBox|NetworkNotReady|FailedCreatePodContainer)$/;

interface Failure extends Placed {
  readonly sinceMs: number;
  readonly text: string;
  /** It failed before any code of its own ran, or the same template works on another node. */
  readonly isWitness: boolean;
  readonly isOverdue: boolean;
}

const isTroubled = ({ trouble, facts }: ObservedPod): boolean =>
  trouble !== undefined && !facts.deleting;

/** A pod that lacks its settings or outgrows its limit would do so anywhere. */
const hasOwnFault = (
  { obstacle, facts }: ObservedPod,
  own?: ExaminedWorkload['finding'],
): boolean =>
  own?.reason === 'ConfigMissing' ||
  obstacle?.reason === 'CreateContainerConfigError' ||
  facts.containers.some(({ lastTermination }) => lastTermination?.reason === 'OOMKilled');

const sandboxFailure = ({ facts, trouble }: ObservedPod, eventsOf: View['eventsOf']) => {
  if (trouble?.state !== 'Starting' || facts.phase !== 'Pending') return undefined;
  const last = eventsOf(facts)?.find(
    ({ reason }) => /^(?:Pull|Started)/.test(reason) || SANDBOX_FAILURE.test(reason),
  );
  return last && SANDBOX_FAILURE.test(last.reason) ? last : undefined;
};

const failureOf = (placed: Placed, { nowMs, afterMs, eventsOf }: View): readonly Failure[] => {
  const {
    subject: { pods, finding },
    pod,
  } = placed;
  const { facts, trouble } = pod;
  const own = finding?.pods?.some(({ uid }) => uid === facts.uid) ? finding : undefined;
  if (!(isTroubled(pod) || own) || hasOwnFault(pod, own)) return [];
  const { text = 'crashing', sinceMs: unreadyMs = nowMs } = { ...trouble };
  const sinceMs = Math.min(unreadyMs, own?.sinceMs ?? nowMs);
  const event = nowMs - sinceMs >= afterMs / 2 && sandboxFailure(pod, eventsOf);
  if (event) {
    const isOverdue = nowMs - sinceMs >= Math.min(SANDBOX_MS, 2 * afterMs);
    return [
      { ...placed, sinceMs, text: `not started: ${quoted(event)}`, isWitness: true, isOverdue },
    ];
  }
  if (trouble?.state === 'Starting' && !own) return [];
  const elsewhere = pods.filter(
    (each) =>
      each.facts.nodeName !== facts.nodeName && each.facts.templateHash === facts.templateHash,
  );
  const isWitness = 2 * elsewhere.filter((each) => each.facts.ready).length > elsewhere.length;
  if (!isWitness && (elsewhere.length > 0 || /Image/.test(pod.obstacle?.reason ?? ''))) return [];
  return [
    {
      ...placed,
      sinceMs,
      text,
      isWitness,
      isOverdue: own !== undefined || nowMs - sinceMs >= afterMs,
    },
  ];
};

const subjectsOf = (failures: readonly Failure[]) => [
  ...new Set(failures.map(({ subject }) => subject)),
];

/** Single replicas of one namespace may all fail for their database. */
const isEnough = (failures: readonly Failure[], isAnyWell: boolean): boolean =>
  subjectsOf(failures.filter(({ isWitness }) => isWitness)).length >= LEAST.witnesses ||
  (!isAnyWell &&
    subjectsOf(failures).length >= LEAST.others &&
    namespacesOf(subjectsOf(failures)).size > 1);

/** After a reboot all its pods start again. */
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
  // Pods that already run keep their address and their image.
  const fromMs = failures.every(({ pod }) => pod.facts.phase === 'Pending') ? second.sinceMs : 0;
  const well = all.filter(
    (each) =>
      isMovable(each) &&
      each.pod.facts.ready &&
      each.pod.facts.createdAtMs >= fromMs &&
      !failures.some(({ pod }) => pod === each.pod),
  );
  if (well.length > failures.length || !isEnough(failures, well.length > 0)) return [];
  const harmed = subjectsOf(failures);
  const namespaces = namespacesOf(harmed);
  const isAttested = (namespace: string): boolean =>
    node.trouble !== undefined ||
    namespaces.size > 2 ||
    isEnough(
      failures.filter(({ pod }) => pod.facts.namespace === namespace),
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
      level: isShared
        ? harmed.some(({ ready }) => ready === 0)
          ? 'Outage'
          : 'Failing'
        : 'Degraded',
      impact: 'pods that are placed there do not work',
      ...leaving(node, view),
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
const unread = (name: string): Node => ({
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
  const counts = new Map<string, { failing: number; ready: number }>();
  for (const { pods, finding } of view.subjects)
    for (const pod of pods) {
      const { nodeName, ready, uid } = pod.facts;
      if (nodeName === null || pod.trouble?.state === 'NodeLost') continue;
      const count = counts.get(nodeName) ?? { failing: 0, ready: 0 };
      if (isTroubled(pod) || finding?.pods?.some((each) => each.uid === uid)) count.failing += 1;
      else count.ready += Number(ready);
      counts.set(nodeName, count);
    }
  const working = [...counts]
    .filter(([, { failing, ready }]) => ready > failing)
    .map(([name]) => name);
  const found = [...counts]
    .filter(([name, { failing }]) => failing > 1 && working.some((each) => each !== name))
    .map(([name]) => nodesIn(view.objects).find(({ ref }) => ref.name === name) ?? unread(name))
    .filter(({ node }) => !node.isLeaving && (node.ready?.status ?? 'True') === 'True')
    .flatMap((each) => findingOf(each, view));
  // What fails on most nodes is not their fault, and draining them would make it worse.
  return 2 * found.length > counts.size ? [] : found;
};
