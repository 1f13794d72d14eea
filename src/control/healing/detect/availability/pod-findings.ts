// SPDX-License-Identifier: Apache-2.0
/**
 * Says why one pod is not Ready, once it has been unready for longer than its start may take. `reasonOf` shows the
 * order of the checks. A check that does not apply returns `null`.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { NODE_DELETION } from '../../../../base/domain/evidence/platform.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { textQuote } from '../../../../base/domain/telemetry/quotation.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Port } from '../../../../kubernetes/objects/pod-ports.ts';
import { isProbeTimeout, printedBy } from '../investigate/probes.ts';
import { crashingContainers } from './crashing-containers.ts';
import { type Evaluation, type Finding, type ObjectEvent, obstacleIn, saying } from './finding.ts';
import { schedulingFinding } from './scheduling.ts';
import { isVolumeEvent, MISSING_CONFIG, startFailureIn, volumeHolder } from './start-failure.ts';

/**
 * The time allowed for a start if no pod of the same template has shown how long it takes. A pod whose probes allow
 * more gets that time instead.
 */
const UNKNOWN_START_MS = 240_000;
/** The shorter time allowed if a probe uses a port that the pod does not declare, and so will probably never pass. */
const DOUBTFUL_START_MS = 30_000;

/** What the workload knows about one of its pods. */
export interface PodContext {
  /** Since when the pod has not served. */
  readonly sinceMs: UnixMs;
  readonly isCrashing: boolean;
  /** No replica is Ready. */
  readonly isDown: boolean;
  /** The time allowed for init containers and image pulls, whose usual duration is not known. */
  readonly deadlineMs: number;
  /** How long the containers of its template have taken to become Ready. */
  readonly usualStartMs: number | undefined;
  /** Overrides `UNKNOWN_START_MS`: the time for the first start of a template, whose duration is not known yet. */
  readonly firstStartMs?: number | undefined;
  /** Overrides `DOUBTFUL_START_MS`: the time for such a first start if the port of a probe looks wrong. */
  readonly doubtfulStartMs?: number | undefined;
  /** Ports on which probes of the workload have passed. */
  readonly provenPorts: readonly Port[];
  /** All pods of the workload. */
  readonly peers?: readonly PodFacts[];
}

type Reason = Omit<Finding, 'sinceMs' | 'command'> & Partial<Pick<Finding, 'command'>>;

/** Matches waiting reasons such as `ErrImagePull`, `RegistryUnavailable` and `SignatureValidationFailed`. */
const IMAGE_FAILURE = /Image|Registry|Signature/;
const CONFIG_FIX =
  'create the ConfigMap or Secret with that name and key, or correct the reference';
export const CONTAINER_FIX = "correct the container's command, mounts or security context";

/** Mount errors that do not end by themselves, unlike a volume that is still attached to another node. */
const BROKEN_VOLUME =
  /hostPath type check failed|no such file|does not exist|access denied|bad superblock/i;
/** How much older than a container's end the Event of its kill may be. Events are read less often than pods. */
const KILL_SLACK_MS = 300_000;

/** The latest start among the unready containers that run, or else among all that run; `null`: none runs. */
export const startedAtMs = ({ facts, readyContainers }: ObservedPod): UnixMs | null => {
  const running = facts.containers.filter((each) => each.startedAtMs !== null);
  const unready = running.filter(({ name }) => !readyContainers?.includes(name));
  const times = (unready.length > 0 ? unready : running).flatMap((each) => each.startedAtMs ?? []);
  return times.length === 0 ? null : Math.max(...times);
};

/** Finds a container that the kubelet cannot create. */
const containerNotCreated = ({ facts, obstacle }: ObservedPod): Reason | null => {
  if (obstacle?.container === undefined || obstacle.reason === 'CrashLoopBackOff') return null;
  const { container } = obstacle;
  const description = saying(`container ${container} of pod ${facts.name} is in`, obstacle, ' ');
  if (IMAGE_FAILURE.test(obstacle.reason)) {
    const fix = "check the image's name and tag, the registry and the imagePullSecrets";
    return { reason: 'ImageUnavailable', ...description, fix, container };
  }
  if (MISSING_CONFIG.test(obstacle.message))
    return {
      reason: 'ConfigMissing',
      ...description,
      fix: CONFIG_FIX,
      container,
      ...obstacleIn(obstacle.message),
    };
  return { reason: 'ContainerNotCreated', ...description, fix: CONTAINER_FIX, container };
};

