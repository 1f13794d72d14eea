// SPDX-License-Identifier: Apache-2.0
/**
 * Shortly before the end it does not matter any more what growth is like, or what it follows: a container that goes on
 * at its present pace is out of memory before its replacement is there. The pace of a long trend is another one.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { figuresSince, type Pace } from './pace.ts';
import { leadMs } from './urgency.ts';

/** What has risen for so many times what a replacement needs goes on while it is made. */
const STRETCH = 1.5;
const LEAST_POINTS = 8;
/** The slope must be so many times its error. */
const SURE = 5;
/** Either half of a stretch rises at this share of its slope, or there was a jump and no growth. */
export const EVEN = 0.3;
/** Share of the limit above which no program is meant to live: there any growth counts, below only a proven leak. */
const JUST_BELOW = 0.96;

/** What decides whether it is the last chance. */
export interface Occasion {
  readonly nowMs: UnixMs;
  /** What a replacement needs, with some to spare. */
  readonly neededMs: number;
  /** How near the end must be, see `leadMs`. */
  readonly withinMs: number;
  /** The growth is known to be a leak. */
  readonly isProven: boolean;
  /** Tells how high memory has been several times before, see `usualHigh`; asked last. */
  readonly highBytes: () => number;
}

/** The newest figures, so many that they cover a time; `null`: this life has not told as many. */
const newestStretch = (
  buckets: GaugeView['buckets'],
  bornMs: UnixMs,
  coveredMs: number,
): { readonly x: Float64Array; readonly y: Float64Array } | null => {
  const { x, y } = figuresSince(buckets, bornMs);
  const latestMs = at(x, x.length - 1) - coveredMs;
  const from = Math.min(
    x.length - LEAST_POINTS,
    x.findLastIndex((timeMs) => timeMs <= latestMs),
  );
  return from < 0 ? null : { x: x.subarray(from), y: y.subarray(from) };
};

/** Finds the pace at which a container reaches its limit before long; `null`: it does not, or that is not sure. */
export const lastChance = (
  { buckets, newestValue }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs, withinMs, isProven, highBytes }: Occasion,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null) return null;
  if (!(isProven || newestValue > JUST_BELOW * memoryLimitBytes)) return null;
  const stretch = newestStretch(buckets, startedAtMs, STRETCH * neededMs);
  if (stretch === null) return null;
  const { x, y } = stretch;
  const { slope, slopeError, intercept } = fitLine(x, y);
  if (!(slope > SURE * slopeError)) return null;
  const floorBytes = intercept + slope * nowMs;
  // It is a peak that ends it.
  const peakBytes = Math.max(...y.map((bytes, i) => bytes - intercept - slope * at(x, i)));
  const leftMs = Math.max(0, memoryLimitBytes - floorBytes - peakBytes) / slope;
  if (!(leftMs < withinMs)) return null;
  const half = x.length >> 1;
  const slower = Math.min(fitLine(x, y, 0, half).slope, fitLine(x, y, half).slope);
  if (!(slower > EVEN * slope) || floorBytes < highBytes()) return null;
  return { bytesPerMs: slope, fromMs: at(x, 0), floorBytes, points: x.length, leftMs };
};

/** A run: from the fewest figures that show a line to as many as a confirmed verdict takes, over minutes. */
const RUN = { leastPoints: 5, mostPoints: 11, leastMs: 230_000 } as const;
/** A program is still being loaded for so long. */
const LOADING_MS = 20_000;
/** The slope of a run is so many times its error, and its newest figures keep this share of it. */
const STRAIGHT = 15;
const KEPT = 0.9;

/**
 * Finds the pace of a life that ends before it has told enough for a verdict, as one of eight minutes does with a
 * figure a minute. All of it must be one straight line, with no sign of slowing; `null`: it is not, or there is time.
 */
export const straightRun = (
  { buckets, samples }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs }: Pick<Occasion, 'nowMs' | 'neededMs'>,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null || samples > RUN.mostPoints) return null;
  const { x, y } = figuresSince(buckets, startedAtMs + LOADING_MS);
  const [points, fromMs] = [x.length, at(x, 0)];
  const seenMs = at(x, points - 1) - fromMs;
  // The first figures of an old life may be one tooth of a saw.
  if (points < RUN.leastPoints || seenMs < Math.max(RUN.leastMs, fromMs - startedAtMs)) return null;
  const { slope, slopeError, intercept } = fitLine(x, y);
  if (!(slope > STRAIGHT * slopeError && fitLine(x, y, points - 3).slope > KEPT * slope))
    return null;
  const floorBytes = intercept + slope * nowMs;
  const leftMs = Math.max(0, memoryLimitBytes - floorBytes) / slope;
  if (!(leftMs < leadMs(neededMs, nowMs - startedAtMs))) return null;
  return { bytesPerMs: slope, fromMs, floorBytes, points, leftMs };
};
