// SPDX-License-Identifier: Apache-2.0
/**
 * Chooses which pods and which parts of their logs to read. For each container, that is the tail of its current run,
 * the tail of a run that ended during the fault, and an earlier part if the tail shows too little of the time before
 * the fault.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { PodRef } from '../../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { crashingContainers } from '../availability/crashing-containers.ts';
import type { LogSample } from './log-sample.ts';
import { isRead, type Read, type Reader } from './reader.ts';

const MAX_CONTAINERS = 3;
const MINUTE_MS = 60_000;
/** If a tail starts less than `required` before the fault, a second read begins `lookBack` before the fault. */
const BASELINE_MS = { required: 2 * MINUTE_MS, lookBack: 5 * MINUTE_MS } as const;

/** A part of the log of one run of a container. */
export interface RunLog extends LogSample {
  readonly pod: PodRef;
  readonly container: string;
  readonly startedMs: UnixMs;
  /**
   * `Tail`: the end of the current run. `Early`: a part before a tail. `Crash` and `Killed`: the end of a run that
   * exited by itself, or was killed.
   */
  readonly part: 'Early' | 'Tail' | 'Crash' | 'Killed';
  /** The pod is Ready, and not just between two crashes. */
  readonly hasRecovered: boolean;
}

type Container = PodFacts['containers'][number];

export const podRefOf = ({ facts: { namespace, name, uid } }: ObservedPod): PodRef => ({
  namespace,
  name,
  uid,
});

/**
 * Picks up to `count` pods that have a log. Failing pods come first. One place is kept for the oldest pod, whose log
 * covers the time before the fault. The newest follow, since they show whether a restart helps.
 */
export const podsToRead = (all: readonly ObservedPod[], count: number): readonly ObservedPod[] => {
  const pods = all
    .filter(({ facts, trouble }) => facts.phase !== 'Succeeded' && trouble?.state !== 'NodeLost')
    .filter(({ facts }) =>
      facts.containers.some((each) => each.startedAtMs ?? each.lastTermination),
    )
    .sort(
      ({ facts: a }, { facts: b }) => b.createdAtMs - a.createdAtMs || a.name.localeCompare(b.name),
    );
  const failing = pods.filter(({ facts }) => !facts.ready).slice(0, count - 1);
  return [...new Set([...failing, ...pods.slice(-1), ...pods])].slice(0, count);
};

interface ContainerRun {
  readonly part: RunLog['part'];
  /** Whether its log must be requested as that of the previous container. */
  readonly previous: boolean;
  readonly startedMs: UnixMs;
  readonly endedMs: UnixMs;
}

/** Lists the runs of a container whose logs matter: the last one that ended, unless it is old, and the current one. */
const runsOf = (
  container: Container,
  pod: ObservedPod,
  sinceMs: UnixMs,
): readonly ContainerRun[] => {
  const { name, startedAtMs, lastTermination: end } = container;
  const runs: ContainerRun[] = [];
  const isRunning = startedAtMs !== null;
  const hasRunSinceBeforeFault = isRunning && end !== null && end.finishedAtMs < sinceMs;
  if (end !== null && !hasRunSinceBeforeFault)
    runs.push({
      part: end.isStopped || end.reason === 'OOMKilled' ? 'Killed' : 'Crash',
      // The kubelet serves an ended run as the previous one once the next has started, or is waiting to.
      previous: isRunning || pod.obstacle?.container === name,
      startedMs: end.finishedAtMs - (end.ranMs ?? 0),
      // The status has only whole seconds, so the last lines may be up to a second later.
      endedMs: end.finishedAtMs + 1_000,
    });
  if (isRunning)
    runs.push({ part: 'Tail', previous: false, startedMs: startedAtMs, endedMs: Infinity });
  return runs;
};

/**
 * Returns whether a container is no longer just between two crashes. After a run of up to a minute, the current run
 * must have lasted twice as long.
 */
const isPastCrashLoop = ({ startedAtMs, lastTermination }: Container, atMs: UnixMs): boolean => {
  const lastRunMs = lastTermination?.ranMs;
  if (lastRunMs === undefined || lastRunMs > MINUTE_MS) return true;
  return atMs - (startedAtMs ?? atMs) > 2 * lastRunMs;
};

