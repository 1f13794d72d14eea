// SPDX-License-Identifier: Apache-2.0
/** Crashes of containers, from what the API server says: a count, and the time of the last one only. */
import type { UnixMs } from '../../base/domain/clock.ts';
import { type ContainerFacts, containerKey } from '../../base/domain/entity.ts';
import type { RecordedFault } from '../../base/domain/open-fault.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { Seen } from '../triggers/symptom.ts';

/** Crashes further apart are not in a row: the kubelet waits up to five minutes, and forgives after ten. */
const WINDOW_MS = 900_000;
/** A container has recovered when it has run twice as long as before its crash, within these bounds. */
const CALM_MS = { least: 20_000, most: 600_000 } as const;
/** The kubelet waits so long only after several crashes in a row. */
const BACK_OFF_MS = 40_000;
/** More crashes of a container are not remembered. */
export const MOST_CRASHES = 10;

/** The crashes of one container. */
export interface Crashed {
  readonly facts: ContainerFacts;
  /** Those in a row, oldest first. */
  readonly timesMs: readonly UnixMs[];
  /** So long it must run to count as recovered. */
  readonly calmMs: number;
}

/** A container that waits for its restart has ended once more than it was restarted. */
const endsOf = ({ restartCount, startedAtMs, lastTermination }: ContainerFacts): number =>
  restartCount + Number(startedAtMs === null && lastTermination !== null);

/** Tells whether a container has been running for a time. */
export const hasRun = ({ startedAtMs }: ContainerFacts, forMs: number, nowMs: UnixMs): boolean =>
  startedAtMs !== null && nowMs - startedAtMs >= forMs;

/** A new process has not seen how long a container ran between its crashes, so the recorded time counts. */
export const hasOutlived = (
  { measures: { calmMs = CALM_MS.most } }: RecordedFault,
  containers: readonly ContainerFacts[],
  nowMs: UnixMs,
): boolean => containers.every((facts) => hasRun(facts, Math.min(CALM_MS.most, calmMs), nowMs));

/** What a finding from facts of the API server rests on: one look at each analysis. */
export const looksSince = (sinceMs: UnixMs, nowMs: UnixMs): Seen => {
  const fromMs = Math.min(nowMs, Math.max(sinceMs, nowMs - WINDOW_MS));
  return { fromMs, toMs: nowMs, samples: 1 + (nowMs - fromMs) / SLICE_MS, intervalMs: SLICE_MS };
};

/** Says what a container did. */
export const crashText = ({ facts, timesMs }: Crashed): string =>
  `container ${facts.ref.container} of ${facts.ref.pod.name} has terminated ${Math.max(timesMs.length, endsOf(facts))} times, last with ${facts.lastTermination?.reason || 'no reason given'}`;

interface Known extends Crashed {
  readonly ends: number;
}

/** Ends that were not seen count as recent only where they must be. */
const recentAtFirstSight = (facts: ContainerFacts, endedMs: UnixMs, nowMs: UnixMs): number => {
  // `Unknown` is what a node says after it was down.
  const isBackedOff =
    (facts.startedAtMs ?? nowMs) - endedMs >= BACK_OFF_MS &&
    facts.lastTermination?.reason !== 'Unknown';
  return isBackedOff || nowMs - facts.podCreatedAtMs <= WINDOW_MS ? endsOf(facts) : 1;
};

const followed = (facts: ContainerFacts, before: Known | undefined, nowMs: UnixMs): Known => {
  const ends = Math.max(endsOf(facts), before?.ends ?? 0);
  if (before?.ends === ends) return { ...before, facts };
  const endedMs = Math.min(
    nowMs,
    facts.lastTermination?.finishedAtMs ?? facts.startedAtMs ?? nowMs,
  );
  const added =
    before === undefined ? recentAtFirstSight(facts, endedMs, nowMs) : ends - before.ends;
  const isInRow = endedMs - (before?.timesMs.at(-1) ?? 0) <= WINDOW_MS;
  const timesMs = [
    ...(isInRow ? (before?.timesMs ?? []) : []),
    ...Array.from({ length: Math.min(added, MOST_CRASHES) }, () => endedMs),
  ].slice(-MOST_CRASHES);
  const ranMs = endedMs - (before?.facts.startedAtMs ?? endedMs);
  const calmMs = Math.min(CALM_MS.most, Math.max(CALM_MS.least, 2 * ranMs));
  return { facts, ends, timesMs, calmMs };
};

/** Follows the containers of one workload. */
export class Crashes {
  #known = new Map<string, Known>();

  /** Gives the containers that have crashed and not recovered, the one with the most crashes first. */
  follow(containers: readonly ContainerFacts[], nowMs: UnixMs): readonly Crashed[] {
    const known = new Map<string, Known>();
    for (const facts of containers) {
      if (endsOf(facts) === 0 || facts.podLeaving === true) continue;
      const key = containerKey(facts.ref.pod.uid, facts.ref.container);
      known.set(key, followed(facts, this.#known.get(key), nowMs));
    }
    this.#known = known;
    return [...known.values()]
      .filter(({ facts, calmMs }) => !hasRun(facts, facts.podReady ? calmMs : CALM_MS.most, nowMs))
      .sort((a, b) => b.timesMs.length - a.timesMs.length);
  }
}
