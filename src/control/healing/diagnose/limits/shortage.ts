// SPDX-License-Identifier: Apache-2.0
/** Finds the container of a workload that lacks memory or CPU. Pure. */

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
  /** A pod in which it shows; for memory the newest. */
  readonly pod: PodFacts;
  /** The longest of the runs that ended in an OOM kill. */
  readonly runMs: number;
  /** The pods served much longer before their first kill than they do now, so the need arose after they had started. */
  readonly isOutgrown?: boolean;
  /** The kills are not reported as OOM kills. */
  readonly isUnexplainedKill?: boolean;
  /** Other trials come first. */
  readonly isUnlikely?: boolean;
  /** What shows it, as a clause. */
  readonly observed: string;
}

/** The input for the planner. */
export interface Shortages {
  readonly shortage?: Shortage | undefined;
  /** Enough for a trial, but not for the diagnosis or against other remedies. */
  readonly suspected?: Shortage | undefined;
  /** The workload is slow, and the measurement that may show a lack of CPU is due shortly. */
  readonly awaitsCpu?: boolean;
}

export interface Limits extends Shortages {
  readonly reached: readonly ReachedLimit[];
}

/** A symptom is dated by telemetry, which shows the end of a container this much later. */
const ONSET_LAG_MS = 60_000;
/** The kernel enforces a limit in periods of 100 ms, so a container whose mean is this close is often throttled. */
const AT_LIMIT = 0.8;
/** With a mean of this share, each request may still use up the quota, and wait for the next period. */
const IN_BURSTS = 0.5;
/** Short bursts throttle many healthy containers in a few periods. */
const OFTEN_THROTTLED = 0.5;
/** Most programs use all that they get while they start. */
const START_MS = 30_000;
const STALE_MS = 150_000;
/** Samples miss the peak at which a worker is killed, but a limit this far above them is unlikely to be reached. */
const OUT_OF_REACH = 5;

const wasOomKilled = (container: Container, sinceMs: UnixMs): boolean =>
  container.lastTermination?.reason === 'OOMKilled' &&
  container.lastTermination.finishedAtMs >= sinceMs - ONSET_LAG_MS;

/** Groups the containers that have a limit by their name. */
const limited = (pods: readonly ObservedPod[], resource: Resource) =>
  Map.groupBy(
    pods
      .filter(({ facts }) => !facts.deleting && facts.phase === 'Running')
      .flatMap((pod) =>
        pod.facts.containers.map((each) => ({ pod, each, limit: limitOf(resource, each) })),
      )
      .filter(({ limit }) => limit > 0),
    ({ each }) => each.name,
  );

/** One kill may be an accident, which the kubelet has already repaired. */
export const memoryShortage = (
  pods: readonly ObservedPod[],
  sinceMs: UnixMs,
): Shortage | undefined => {
  for (const [container, all] of limited(pods, 'memory')) {
    const killed = all.filter(({ each }) => wasOomKilled(each, sinceMs));
    const [first, second] = killed.toSorted(
      (a, b) => a.limit - b.limit || b.pod.facts.createdAtMs - a.pod.facts.createdAtMs,
    );
    if (first === undefined) continue;
    const { restartCount, startedAtMs } = first.each;
    if (second === undefined && restartCount + Number(startedAtMs === null) < 2) continue;
    return {
      resource: 'memory',
      container,
      limit: first.limit,
      pod: first.pod.facts,
      runMs: Math.max(...killed.map(({ pod }) => pod.oomRunsMs?.[container] ?? 0)),
      isOutgrown: killed.every(
        ({ pod: { servedMs } }) =>
          servedMs && servedMs.first > Math.max(AT_ONCE_MS, 3 * servedMs.last),
      ),
      observed: `container ${container} keeps being OOM-killed`,
    };
  }
  return undefined;
};

/** containerd can miss an OOM kill, and then reports only its exit code (containerd#8893). The caller rules out the probes. */
export const unexplainedKills = (
  pods: readonly ObservedPod[],
  sinceMs: UnixMs,
): Shortage | undefined => {
  for (const { pod, each, limit } of [...limited(pods, 'memory').values()].flat()) {
    const { name: container, lastTermination: end, restartCount } = each;
    if (!end?.isKilled || end.finishedAtMs < sinceMs - ONSET_LAG_MS || restartCount < 2) continue;
    // Events can be lost. A probe's kill takes the grace period, and its victim has usually been unready before.
    const wasReady = (pod.facts.notReadySinceMs ?? 0) >= end.finishedAtMs - 2_000;
    if (!wasReady && (end.ranMs ?? Infinity) >= (pod.graceMs ?? 30_000)) continue;
    return {
      resource: 'memory',
      container,
      limit,
      pod: pod.facts,
      runMs: end.ranMs ?? 0,
      isUnexplainedKill: true,
      observed: `container ${container} keeps being killed`,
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
  const areSteady = pods.every(
    ({ facts }) =>
      facts.ready &&
      facts.containers.every(({ startedAtMs }) => (startedAtMs ?? Infinity) < sinceMs),
  );
  const [fullest] = [...limited(areSteady ? pods : [], 'memory').values()]
    .flat()
    .map(({ pod: { facts: pod }, each: { name: container }, limit }) => ({
      pod,
      container,
      limit,
      room: limit / peakBytes(pod.uid, container),
    }))
    .filter(({ room }) => room < OUT_OF_REACH)
    .sort((a, b) => a.room - b.room);
  return fullest && { ...fullest, resource: 'memory', runMs: 0, observed: 'it drops connections' };
};

/**
 * If most replicas have enough, the fault is in the few that do not, and their limit is not too low.
 * @param isSuspicion less is enough: samples are short, and connections spread the load unevenly
 */
export const cpuShortage = (
  pods: readonly ObservedPod[],
  readings: readonly CpuReading[],
  { sinceMs, nowMs }: { readonly sinceMs: UnixMs; readonly nowMs: UnixMs },
  isSuspicion = false,
): Shortage | undefined => {
  const share = isSuspicion ? IN_BURSTS : AT_LIMIT;
  const byPod = Map.groupBy(readings, ({ podUid }) => podUid);
  for (const [container, all] of limited(pods, 'cpu')) {
    const short = all.flatMap(({ pod, each: { startedAtMs }, limit }) => {
      const fromMs = Math.max(sinceMs, nowMs - STALE_MS, (startedAtMs ?? Infinity) + START_MS);
      const reading = byPod
        .get(pod.facts.uid)
        ?.filter((each) => each.container === container && each.timeMs >= fromMs)
        .find(
          ({ cores = 0, throttled = 0 }) => throttled >= OFTEN_THROTTLED || cores >= share * limit,
        );
      return reading ? { pod: pod.facts, limit, reading } : [];
    });
    if (short[0] === undefined || 2 * short.length + Number(isSuspicion) <= all.length) continue;
    const { reading, pod, limit } = short[0];
    const how =
      reading.cores === undefined
        ? 'is throttled most of the time at'
        : `uses ${100 * share} % or more of`;
    const observed = `container ${container} ${how} its CPU limit of ${amountText('cpu', limit)}`;
    return { resource: 'cpu', container, limit, pod, runMs: 0, observed };
  }
  return undefined;
};

/** A reading is the mean of up to a minute, so the first one after the onset is partly of the time before. */
export const isCpuDue = (
  readings: readonly CpuReading[],
  sinceMs: UnixMs,
  nowMs: UnixMs,
): boolean =>
  nowMs - sinceMs < STALE_MS && readings.some(({ timeMs }) => timeMs < sinceMs + ONSET_LAG_MS);