const ISTIO_PROBE_PORTS: readonly Port[] = [15_020, 15_021];
const CONSUL_PROBE_PORTS = { from: 20_300, below: 20_600 } as const;

/** Istio and Consul redirect probes to ports of their proxies, which the pod need not declare. */
const isMeshProbePort = (port: Port): boolean =>
  ISTIO_PROBE_PORTS.includes(port) ||
  (Number(port) >= CONSUL_PROBE_PORTS.from && Number(port) < CONSUL_PROBE_PORTS.below);

/** @param kind `liveness`, `readiness` or `startup` */
const probeFailureIn = (events: readonly ObjectEvent[], kind: string): ObjectEvent | undefined =>
  events.find(
    ({ reason, message }) => reason === 'Unhealthy' && message.toLowerCase().startsWith(kind),
  );

/** A probe that prints something has reached the program, so its output says more than its settings. */
const fixByOutput = (failure: ObjectEvent | undefined): string | undefined => {
  const output = printedBy(failure);
  return output && `correct the state that its probe reports: ${textQuote(output)}`;
};

/** Finds a probe on a port that the pod does not declare, unless something has answered there. */
const wrongProbePort = (
  pod: ObservedPod,
  { provenPorts, isCrashing }: PodContext,
  events: readonly ObjectEvent[],
): Reason | null => {
  const { facts, ports, readyContainers } = pod;
  const { declared = [], probed = [] } = ports ?? {};
  // Declaring ports is optional. If the pod declares none, any port may be right.
  if (declared.length === 0) return null;
  const isFailing = (container: string): boolean =>
    isCrashing
      ? crashingContainers(pod).some(({ name }) => name === container)
      : !readyContainers?.includes(container);
  const isPlausible = (port: Port): boolean =>
    declared.includes(port) || provenPorts.includes(port) || isMeshProbePort(port);
  const suspects = probed.filter(
    ({ port, container }) => isFailing(container) && !isPlausible(port),
  );
  for (const { container, probe, port } of suspects) {
    const kind = probe.replace('Probe', '');
    const failure = probeFailureIn(events, kind);
    // An HTTP status shows that something listens on the port.
    if (failure?.message.includes('statuscode')) continue;
    const hasKilled = events.some(({ message }) => message.includes(`failed ${kind} probe`));
    // The probe must fit the symptom. A crash loop needs an Event that this probe killed the container. A pod that is
    // only unready cannot be due to its liveness probe.
    const explainsFailure = isCrashing ? hasKilled : probe !== 'livenessProbe';
    if (!explainsFailure) continue;
    return {
      reason: 'ProbePort',
      ...saying(
        `the ${probe} of container ${container} uses port ${port}, but pod ${facts.name} declares ${declared.slice(0, 8).join(', ')}`,
        failure,
      ),
      fix: `point the ${probe} at the port on which the container listens`,
      container,
    };
  }
  return null;
};

/** Finds a container that the kubelet keeps killing because its liveness or startup probe fails. */
const killedByProbe = (pod: ObservedPod, events: readonly ObjectEvent[]): Reason | null => {
  const { facts, graceMs = 30_000 } = pod;
  for (const { name: container, lastTermination: end } of crashingContainers(pod)) {
    const kill = events.find(
      ({ reason, message }) =>
        reason === 'Killing' && message.startsWith(`Container ${container} failed `),
    );
    const kind = /failed (liveness|startup) probe/.exec(kill?.message ?? '')?.[1];
    if (!kill || !kind || end === null || end.reason === 'OOMKilled') continue;
    // A kill long before the container ended is about an earlier run. But the kubelet limits how often it repeats an
    // Event, so the old Event still counts if the last run was also stopped from outside.
    const isAboutEarlierRun = kill.lastMs < end.finishedAtMs - graceMs - KILL_SLACK_MS;
    if (isAboutEarlierRun && !end.isStopped) continue;
    const failure = probeFailureIn(events, kind);
    return {
      reason: 'KilledByProbe',
      ...saying(
        `the kubelet keeps killing container ${container} of pod ${facts.name}, because its ${kind} probe fails`,
        failure,
      ),
      fix:
        fixByOutput(failure) ??
        `check the path and timeout of its ${kind}Probe; if it only starts slowly, give it more time with a startupProbe`,
      container,
    };
  }
  return null;
};

