// SPDX-License-Identifier: Apache-2.0
/** Tracks container crashes. The API server provides only a count and the time of the last one. */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { RecordedFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import type { SampleSummary } from '../triggers/symptom.ts';

/** Crashes further apart are not consecutive: the kubelet backs off for up to five minutes, and resets after ten. */
const WINDOW_MS = 900_000;
/** A container has recovered when it has run twice as long as before its crash, within these bounds. */
const CALM_MS = { least: 20_000, most: 600_000 } as const;
/** The kubelet backs off this long only after several consecutive crashes. */
const BACK_OFF_MS = 40_000;
/** A run of this length was a healthy period, if it is also `HEALTHY_RATIO` times as long as the runs of a fault. */
export const HEALTHY_MS = 120_000;
const HEALTHY_RATIO = 4;
export const MAX_CRASHES = 10;
/** How many make a crash loop by default. */
export const CRASHES = 3;

export interface Crashed {
  readonly facts: ContainerFacts;
  /** Consecutive crashes, oldest first. */
  readonly timesMs: readonly UnixMs[];
  /** The first of them that no healthy period has followed. */
  readonly sinceMs: UnixMs;
  /** How long the container must run to count as recovered. */
  readonly calmMs: number;
}

/** A container awaiting its restart has terminated once more than it was restarted. */
const terminationsOf = ({ restartCount, startedAtMs, lastTermination }: ContainerFacts): number =>
  restartCount + Number(startedAtMs === null && lastTermination !== null);

export const hasRun = ({ startedAtMs }: ContainerFacts, forMs: number, nowMs: UnixMs): boolean =>
  startedAtMs !== null && nowMs - startedAtMs >= forMs;

/** After an operator restart the run times between crashes are unknown, so the recorded `calmMs` applies. */
export const hasOutlived = (
  { measures: { calmMs = CALM_MS.most } }: RecordedFault,
  containers: readonly ContainerFacts[],
  nowMs: UnixMs,
): boolean => containers.every((facts) => hasRun(facts, Math.min(CALM_MS.most, calmMs), nowMs));

/** The observation window of a finding from API server facts: one sample per evaluation. */
export const evaluationsSince = (sinceMs: UnixMs, nowMs: UnixMs): SampleSummary => {
  const fromMs = Math.min(nowMs, Math.max(sinceMs, nowMs - WINDOW_MS));
  return { fromMs, toMs: nowMs, samples: 1 + (nowMs - fromMs) / SLICE_MS, intervalMs: SLICE_MS };
};

export const crashText = ({ facts, timesMs }: Pick<Crashed, 'facts' | 'timesMs'>): string =>
  `container ${facts.ref.container} of ${facts.ref.pod.name} has terminated ${Math.max(timesMs.length, terminationsOf(facts))} times, last with ${facts.lastTermination?.reason || 'no reason given'}`;

interface TrackedCrashes extends Crashed {
  readonly terminations: number;
  /** The last run that one of the crashes has ended, and the longest. */
  readonly runMs: { readonly last: number; readonly longest: number };
}

/** Terminations from before the first observation count as recent only if they must have been. */
const recentAtFirstSight = (facts: ContainerFacts, endedMs: UnixMs, nowMs: UnixMs): number => {
  // A node reports `Unknown` after it was down.
  const isBackedOff =
    (facts.startedAtMs ?? nowMs) - endedMs >= BACK_OFF_MS &&
    facts.lastTermination?.reason !== 'Unknown';
  return isBackedOff || nowMs - facts.podCreatedAtMs <= WINDOW_MS ? terminationsOf(facts) : 1;
};

const calmAfter = (ranMs: number): number =>
  Math.min(CALM_MS.most, Math.max(CALM_MS.least, 2 * ranMs));

/** Counts the consecutive crashes of a container that is seen only once; 0: it has recovered. @param ranMs its last run */
export const crashesAtOneSight = (facts: ContainerFacts, ranMs: number, nowMs: UnixMs): number => {
  const { lastTermination: end, podReady, podLeaving } = facts;
  if (end === null || podLeaving || end.reason === 'Unknown') return 0;
  if (hasRun(facts, podReady ? calmAfter(ranMs) : CALM_MS.most, nowMs)) return 0;
  if (ranMs > WINDOW_MS) return 1;
  if (ranMs < BACK_OFF_MS) return terminationsOf(facts);
  // A short run that ended recently began with a recent restart.
  return podReady && ranMs < CALM_MS.most
    ? recentAtFirstSight(facts, end.finishedAtMs, nowMs)
    : terminationsOf(facts);
};

/** A container that crashes every few minutes is never healthy, so a run is compared with another. */
const wasHealthy = (runMs: number, otherRunMs: number): boolean =>
  runMs >= Math.max(HEALTHY_MS, HEALTHY_RATIO * otherRunMs);

/**
 * Returns whether the crash that ends a run continues the earlier ones. Quick exits, as while a database starts or a
 * migration runs, have another cause than the end of the long run that follows them.
 */
const continues = (before: TrackedCrashes, endedMs: UnixMs, runMs: number): boolean => {
  const followsQuickExits =
    runMs >= CALM_MS.most && before.calmMs === CALM_MS.least && before.timesMs.length > 1;
  if (followsQuickExits || wasHealthy(runMs, before.runMs.longest)) return false;
  return endedMs - (before.timesMs.at(-1) ?? 0) <= WINDOW_MS;
};

/** Crashes on both sides of a healthy period may add up to a loop, but the present fault began after that period. */
const onsetAfter = (before: TrackedCrashes, endedMs: UnixMs, runMs: number): UnixMs => {
  if (wasHealthy(runMs, before.runMs.last)) return endedMs;
  return wasHealthy(before.runMs.last, runMs) ? (before.timesMs.at(-1) ?? endedMs) : before.sinceMs;
};

const followed = (
  facts: ContainerFacts,
  before: TrackedCrashes | undefined,
  nowMs: UnixMs,
): TrackedCrashes => {
  const terminations = Math.max(terminationsOf(facts), before?.terminations ?? 0);
  if (before?.terminations === terminations) return { ...before, facts };
  const endedMs = Math.min(
    nowMs,
    facts.lastTermination?.finishedAtMs ?? facts.startedAtMs ?? nowMs,
  );
  const added =
    before === undefined
      ? recentAtFirstSight(facts, endedMs, nowMs)
      : terminations - before.terminations;
  const ranMs = endedMs - (before?.facts.startedAtMs ?? endedMs);
  // The run before the first crash was not followed. It was no longer than the life of its pod.
  const last = before ? ranMs : (facts.lastTermination?.ranMs ?? endedMs - facts.podCreatedAtMs);
  const earlier = before && continues(before, endedMs, last) ? before : undefined;
  const timesMs = [
    ...(earlier?.timesMs ?? []),
    ...Array.from({ length: Math.min(added, MAX_CRASHES) }, () => endedMs),
  ].slice(-MAX_CRASHES);
  const sinceMs = earlier ? onsetAfter(earlier, endedMs, last) : endedMs;
  const runMs = { last, longest: Math.max(last, earlier?.runMs.longest ?? 0) };
  return { facts, terminations, timesMs, sinceMs, runMs, calmMs: calmAfter(ranMs) };
};

export class Crashes {
  #known = new Map<string, TrackedCrashes>();

  /** Returns the containers that have crashed and not recovered, most crashes first. */
  follow(containers: readonly ContainerFacts[], nowMs: UnixMs): readonly Crashed[] {
    const known = new Map<string, TrackedCrashes>();
    for (const facts of containers) {
      if (terminationsOf(facts) === 0 || facts.podLeaving === true) continue;
      const key = containerKey(facts.ref.pod.uid, facts.ref.container);
      known.set(key, followed(facts, this.#known.get(key), nowMs));
    }
    this.#known = known;
    return [...known.values()]
      .filter(({ facts, calmMs }) => !hasRun(facts, facts.podReady ? calmMs : CALM_MS.most, nowMs))
      .sort((a, b) => b.timesMs.length - a.timesMs.length);
  }
}
