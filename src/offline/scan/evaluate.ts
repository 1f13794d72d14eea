// SPDX-License-Identifier: Apache-2.0
/** Runs the operator's evaluation of a workload once, with timestamps in place of its memory. Pure. */

import { CRASHES, crashesAtOneSight, crashText } from '../../analysis/symptoms/crashes.ts';
import { UNAVAILABLE_DEFAULTS } from '../../api/unavailable.ts';
import { getsTraffic, type PodFacts } from '../../base/domain/actions/healing.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { hasEnded } from '../../control/healing/detect/availability/evictions.ts';
import {
  type Finding,
  quoted,
  withheldFinding,
} from '../../control/healing/detect/availability/finding.ts';
import { CONTAINER_FIX } from '../../control/healing/detect/availability/pod-findings.ts';
import { leftOnStoppedNodes } from '../../control/healing/detect/availability/pod-nodes.ts';
import { NEWS_MS } from '../../control/healing/detect/availability/runs.ts';
import { isGated } from '../../control/healing/detect/availability/scheduling.ts';
import { WorkloadWatch } from '../../control/healing/detect/availability/workload-watch.ts';
import { withQuotedOutput } from '../../control/healing/detect/investigate/probes.ts';
import { slowCrashLoop } from '../../control/healing/detect/platform/slow-crashes.ts';
import { containerFacts } from '../../operator/manager/object-deltas.ts';
import { type Inventory, keyOf } from './inventory.ts';
import type { Waiting } from './report.ts';
import type { Subject } from './subjects.ts';

export interface Timing {
  readonly nowMs: UnixMs;
  /** How long a failure must have lasted. */
  readonly afterMs: number;
}

export interface Evaluated extends Subject {
  readonly ready: number;
  readonly finding?: Finding;
  /** `isFailing`: it lacks only the time of `afterMs` to be a finding. */
  readonly waiting?: Pick<Waiting, 'reason' | 'state'> & {
    readonly isFailing?: boolean;
    readonly isIntended?: boolean;
  };
}

const NODE_WITHIN_MS = durationMs(UNAVAILABLE_DEFAULTS.nodeWithin);
/** Every pod is without a word from the scheduler at first. */
const SCHEDULING_MS = 10_000;
/** Longer than any start. */
const LATER_MS = 86_400_000;

/** The containers of a node that is restarted end within this time. */
const TOGETHER_MS = 5_000;

const endsOfNodes = oncePer(({ namespaces, state }: Inventory) =>
  [...namespaces]
    .flatMap((each) => state.pods(each))
    .flatMap(({ facts }) =>
      facts.containers.flatMap(({ lastTermination: end }) =>
        end?.mayBeOfNode ? { ...facts, endedMs: end.finishedAtMs } : [],
      ),
    ),
);

/** It is Ready again, and ended together with a pod of another workload. */
const wasRestartedWithNode = (
  inventory: Inventory,
  { ready, containers, nodeName, uid, controller }: PodFacts,
): boolean =>
  ready &&
  containers.every(
    ({ lastTermination: end }) =>
      end === null ||
      (end.mayBeOfNode &&
        endsOfNodes(inventory).some(
          (other) =>
            other.nodeName === nodeName &&
            (other.controller?.uid ?? other.uid) !== (controller?.uid ?? uid) &&
            Math.abs(other.endedMs - end.finishedAtMs) <= TOGETHER_MS,
        )),
  );

const crashesOf = (inventory: Inventory, { pods }: Subject, nowMs: UnixMs) =>
  pods
    .filter(({ facts }) => facts.containers.some(({ lastTermination }) => lastTermination))
    .filter(({ facts }) => !wasRestartedWithNode(inventory, facts))
    .flatMap((pod) =>
      containerFacts({ pod, owner: null }).flatMap((facts) => {
        if (!pod.readyContainers?.includes(facts.ref.container)) return facts;
        // It is another container that keeps the pod from being Ready.
        return facts.restartCount < CRASHES ? [] : { ...facts, podReady: true };
      }),
    )
    .flatMap((facts) => {
      const { lastTermination, podTrouble, restartCount, podCreatedAtMs } = facts;
      const endedMs = lastTermination?.finishedAtMs ?? nowMs;
      const startedMs = endedMs - (lastTermination?.ranMs ?? 0);
      const count = crashesAtOneSight(facts, endedMs - startedMs, nowMs);
      // The kubelet waits 10 s before a restart, then twice as long each time, up to five minutes.
      const loopMs =
        Math.min(20_000 * 2 ** restartCount, 330_000 * restartCount) +
        restartCount * (endedMs - startedMs);
      const isFromStart = startedMs - podCreatedAtMs <= loopMs;
      const sinceMs = Math.min(
        isFromStart ? podCreatedAtMs : startedMs,
        podTrouble?.sinceMs ?? nowMs,
      );
      return count === 0 ? [] : [{ facts, count, sinceMs }];
    })
    .sort((a, b) => b.count - a.count);