const crashReason = (pod: ObservedPod): Reason => {
  const { facts } = pod;
  const { name: container = '', lastTermination } = crashingContainers(pod)[0] ?? {};
  const message = `container ${container} of pod ${facts.name} keeps terminating: ${lastTermination?.reason || 'Error'}`;
  if (lastTermination?.reason === 'OOMKilled') {
    const fix = 'raise its memory limit, or find out why it needs more than before';
    return { reason: 'OOMKilled', message, fix, container };
  }
  const command = `logs --previous pod/${facts.name} -c ${container}`;
  const fix =
    lastTermination?.reason === 'Completed'
      ? 'its command ends without an error: keep the process in the foreground, or run it as a Job'
      : 'correct what the end of its previous log names, such as a setting or a dependency';
  return { reason: 'Crashing', message, cites: lastTermination?.reason, fix, command, container };
};

/**
 * Explains a pod in which no container runs. Its status says only `ContainerCreating`, so this needs its Events. A
 * missing config or a broken volume is reported at once. Anything else may still pass, and waits for `isOverdue`.
 */
const notStarted = (
  { facts }: ObservedPod,
  isOverdue: boolean,
  events: readonly ObjectEvent[],
): Reason | null => {
  const failure = startFailureIn(events);
  const description = saying(`pod ${facts.name} has not started`, failure);
  if (MISSING_CONFIG.test(failure?.message ?? ''))
    return {
      reason: 'ConfigMissing',
      ...description,
      fix: CONFIG_FIX,
      ...obstacleIn(failure?.message),
    };
  if (failure && isVolumeEvent(failure) && (isOverdue || BROKEN_VOLUME.test(failure.message)))
    return {
      reason: 'VolumeUnavailable',
      ...description,
      fix: 'check the volume, its driver, and whether another node still has it',
    };
  if (!isOverdue) return null;
  return failure === undefined
    ? {
        reason: 'NotReady',
        ...description,
        fix: 'check its init containers, its image pull and its node',
      }
    : {
        reason: 'ContainerNotCreated',
        ...description,
        fix: 'check its node and the network plugin',
      };
};

/** Finds a Pending pod whose volume is attached to another pod of the same workload. */
const volumeHeldByPeer = (
  { facts }: ObservedPod,
  { peers = [] }: PodContext,
  events: readonly ObjectEvent[],
): Reason | null => {
  const failure = startFailureIn(events);
  if (!failure || facts.phase !== 'Pending' || !volumeHolder(failure, peers)) return null;
  return {
    reason: 'VolumeUnavailable',
    ...saying(`pod ${facts.name} has not started`, failure),
    fix: 'a ReadWriteOnce volume fits one node at a time: run one replica with the strategy Recreate, which stops the old pod first, or give each replica its own claim',
  };
};

const notReady = (
  { facts, trouble, readyContainers }: ObservedPod,
  events: readonly ObjectEvent[],
): Reason => {
  const container =
    readyContainers && facts.containers.find(({ name }) => !readyContainers.includes(name))?.name;
  const failure = events.find(({ reason }) => reason === 'Unhealthy');
  const state = trouble?.state === 'NotReady' ? trouble.text : 'not Ready';
  return {
    reason: 'NotReady',
    ...saying(
      `pod ${facts.name} runs, but ${container ? `its container ${container} ` : ''}is ${state}`,
      failure,
    ),
    fix: fixByOutput(failure) ?? 'check the path and port of its probes, and what they depend on',
    ...(container && { container }),
  };
};

/**
 * Returns whether the kubelet has killed a container for its liveness probe, and the next one hangs too. A program that
 * only starts slowly refuses connections.
 */
