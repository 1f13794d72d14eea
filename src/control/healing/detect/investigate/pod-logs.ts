// SPDX-License-Identifier: Apache-2.0
/** Chooses which pods and which parts of their logs to read. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { PodRef } from '../../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { crashingContainers } from '../availability/crashing-containers.ts';
import type { LogSample } from './log-sample.ts';
import { isRead, type Read, type Reader } from './reader.ts';

const MAX_CONTAINERS = 3;
const MINUTE_MS = 60_000;
/** A tail that covers less of the time before needs a second read, which goes further back. */
const BASELINE_MS = { least: 2 * MINUTE_MS, read: 5 * MINUTE_MS } as const;

/** A part of the log of one run of a container. */
export interface RunLog extends LogSample {
  readonly pod: PodRef;
  readonly container: string;
  readonly startedMs: UnixMs;
  /** `Early`: from before the tail. `Crash`: the program has exited by itself. `Killed`: it did not. */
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

/** Failing pods come first. The oldest has the time before, and the newest shows whether a restart helps. */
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

const runsOf = (container: Container, pod: ObservedPod, sinceMs: UnixMs) => {
  const { name, startedAtMs, lastTermination: end } = container;
  const running =
    startedAtMs === null
      ? []
      : [{ part: 'Tail' as const, previous: false, startedMs: startedAtMs, endedMs: Infinity }];
  if (end === null || (startedAtMs !== null && end.finishedAtMs < sinceMs)) return running;
  const ended = {
    part: end.isStopped || end.reason === 'OOMKilled' ? 'Killed' : 'Crash',
    previous: startedAtMs !== null || pod.obstacle?.container === name,
    startedMs: end.finishedAtMs - (end.ranMs ?? 0),
    // The status has whole seconds.
    endedMs: end.finishedAtMs + 1_000,
  } as const;
  return [ended, ...running];
};

const hasOutlasted = ({ startedAtMs, lastTermination: end }: Container, atMs: UnixMs): boolean =>
  (end?.ranMs ?? Infinity) > MINUTE_MS || atMs - (startedAtMs ?? atMs) > 2 * (end?.ranMs ?? 0);

const atItsEnd = (log: RunLog): RunLog => ({
  ...log,
  fromMs: log.toMs,
  failures: [],
  errors: log.errors.map((each) => ({ ...each, times: each.times.map(() => log.toMs) })),
});

const containerLogs = (
  reader: Reader,
  pod: ObservedPod,
  container: Container,
  { sinceMs, hasBaseline }: { readonly sinceMs: UnixMs; readonly hasBaseline: boolean },
) =>
  runsOf(container, pod, sinceMs).flatMap((run): readonly Read<RunLog>[] => {
    const [{ part, previous, startedMs, endedMs }, ref] = [run, podRefOf(pod)];
    const place = { namespace: ref.namespace, pod: ref.name, container: container.name, previous };
    const tail = reader.logOf(ref, { ...place, hasEnded: part !== 'Tail' });
    if (!isRead(tail)) return [tail];
    const logOf = (sample: LogSample, untilMs: UnixMs): RunLog => ({
      ...sample,
      pod: ref,
      container: container.name,
      part: sample === tail ? part : 'Early',
      hasRecovered: pod.facts.ready && hasOutlasted(container, tail.toMs),
      // Until it is read again, the sample may be of an earlier run.
      startedMs: sample.toMs < startedMs ? pod.facts.createdAtMs : startedMs,
      fromMs: Math.max(
        // The kubelet serves only the newest file, so the silence before a busy log may be a rotation.
        sample.firstMs - startedMs >= sample.rotationMs ? sample.firstMs : sample.fromMs,
        Math.min(startedMs, ...sample.errors.flatMap(({ times }) => times[0] ?? [])),
      ),
      toMs: Math.min(sample.toMs, untilMs),
    });
    if (tail.isUndated) return [atItsEnd(logOf(tail, endedMs))];
    if (tail.fromMs <= sinceMs - BASELINE_MS.least || startedMs >= sinceMs)
      return [logOf(tail, endedMs)];
    // Rounded, because the estimate of the onset moves.
    const fromMs = Math.floor((sinceMs - BASELINE_MS.read) / MINUTE_MS) * MINUTE_MS;
    const early = reader.logOf(ref, { ...place, sinceMs: fromMs });
    // Without the time before, the usual errors would be reported for a moment.
    if (early === 'Pending' && !hasBaseline) return [early];
    return [...(isRead(early) ? [logOf(early, tail.fromMs - 1)] : []), logOf(tail, endedMs)];
  });

/**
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
  const reads = [...new Set([...(ready ? [] : crashingContainers(pod)), ...containers])]
    .slice(0, MAX_CONTAINERS)
    .flatMap((each) =>
      containerLogs(reader, pod, each, { sinceMs, hasBaseline: hasBaseline(each) }),
    );
  const logs = reads.filter((each) => isRead(each));
  return logs.length > 0 ? logs : (reads.find((each) => typeof each === 'string') ?? 'Failed');
};
