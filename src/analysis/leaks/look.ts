// SPDX-License-Identifier: Apache-2.0
/** What looks at one container at several resolutions say together, and what each still says a while later. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import type { MemorySource } from '../windows/memory-source.ts';

/** Share of the limit by which memory may be lower than a look has found, or it counts no more. */
const FALLEN_SHARE = 0.03;

/** One container at one moment, by all resolutions. */
export interface Subject {
  readonly fine: ContainerView;
  /** In windows of rising length. */
  readonly coarse: readonly ContainerView[];
  readonly source: MemorySource | null;
  readonly nowMs: UnixMs;
  readonly neededMs: number;
}

/** Evidence, and when it was found. */
export interface Look {
  readonly atMs: UnixMs;
  readonly evidence: Evidence;
}

/** Reads a figure of evidence; NaN when it has none. */
export const figure = ({ measures }: Evidence, name: string): number =>
  measures[name] ?? Number.NaN;

/** True when there is no verdict. */
export const isUnknown = (look: Look | null): boolean =>
  look === null || look.evidence.classification === 'unknown';

/** Returns how long it takes until a look is to be acted on, as of now; not positive: at once. */
export const untilActMs = ({ evidence, atMs }: Look, nowMs: UnixMs): number =>
  figure(evidence, 'lower80TimeToOomMs') - (nowMs - atMs) - figure(evidence, 'horizonMs');

/** Longest pause between two looks: so many buckets, or this long where nothing fires. */
const LONG_PAUSE = 8;
const QUIET_PAUSE_MS = 1_800_000;
/** A pause may be this share of the time seen and of the time left, and use up as much of the memory left. */
const PAUSE_SHARE = 0.25;

/** Returns after how many buckets a look is to be repeated, when memory is at `bytes` by now. */
export const pauseBuckets = (look: Look, resolutionMs: number, bytes: number): number => {
  const { evidence, atMs } = look;
  if (figure(evidence, 'lower80TimeToOomMs') < 12 * resolutionMs) return 1;
  const isSettled = evidence.firing || figure(evidence, 'confirmations') === 0;
  const hasRoom =
    figure(evidence, 'limitBytes') - bytes > (1 - PAUSE_SHARE) * figure(evidence, 'headroomBytes');
  if (isUnknown(look) || !isSettled || !hasRoom) return 2;
  const safeMs = PAUSE_SHARE * Math.min(untilActMs(look, atMs), figure(evidence, 'ageMs'));
  const longest = Math.max(LONG_PAUSE, evidence.firing ? 0 : QUIET_PAUSE_MS / resolutionMs);
  return safeMs > 2 * resolutionMs ? Math.min(longest, safeMs / resolutionMs) : 2;
};

/** Chooses what to say of a container: what must be acted on first, else what the longest view says. */
export const choose = (looks: readonly Look[], nowMs: UnixMs): Look | undefined => {
  let soonest: Look | undefined;
  let longest: Look | undefined;
  for (const look of looks) {
    if (!isUnknown(look)) longest = look;
    if (!look.evidence.firing) continue;
    if (soonest === undefined || untilActMs(look, nowMs) < untilActMs(soonest, nowMs)) {
      soonest = look;
    }
  }
  return soonest ?? longest ?? looks[0];
};

/**
 * Takes back that a look fires when memory is lower than the floor that it has found: it has fallen since, or the load
 * has, at which it would be as high.
 */
export const unlessFallen = (look: Look, { newestValue, newestSampleMs }: GaugeView): Look => {
  const { evidence, atMs } = look;
  if (!evidence.firing) return look;
  const [floor, limit] = [figure(evidence, 'floorBytes'), figure(evidence, 'limitBytes')];
  // What peaks above its floor also dips below it after each collection, by less: the floor is a low quantile.
  const peak = limit - floor - figure(evidence, 'headroomBytes');
  // The floor was extrapolated to the time of the analysis, and a sample from Prometheus can be over a minute older.
  const sinceBytes =
    (Math.max(0, atMs - newestSampleMs) / 1_000) * (figure(evidence, 'slopeBytesPerSecond') || 0);
  if (newestValue + sinceBytes >= floor - Math.max(FALLEN_SHARE * limit, peak / 2)) return look;
  return { ...look, evidence: { ...evidence, firing: false } };
};

/**
 * Lets the time of a look that fires run only as far as memory has gone along: a cache that is full comes no nearer to
 * the limit, whatever the line through its past says. Stairs stand still between their steps.
 */
export const keptInStep = (look: Look, { newestValue, newestSampleMs }: GaugeView): Look => {
  const { evidence, atMs } = look;
  if (!evidence.firing || evidence.classification === 'staircase') return look;
  const risenBytes = newestValue - figure(evidence, 'floorBytes');
  const atFloorMs = newestSampleMs - (1_000 * risenBytes) / figure(evidence, 'slopeBytesPerSecond');
  return atFloorMs > atMs ? { evidence, atMs: atFloorMs } : look;
};

/** Says what a look says by now: time has passed. */
export const asOfNow = (
  { evidence, atMs }: Look,
  { newestSampleMs }: GaugeView,
  nowMs: UnixMs,
): Evidence => {
  if (nowMs === atMs || evidence.classification === 'unknown') return evidence;
  const measures = { ...evidence.measures };
  for (const name of Object.keys(measures)) {
    if (!name.endsWith('TimeToOomMs')) continue;
    measures[name] = Math.max(0, figure(evidence, name) - (nowMs - atMs));
  }
  return { ...evidence, newestSampleMs, measures };
};
