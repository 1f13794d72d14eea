// SPDX-License-Identifier: Apache-2.0
/**
 * Shortly before an OOM kill, the shape and cause of growth no longer matter, only whether the current rate exhausts
 * memory before a replacement is Ready. That rate can differ from the long-term trend.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { type Pace, samplesSince } from './pace.ts';
import { leadMs } from './urgency.ts';

/** Growth that has lasted this multiple of `neededMs` is assumed to continue during the replacement. */
const STRETCH = 1.5;
const MIN_POINTS = 8;
const MIN_T_STATISTIC = 5;
/** Both halves of a stretch must rise at this fraction of its slope, or it was a jump. */
export const EVEN = 0.3;
/** No program should run above this fraction of its limit. Above it any growth counts, below it only a proven leak. */
const NEAR_LIMIT = 0.96;

export interface LastChanceContext {
  readonly nowMs: UnixMs;
  /** The time that a replacement needs, with a margin. */
  readonly neededMs: number;
  /** How near the OOM kill must be; see `leadMs`. */
  readonly withinMs: number;
  /** The growth is known to be a leak. */
  readonly isProven: boolean;
  /** The level that memory reached several times before (`usualHigh`). Computed only when needed. */
  readonly highBytes: () => number;
}

/** The newest samples that span `coveredMs`; `null` if the run has too few. */
const newestStretch = (
  buckets: GaugeView['buckets'],
  bornMs: UnixMs,
  coveredMs: number,
): { readonly x: Float64Array; readonly y: Float64Array } | null => {
  const { x, y } = samplesSince(buckets, bornMs);
  const latestMs = at(x, x.length - 1) - coveredMs;
  const from = Math.min(
    x.length - MIN_POINTS,
    x.findLastIndex((timeMs) => timeMs <= latestMs),
  );
  return from < 0 ? null : { x: x.subarray(from), y: y.subarray(from) };
};

/** Finds the rate at which a container soon reaches its limit; `null` if it does not, or the fit is uncertain. */
export const lastChance = (
  { buckets, newestValue }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs, withinMs, isProven, highBytes }: LastChanceContext,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null) return null;
  if (!(isProven || newestValue > NEAR_LIMIT * memoryLimitBytes)) return null;
  const stretch = newestStretch(buckets, startedAtMs, STRETCH * neededMs);
  if (stretch === null) return null;
  const { x, y } = stretch;
  const { slope, slopeError, intercept } = fitLine(x, y);
  if (!(slope > MIN_T_STATISTIC * slopeError)) return null;
  const floorBytes = intercept + slope * nowMs;
  // The kill happens at a peak, not at the baseline.
  const peakBytes = Math.max(...y.map((bytes, i) => bytes - intercept - slope * at(x, i)));
  const leftMs = Math.max(0, memoryLimitBytes - floorBytes - peakBytes) / slope;
  if (!(leftMs < withinMs)) return null;
  const half = x.length >> 1;
  const slower = Math.min(fitLine(x, y, 0, half).slope, fitLine(x, y, half).slope);
  if (!(slower > EVEN * slope) || floorBytes < highBytes()) return null;
  return { bytesPerMs: slope, fromMs: at(x, 0), floorBytes, points: x.length, leftMs };
};

/** From the fewest samples that show a line to as many as a confirmed verdict needs, over several minutes. */
const RUN = { leastPoints: 5, maxPoints: 11, leastMs: 230_000 } as const;
/** How long a program is assumed to be loading. */
const LOADING_MS = 20_000;
/** The slope must be `STRAIGHT` times its standard error, and the newest samples must keep `KEPT` of it. */
const STRAIGHT = 15;
const KEPT = 0.9;

/**
 * Finds the rate of a run that would be killed before it has enough samples for a verdict, such as eight minutes at one
 * sample a minute. It must be one straight line without slowing; `null` if it is not, or there is time.
 */
export const straightRun = (
  { buckets, samples }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs }: Pick<LastChanceContext, 'nowMs' | 'neededMs'>,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null || samples > RUN.maxPoints) return null;
  const { x, y } = samplesSince(buckets, startedAtMs + LOADING_MS);
  const [points, fromMs] = [x.length, at(x, 0)];
  const seenMs = at(x, points - 1) - fromMs;
  // The first samples of a long-running container may be one tooth of a sawtooth.
  if (points < RUN.leastPoints || seenMs < Math.max(RUN.leastMs, fromMs - startedAtMs)) return null;
  const { slope, slopeError, intercept } = fitLine(x, y);
  if (!(slope > STRAIGHT * slopeError && fitLine(x, y, points - 3).slope > KEPT * slope))
    return null;
  const floorBytes = intercept + slope * nowMs;
  const leftMs = Math.max(0, memoryLimitBytes - floorBytes) / slope;
  if (!(leftMs < leadMs(neededMs, nowMs - startedAtMs))) return null;
  return { bytesPerMs: slope, fromMs, floorBytes, points, leftMs };
};