/** Pods are overdue since the last of them came or went, and a Service cannot have missed pods before there were any. */
const lastChangeMs =
  ({ changedMs }: Inventory, { workload, pods }: Subject, nowMs: UnixMs) =>
  (kind: string, name: string): UnixMs => {
    const { ref, generation, observedGeneration } = workload;
    const ownMs = changedMs.get(keyOf({ kind, name, namespace: ref.namespace })) ?? 0;
    if (kind !== ref.kind)
      return Math.max(
        ownMs,
        pods.reduce((ms, { facts }) => Math.min(ms, facts.createdAtMs), nowMs),
      );
    if (generation > observedGeneration) return nowMs;
    return pods.reduce(
      (ms, { facts }) =>
        Math.max(ms, facts.createdAtMs, changedMs.get(keyOf({ ...facts, kind: 'Pod' })) ?? 0),
      ownMs || nowMs,
    );
  };

/** Without its pods, only its controller's verdict is known. */
const withoutPods = (inventory: Inventory, subject: Subject, nowMs: UnixMs): Evaluated => {
  const { ref, readyReplicas: ready, desiredReplicas } = subject.workload;
  const state = 'its pods, which would say why, were not read';
  const overdue = inventory.failedConditions
    .get(keyOf(ref))
    ?.find(({ reason }) => reason === 'ProgressDeadlineExceeded');
  if (overdue === undefined)
    return { ...subject, ready, ...(ready < desiredReplicas && { waiting: { state } }) };
  const finding: Finding = {
    reason: 'NotReady',
    message: `${quoted(overdue)}; ${state}`,
    fix: 'scan its pods and Events too',
    command: 'get pods,events',
    sinceMs: inventory.changedMs.get(keyOf(ref)) ?? nowMs,
  };
  return { ...subject, ready, finding };
};