/** Returns the time from which a sample has all that a run logged. */
const coveredFromMs = (sample: LogSample, startedMs: UnixMs): UnixMs => {
  // The kubelet serves only the newest log file. If the run is old enough to have filled one, the time before the first
  // line may have been rotated away, and is not known to be silent.
  const mayBeRotated = sample.firstMs - startedMs >= sample.rotationMs;
  const firstErrorTimes = sample.errors.flatMap(({ times }) => times[0] ?? []);
  // The sample covers nothing before the run began, unless it has errors from then.
  return Math.max(
    mayBeRotated ? sample.firstMs : sample.fromMs,
    Math.min(startedMs, ...firstErrorTimes),
  );
};

/** Dates all errors of a log without timestamps to its end. */
const atItsEnd = (log: RunLog): RunLog => ({
  ...log,
  fromMs: log.toMs,
  failures: [],
  errors: log.errors.map((each) => ({ ...each, times: each.times.map(() => log.toMs) })),
});

/** Reads the tail of each run of a container, and an earlier part where that is needed as a baseline. */
const containerLogs = (
  reader: Reader,
  pod: ObservedPod,
  container: Container,
  { sinceMs, hasBaseline }: { readonly sinceMs: UnixMs; readonly hasBaseline: boolean },
) =>
  runsOf(container, pod, sinceMs).flatMap((run): readonly Read<RunLog>[] => {
    const { part, previous, startedMs, endedMs } = run;
    const ref = podRefOf(pod);
    const place = { namespace: ref.namespace, pod: ref.name, container: container.name, previous };
    const tail = reader.logOf(ref, { ...place, hasEnded: part !== 'Tail' });
    if (!isRead(tail)) return [tail];
    const logOf = (sample: LogSample, untilMs: UnixMs): RunLog => ({
      ...sample,
      pod: ref,
      container: container.name,
      part: sample === tail ? part : 'Early',
      hasRecovered: pod.facts.ready && isPastCrashLoop(container, tail.toMs),
      // A cached sample that ends before this run began is of an earlier run, whose start is not known. The creation of
      // the pod stands in for it.
      startedMs: sample.toMs < startedMs ? pod.facts.createdAtMs : startedMs,
      fromMs: coveredFromMs(sample, startedMs),
      toMs: Math.min(sample.toMs, untilMs),
    });
    if (tail.isUndated) return [atItsEnd(logOf(tail, endedMs))];
    const coversBaseline = tail.fromMs <= sinceMs - BASELINE_MS.required;
    // A run that began during the fault has no earlier part.
    const startedDuringFault = startedMs >= sinceMs;
    if (coversBaseline || startedDuringFault) return [logOf(tail, endedMs)];
    // Rounded, so that the cached read is still used when the estimate of the onset moves.
    const fromMs = Math.floor((sinceMs - BASELINE_MS.lookBack) / MINUTE_MS) * MINUTE_MS;
    const early = reader.logOf(ref, { ...place, sinceMs: fromMs });
    // Hold the tail back until the earlier part has been read. Without a baseline, the usual errors would look new.
    if (early === 'Pending' && !hasBaseline) return [early];
    // The earlier part is cut where the tail begins, so that no record counts twice.
    return [...(isRead(early) ? [logOf(early, tail.fromMs - 1)] : []), logOf(tail, endedMs)];
  });

/**
 * Returns the logs of a pod's containers, or why none could be read.
 * @param sinceMs the earliest time at which the fault may have begun
 * @param baselines what is already known about the time before that
 */
export const logsOf = (
  reader: Reader,
  pod: ObservedPod,
  sinceMs: UnixMs,
  baselines: readonly RunLog[],
): Read<readonly RunLog[]> => {
  const { uid, ready, containers } = pod.facts;
  const hasBaseline = ({ name }: Container): boolean =>
    baselines.some((each) => each.pod.uid === uid && each.container === name);
  const crashingFirst = new Set([...(ready ? [] : crashingContainers(pod)), ...containers]);
  const reads = [...crashingFirst]
    .slice(0, MAX_CONTAINERS)
    .flatMap((each) =>
      containerLogs(reader, pod, each, { sinceMs, hasBaseline: hasBaseline(each) }),
    );
  const logs = reads.filter((each) => isRead(each));
  return logs.length > 0 ? logs : (reads.find((each) => typeof each === 'string') ?? 'Failed');
};
