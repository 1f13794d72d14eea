// SPDX-License-Identifier: Apache-2.0
/**
 * Where garbage is collected about as often as memory is sampled, the samples drift slowly along the sawtooth and then
 * jump by its whole height. The trend analysis takes that for steps and plateaus, and the peaks stay unseen for
 * minutes. But the jumps show how far above the samples the peaks can be.
 */
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { median, quantile } from '../../theory/series/quantile.ts';
import {
  EVEN,
  MIN_T_STATISTIC,
  type Pace,
  type RecentMemory,
  type Samples,
  samplesSince,
} from './pace.ts';

/** As shares of the limit: memory is this high, and has risen this much, half of it above all earlier peaks. */
const [HIGH, RISE] = [0.75, 0.3];
/** The height of a tooth, as a share of the limit. A smaller jump is noise, and a larger one a real change. */
const TOOTH = { least: 0.06, most: 0.15 } as const;
const MIN_POINTS = 6;
/** How long a program is assumed to be loading, and how long it may be warming up. */
const [LOADING_MS, WARM_UP_MS] = [45_000, 1_200_000];

/** The growth from each sample to the next, in bytes per ms. */
const ratesOf = ({ x, y }: Samples): Float64Array =>
  y.subarray(1).map((bytes, i) => (bytes - at(y, i)) / (at(x, i + 1) - at(x, i)));

/** A jump differs from the steps on both sides of it, and a bend does not. Returns 0 for too few samples. */
export const largestJumpBytes = ({ x, y }: Samples): number => {
  const rates = ratesOf({ x, y });
  const jumps = rates.subarray(1, -1).map((rate, i) => {
    const usual = median(rates.subarray(i, i + 3));
    return Math.abs(rate - usual) * (at(x, i + 2) - at(x, i + 1));
  });
  return Math.max(0, ...jumps);
};

/** Returns the height of the sawtooth, or 0. */
const toothOf = (samples: Samples, limitBytes: number): number => {
  const bytes = largestJumpBytes(samples);
  return bytes > TOOTH.least * limitBytes && bytes < TOOTH.most * limitBytes ? bytes : 0;
};

export const hiddenPeaks = (memory: RecentMemory): Pace | null => {
  const { startedAtMs, limitBytes, nowMs, hasLeaked, usualHighBytes } = memory;
  const { buckets, newestValue } = memory.gauge;
  if (newestValue < HIGH * limitBytes) return null;
  if (!hasLeaked && nowMs - startedAtMs < WARM_UP_MS) return null;
  const all = samplesSince(buckets, startedAtMs + LOADING_MS);
  const from = Math.min(
    all.y.findLastIndex((bytes) => bytes <= newestValue - RISE * limitBytes),
    all.y.length - MIN_POINTS,
  );
  if (from < 0) return null;
  const earlierBytes = Math.max(usualHighBytes(), ...all.y.subarray(0, from));
  if (newestValue < earlierBytes + (RISE / 2) * limitBytes) return null;
  const [x, y] = [all.x.subarray(from), all.y.subarray(from)];
  const { slope, slopeError, intercept } = fitLine(x, y);
  const rates = ratesOf({ x, y });
  // Memory must keep rising between the jumps, which rules out a cache that fills in bursts or is full.
  const slowRate = Math.min(quantile(rates, 0.25), median(rates.subarray(-3)));
  if (!(slope > MIN_T_STATISTIC * slopeError && slowRate > EVEN * slope)) return null;
  const toothBytes = toothOf(all, limitBytes);
  if (toothBytes === 0) return null;
  const lowestBytes = Math.min(...y.map((bytes, i) => bytes - intercept - slope * at(x, i)));
  const floorBytes = intercept + slope * nowMs + lowestBytes;
  // A jump downwards flattens the line.
  const bytesPerMs = Math.max(slope, median(rates));
  const leftMs = Math.max(0, limitBytes - floorBytes - toothBytes) / bytesPerMs;
  return { bytesPerMs, fromMs: at(x, 0), floorBytes, points: x.length, leftMs };
};