/** The finding of a run names no pod, but the log and the Events of its last one say more. */
const withPodOfRun = (finding: Finding, { workload, pods }: Subject): Finding => {
  const [pod] = pods
    .filter(({ facts }) => facts.phase === (finding.reason === 'JobFailed' ? 'Failed' : 'Pending'))
    .sort((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
  return pod && isBatch(workload.ref)
    ? { ...finding, pods: [pod.facts], ...(pod.exit && { container: pod.exit.container }) }
    : finding;
};

/** Nothing replaces a pod without an owner. If the owner was not read, it counts that no other pod has taken its place. */
const ofFailedPod = (
  inventory: Inventory,
  { workload, pods }: Subject,
  nowMs: UnixMs,
): Finding | undefined => {
  const { kind, namespace, name } = workload.ref;
  const [pod] = pods
    .filter(({ facts }) => facts.phase === 'Failed' && !facts.deleting)
    .sort((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
  if (pod === undefined) return undefined;
  const isOwned = pod.facts.controller !== null;
  // The Jobs of a CronJob differ by their time.
  const stem = (owner = '') => owner.replace(/-\d{8,}$/, '');
  const isReplaced = () =>
    kind === 'Job'
      ? inventory.state
          .pods(namespace)
          .some(
            ({ facts }) =>
              facts.phase !== 'Failed' &&
              facts.createdAtMs >= pod.facts.createdAtMs &&
              stem(facts.controller?.name) === stem(name),
          )
      : !pods.every(({ facts }) => hasEnded(facts));
  if (isOwned && (!inventory.isUnread(kind) || isReplaced())) return undefined;
  const { facts, exit, obstacle } = pod;
  const sinceMs = facts.notReadySinceMs ?? facts.createdAtMs;
  if (nowMs - sinceMs >= NEWS_MS) return undefined;
  const ofExit =
    exit && `container ${exit.container} exited with code ${exit.code} (${exit.reason})`;
  return {
    reason: obstacle && obstacle.reason !== 'DeadlineExceeded' ? 'Evicted' : 'JobFailed',
    message: `pod ${facts.name} has failed: ${obstacle ? quoted(obstacle) : (ofExit ?? 'no reason is given')}`,
    fix: `fix the cause, then ${isOwned ? `check ${kind} ${name}` : 'delete the pod and create it again'}`,
    ...(isOwned && { doubt: `its ${kind}, which was not read, may have replaced it` }),
    command: `describe pod/${facts.name}`,
    pods: [facts],
    sinceMs,
    ...(exit && { container: exit.container }),
  };
};

/** The kubelet alternates between the runtime's error and a back-off. The operator keeps the former, having seen both. */
const withStartError = (finding: Finding): Finding =>
  finding.pods?.[0]?.containers.some(
    ({ name, lastTermination: end }) =>
      name === finding.container && /^(?:StartError|ContainerCannotRun)$/.test(end?.reason ?? ''),
  ) && finding.reason === 'Crashing'
    ? {
        ...finding,
        reason: 'ContainerNotCreated',
        fix: CONTAINER_FIX,
        command: `describe pod/${finding.pods[0].name}`,
      }
    : finding;

/** @param later what is found if nothing changes */
const waitingOf = ({ events }: Inventory, { pods }: Subject, later: Finding | undefined) => {
  const pod = pods.find(({ facts }) => facts.uid === later?.pods?.[0]?.uid);
  const isWarned =
    pod?.obstacle || events.get(pod?.facts.uid ?? '')?.some((each) => each.isWarning);
  const gated = later ? undefined : pods.find(isGated);
  if (gated)
    return {
      state: `pod ${gated.facts.name} waits behind a scheduling gate, until the controller that set it removes it`,
      isIntended: true,
    };
  if (later && isWarned) return { reason: later.reason, state: later.message };
  if (later?.reason === 'NotScheduled') return { state: later.message };
  return {
    state: pod?.trouble
      ? `pod ${pod.facts.name} is ${pod.trouble.text}`
      : 'pods are yet to be created',
  };
};

const finderOf = (
  inventory: Inventory,
  subject: Subject,
  loops: ReturnType<typeof crashesOf>,
  nowMs: UnixMs,
) => {
  const { workload, pods } = subject;
  const past = {
    pods,
    changedAtMs: lastChangeMs(inventory, subject, nowMs),
    crashingSinceMs: new Map(loops.map(({ facts, sinceMs }) => [facts.ref.pod.uid, sinceMs])),
  };
  const isWithheld = () => inventory.quoteMarks.withholds(workload.ref);
  return (when: Timing): Finding | undefined => {
    const { finding } = new WorkloadWatch(undefined, nowMs).look(
      { state: inventory.state, workload, recalled: undefined },
      {
        ...when,
        nodeWithinMs: NODE_WITHIN_MS,
        eventsOf: ({ uid }) =>
          (inventory.events.get(uid) ?? []).map((each) => withQuotedOutput(each, isWithheld)),
        nodes: () => inventory.nodes,
        past,
      },
    );
    const isNew =
      finding?.reason === 'NotScheduled' && when.nowMs - finding.sinceMs < SCHEDULING_MS;
    if (isNew || finding === undefined) return undefined;
    return withPodOfRun(withStartError(withheldFinding(finding, isWithheld)), subject);
  };
};

const failureOf = (
  { workload }: Subject,
  find: ReturnType<typeof finderOf>,
  timing: Timing,
  isLooping: boolean,
) => {
  const { nowMs } = timing;
  // The first seconds of a run must not hide that the previous one has failed.
  const failure =
    find({ nowMs, afterMs: 0 }) ?? (workload.cron && find({ nowMs, afterMs: SCHEDULING_MS }));
  if (failure === undefined) return undefined;
  // The trigger `crashLoop` counts crashes, and does not wait.
  const finding = isLooping || failure.signature ? failure : find(timing);
  return finding
    ? { finding }
    : { waiting: { reason: failure.reason, state: failure.message, isFailing: true } };
};

export const evaluate = (inventory: Inventory, subject: Subject, timing: Timing): Evaluated => {
  const { workload, pods } = subject;
  const { nowMs } = timing;
  const isUnseen = pods.length === 0 && workload.presentReplicas > 0;
  if (isUnseen && workload.createFailure === undefined)
    return withoutPods(inventory, subject, nowMs);
  const crashes = crashesOf(inventory, subject, nowMs);
  const loops = crashes.filter(({ count }) => count >= CRASHES);
  const find = finderOf(inventory, subject, loops, nowMs);
  const ready = isUnseen
    ? workload.readyReplicas
    : pods.filter(
        ({ facts }) =>
          facts.ready && !facts.deleting && !hasEnded(facts) && getsTraffic(workload, facts),
      ).length;
  const result = { ...subject, ready };
  const ended = ofFailedPod(inventory, subject, nowMs);
  if (ended) return { ...result, finding: ended };
  // The first seconds of a run must not hide that the previous one has failed.
  const failure = failureOf(subject, find, timing, loops.length > 0);
  if (failure) return { ...result, ...failure };
  const slow = isBatch(workload.ref) ? undefined : slowCrashLoop(pods, nowMs);
  if (slow) return { ...result, finding: slow };
  if (crashes[0]) {
    const state = crashText({ ...crashes[0], timesMs: [] });
    return { ...result, waiting: { state, isFailing: crashes.some(({ count }) => count > 1) } };
  }
  const off = leftOnStoppedNodes(workload, pods, {
    nowMs,
    afterMs: 0,
    nodes: () => inventory.nodes,
  });
  const isWell =
    ready + off.length >= workload.desiredReplicas &&
    pods.every((pod) => !pod.trouble || off.includes(pod));
  if (isWell || isBatch(workload.ref)) return result;
  return {
    ...result,
    waiting: waitingOf(inventory, subject, find({ nowMs: nowMs + LATER_MS, afterMs: 0 })),
  };
};