const hangsAgain = (pod: ObservedPod, events: readonly ObjectEvent[]): boolean =>
  events.some(({ reason, message }) => reason === 'Killing' && /failed liveness/.test(message)) &&
  events.some((each) => isProbeTimeout(each) && each.lastMs > (startedAtMs(pod) ?? Infinity));

/** Explains a running pod that is not Ready, once it has used up the time allowed for its start. */
const runningButUnready = (
  pod: ObservedPod,
  context: PodContext,
  { runMs, events }: { readonly runMs: number; readonly events: readonly ObjectEvent[] },
): Reason | null => {
  const { usualStartMs, sinceMs } = context;
  // A container that started before the pod became unready is past its start, so it gets no more time.
  const hasServed = (startedAtMs(pod) ?? 0) < sinceMs;
  // Neither does one that goes on with the hang of its predecessor, while no replica serves.
  if (hasServed || (context.isDown && hangsAgain(pod, events))) return notReady(pod, events);
  const wrongPort = wrongProbePort(pod, context, events);
  const { startupMs = 0 } = pod;
  const { firstStartMs = UNKNOWN_START_MS, doubtfulStartMs = DOUBTFUL_START_MS } = context;
  // A pod gets twice the time that earlier pods of its template took. If there were none, it gets a fixed time.
  const fixedAllowanceMs = wrongPort === null ? firstStartMs : doubtfulStartMs;
  const expectedMs = usualStartMs === undefined ? fixedAllowanceMs : 2 * usualStartMs;
  if (runMs < Math.max(startupMs, expectedMs)) return null;
  return wrongPort ?? notReady(pod, events);
};

/** The checks follow the life of a pod: its node, the creation of its containers, crashes, volumes, and readiness. */
const reasonOf = (pod: ObservedPod, context: PodContext, evaluation: Evaluation): Reason | null => {
  const { nowMs, afterMs, eventsOf } = evaluation;
  const { facts, trouble } = pod;
  if (trouble?.state === 'NodeLost')
    return {
      reason: 'NodeLost',
      message: `pod ${facts.name} is ${trouble.text}`,
      fix: `repair the node. ${NODE_DELETION}`,
      command: `describe node/${facts.nodeName}`,
    };
  // A scheduler that had tried would have left the condition Unschedulable, which `podFinding` handles.
  if (facts.nodeName === null && facts.phase === 'Pending')
    return {
      reason: 'NotScheduled',
      message: `pod ${facts.name} is Pending, and no scheduler has tried to place it`,
      fix: 'check its schedulerName, and that this scheduler runs',
    };
  const stuck = containerNotCreated(pod);
  if (stuck !== null) return stuck;
  // The checks above need only the status. Events cost a read, so they are requested only now.
  const events = eventsOf(facts);
  if (events === null) return null;
  // A probe that kills the container says more than the crash itself, and a wrong port says why that probe fails.
  if (context.isCrashing)
    return wrongProbePort(pod, context, events) ?? killedByProbe(pod, events) ?? crashReason(pod);
  const held = volumeHeldByPeer(pod, context, events);
  if (held !== null) return held;
  const startedMs = facts.phase === 'Pending' ? null : startedAtMs(pod);
  // The wait `afterMs` comes on top of the time allowed for a start, so it is taken off the time that the pod has run.
  if (startedMs !== null)
    return runningButUnready(pod, context, { runMs: nowMs - startedMs - afterMs, events });
  const isPastDeadline = nowMs - context.sinceMs >= context.deadlineMs;
  const isOnFailingNode = evaluation.failingNodes?.has(facts.nodeName) === true;
  return notStarted(pod, isPastDeadline || isOnFailingNode, events);
};

/** Returns why a pod is overdue; `null`: it is not, or its Events are being read. */
export const podFinding = (
  pod: ObservedPod,
  context: PodContext,
  evaluation: Evaluation,
): Finding | null => {
  const { sinceMs } = context;
  if (pod.trouble?.state === 'Unschedulable') return schedulingFinding(pod, context, evaluation);
  if (evaluation.nowMs - sinceMs < evaluation.afterMs) return null;
  const reason = reasonOf(pod, context, evaluation);
  return reason && { command: `describe pod/${pod.facts.name}`, ...reason, sinceMs };
};
