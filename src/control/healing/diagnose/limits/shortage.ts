// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the container of a workload that lacks memory or CPU. finder.ts calls these functions. `memoryShortage` and
 * `cpuShortage` find an evident lack, while `unexplainedKills` and `workerShortage` only give a suspicion.
 */

import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { AT_ONCE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { CpuReading } from '../../../../base/domain/telemetry/telemetry.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { amountText, limitOf, type Resource } from './resources.ts';

type Container = PodFacts['containers'][number];

export interface Shortage {
  readonly resource: Resource;
  readonly container: string;
  /** In bytes or cores. */
  readonly limit: number;
  /** A pod in which the shortage shows. For memory it is the newest of those with the lowest limit. */
  readonly pod: PodFacts;
  /** The longest of the runs that ended in a kill; 0 if there was none, or its length is unknown. */
  readonly runMs: number;
  /** The pods served much longer before their first kill than they do now, so the need arose after they had started. */
  readonly isOutgrown?: boolean;
  /** The kills are not reported as OOM kills. */
  readonly isUnexplainedKill?: boolean;
  /** The suspicion is weak, so other trials come first. */
  readonly isUnlikely?: boolean;
  /** What shows the shortage, as a clause. */
  readonly observed: string;
}

/** The input for the planner. */
export interface Shortages {
  /** A lack of memory or CPU that is evident. */
  readonly shortage?: Shortage | undefined;
  /** A lack that is only possible. That is enough for a trial, but not for the diagnosis or against other remedies. */
  readonly suspected?: Shortage | undefined;
  /** The workload is slow, and the measurement that may show a lack of CPU is due shortly. */
  readonly awaitsCpu?: boolean;
}

export interface Limits extends Shortages {
  readonly reached: readonly ReachedLimit[];
}

/** A symptom is dated by telemetry, which shows the end of a container this much later. */
const ONSET_LAG_MS = 60_000;
/** A CPU reading is the mean of up to this time. */
const CPU_WINDOW_MS = 60_000;
/** The kernel enforces a limit in periods of 100 ms, so a container whose mean is this close is often throttled. */
const CPU_SHARE_AT_LIMIT = 0.8;
/** With a mean of this share, each request may still use up the quota, and wait for the next period. */
const CPU_SHARE_IN_BURSTS = 0.5;
/** Short bursts throttle many healthy containers in a few periods. */
const OFTEN_THROTTLED = 0.5;
/** Most programs use all that they get while they start. */
const START_MS = 30_000;
/** An older CPU reading does not count. */
const STALE_MS = 150_000;
const DEFAULT_GRACE_PERIOD_MS = 30_000;
/** A pod that became unready this shortly before a kill was Ready until the kill. */
const READINESS_SLACK_MS = 2_000;
/**
 * Samples miss the short peak at which a worker is killed, so a limit well above them may still be reached. One that is
 * this many times the highest sample is unlikely to be.
 */
const MAX_LIMIT_TO_PEAK = 5;

/** A pod has outgrown its limit if it served this many times longer before its first kill than before its last. */
const OUTGROWN_RATIO = 3;

const wasOomKilled = (container: Container, sinceMs: UnixMs): boolean =>
  container.lastTermination?.reason === 'OOMKilled' &&
  container.lastTermination.finishedAtMs >= sinceMs - ONSET_LAG_MS;

/** One container of one running pod, with its limit. */
interface LimitedContainer {
  readonly pod: ObservedPod;
  readonly container: Container;
  readonly limit: number;
}

const limitedContainers = (
  pods: readonly ObservedPod[],
  resource: Resource,
): readonly LimitedContainer[] =>
  pods
    .filter(({ facts }) => !facts.deleting && facts.phase === 'Running')
    .flatMap((pod) =>
      pod.facts.containers.map((container) => ({
        pod,
        container,
        limit: limitOf(resource, container),
      })),
    )
    .filter(({ limit }) => limit > 0);

/** Groups the containers that have a limit by their name, so each group has one entry for each replica. */
const limitedByName = (pods: readonly ObservedPod[], resource: Resource) =>
  Map.groupBy(limitedContainers(pods, resource), ({ container }) => container.name);

const hasOutgrownLimit = ({ servedMs }: ObservedPod): boolean =>
  servedMs !== undefined && servedMs.first > Math.max(AT_ONCE_MS, OUTGROWN_RATIO * servedMs.last);

/**
 * Finds a container that was OOM-killed in several pods, or in one pod where it has exited before. A single kill may be
 * an accident, which the kubelet has repaired.
 */
export const memoryShortage = (
  pods: readonly ObservedPod[],
  sinceMs: UnixMs,
): Shortage | undefined => {
  for (const [name, replicas] of limitedByName(pods, 'memory')) {
    const killed = replicas.filter(({ container }) => wasOomKilled(container, sinceMs));
    // The lowest limit comes first, and among equals the newest pod.
    const [first] = killed.toSorted(
      (a, b) => a.limit - b.limit || b.pod.facts.createdAtMs - a.pod.facts.createdAtMs,
    );
    if (first === undefined) continue;
    const { restartCount, startedAtMs } = first.container;
    // The last exit of a container that is not running is not in its restart count yet.
    const exits = startedAtMs === null ? restartCount + 1 : restartCount;
    if (killed.length === 1 && exits < 2) continue;
    return {
      resource: 'memory',
      container: name,
      limit: first.limit,
      pod: first.pod.facts,
      runMs: Math.max(...killed.map(({ pod }) => pod.oomRunsMs?.[name] ?? 0)),
      isOutgrown: killed.every(({ pod }) => hasOutgrownLimit(pod)),
      observed: `container ${name} keeps being OOM-killed`,
    };
  }
  return undefined;
};

/**
 * Finds a container that keeps being killed without a reported reason. containerd can miss an OOM kill, and then
 * reports only its exit code (containerd#8893). The caller has checked that no Event blames a probe.
 */
export const unexplainedKills = (
  pods: readonly ObservedPod[],
  sinceMs: UnixMs,
): Shortage | undefined => {
  for (const { pod, container, limit } of [...limitedByName(pods, 'memory').values()].flat()) {
    const { name, lastTermination: end, restartCount } = container;
    if (!end?.isKilled || end.finishedAtMs < sinceMs - ONSET_LAG_MS || restartCount < 2) continue;
    // The Event of a probe can be lost, so a probe may be the killer after all. The kubelet then sends SIGKILL only
    // after the grace period, and the pod has usually been unready before. A kill that fits both signs is skipped.
    const wasReady = (pod.facts.notReadySinceMs ?? 0) >= end.finishedAtMs - READINESS_SLACK_MS;
    const ranThroughGracePeriod =
      (end.ranMs ?? Infinity) >= (pod.graceMs ?? DEFAULT_GRACE_PERIOD_MS);
    if (!wasReady && ranThroughGracePeriod) continue;
    return {
      resource: 'memory',
      container: name,
      limit,
      pod: pod.facts,
      runMs: end.ranMs ?? 0,
      isUnexplainedKill: true,
      observed: `container ${name} keeps being killed`,
    };
  }
  return undefined;
};

/**
 * With cgroup v1 or `singleProcessOOMKill`, the kernel kills one worker of a container, its supervisor starts another, and
 * Kubernetes reports nothing (kubernetes#50632). Finds the container in which that is likeliest.
 */
export const workerShortage = (
  pods: readonly ObservedPod[],
  sinceMs: UnixMs,
  peakBytes: (podUid: string, container: string) => number,
): Shortage | undefined => {
  // The kill of a worker leaves its pod Ready and its container running. An unready pod or a restart since the onset
  // would explain the lost connections by itself.
  const areSteady = pods.every(
    ({ facts }) =>
      facts.ready &&
      facts.containers.every(({ startedAtMs }) => (startedAtMs ?? Infinity) < sinceMs),
  );
  if (!areSteady) return undefined;
  const [fullest] = [...limitedByName(pods, 'memory').values()]
    .flat()
    .map(({ pod, container, limit }) => ({
      pod: pod.facts,
      container: container.name,
      limit,
      room: limit / peakBytes(pod.facts.uid, container.name),
    }))
    .filter(({ room }) => room < MAX_LIMIT_TO_PEAK)
    .sort((a, b) => a.room - b.room);
  return fullest && { ...fullest, resource: 'memory', runMs: 0, observed: 'it drops connections' };
};

/**
 * Finds a container that is at its CPU limit in most replicas. If only a few replicas are, the fault is in those, and
 * the limit is not too low.
 * @param isSuspicion lowers the bar, for a trial: half of the limit, in half of the replicas, is then enough
 */
export const cpuShortage = (
  pods: readonly ObservedPod[],
  readings: readonly CpuReading[],
  { sinceMs, nowMs }: { readonly sinceMs: UnixMs; readonly nowMs: UnixMs },
  isSuspicion = false,
): Shortage | undefined => {
  const share = isSuspicion ? CPU_SHARE_IN_BURSTS : CPU_SHARE_AT_LIMIT;
  const byPod = Map.groupBy(readings, ({ podUid }) => podUid);
  const readingAtLimit = ({ pod, container, limit }: LimitedContainer): CpuReading | undefined => {
    // A reading counts if it is from after the onset, is recent, and was taken after the container's start was over.
    const fromMs = Math.max(
      sinceMs,
      nowMs - STALE_MS,
      (container.startedAtMs ?? Infinity) + START_MS,
    );
    return (byPod.get(pod.facts.uid) ?? [])
      .filter((each) => each.container === container.name && each.timeMs >= fromMs)
      .find(
        ({ cores = 0, throttled = 0 }) => throttled >= OFTEN_THROTTLED || cores >= share * limit,
      );
  };

  for (const [name, replicas] of limitedByName(pods, 'cpu')) {
    const atLimit = replicas.flatMap((replica) => {
      const reading = readingAtLimit(replica);
      return reading ? { ...replica, reading } : [];
    });
    const half = replicas.length / 2;
    const areEnough = isSuspicion ? atLimit.length >= half : atLimit.length > half;
    if (atLimit[0] === undefined || !areEnough) continue;
    const { reading, pod, limit } = atLimit[0];
    const how =
      reading.cores === undefined
        ? 'is throttled most of the time at'
        : `uses ${100 * share} % or more of`;
    const observed = `container ${name} ${how} its CPU limit of ${amountText('cpu', limit)}`;
    return { resource: 'cpu', container: name, limit, pod: pod.facts, runMs: 0, observed };
  }
  return undefined;
};

/**
 * Returns whether the next CPU reading is worth waiting for. A reading is the mean of up to a minute, so the first one
 * after the onset partly covers the time before it, and may hide a shortage. The wait ends `STALE_MS` after the onset.
 */
export const isCpuDue = (
  readings: readonly CpuReading[],
  sinceMs: UnixMs,
  nowMs: UnixMs,
): boolean =>
  nowMs - sinceMs < STALE_MS && readings.some(({ timeMs }) => timeMs < sinceMs + CPU_WINDOW_MS);
