// SPDX-License-Identifier: Apache-2.0
/**
 * An OOM kill happens at a peak. If garbage is collected about as often as memory is sampled, the samples give no clean
 * baseline and show only some peaks. So near the limit it suffices that both highs and lows keep rising.
 */
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { NEW_HIGH_SHARE } from './earlier-highs.ts';
import { EVEN, type Pace, type RecentMemory, samplesSince } from './pace.ts';
import { SPARE_SHARE } from './urgency.ts';

/** A stretch of this many times `neededMs` is divided into `PARTS`, each with a high and a low. */
const STRETCH = { least: 2, most: 5 };
const PARTS = 4;
/** Share of the limit that the newest high must be above. */
const HIGH = 0.93;

const rises = (values: readonly number[]): boolean =>
  values.every((value, i) => value > (values[i - 1] ?? Number.NEGATIVE_INFINITY));

/** Typical of a warm-up: each gain is smaller than the one before, and the last is less than half of the first. */
const levelsOff = (highs: readonly number[]): boolean => {
  const gains = highs
    .slice(1)
    .map((high, i) => high - at(highs, i))
    .toReversed();
  return rises(gains) && 2 * at(gains, 0) < at(gains, gains.length - 1);
};

export const risingPeaks = (memory: RecentMemory): Pace | null => {
  const { gauge, startedAtMs, limitBytes, nowMs, neededMs, usualHighBytes } = memory;
  const sinceMs = Math.max(startedAtMs, nowMs - STRETCH.most * neededMs);
  const { x, y } = samplesSince(gauge.buckets, sinceMs);
  const width = Math.floor(x.length / PARTS);
  if (width < 2 || nowMs - at(x, 0) < STRETCH.least * neededMs) return null;
  const starts = Array.from({ length: PARTS }, (_, part) => x.length - (PARTS - part) * width);
  const highs = starts.map((from) => Math.max(...y.subarray(from, from + width)));
  const lows = starts.map((from) => Math.min(...y.subarray(from, from + width)));
  const last = PARTS - 1;
  const peakBytes = at(highs, last);
  if (!(peakBytes > HIGH * limitBytes && rises(highs) && rises(lows))) return null;
  if (levelsOff(highs)) return null;
  const timesMs = Float64Array.from(starts, (from, part) =>
    at(x, y.indexOf(at(highs, part), from)),
  );
  const { slope } = fitLine(timesMs, Float64Array.from(highs));
  const fromMs = at(x, at(starts, 0));
  if (peakBytes - at(highs, last - 1) < (EVEN * slope * (nowMs - fromMs)) / PARTS) return null;
  const endMs = at(timesMs, last) + ((1 - SPARE_SHARE) * limitBytes - peakBytes) / slope;
  const leftMs = Math.max(0, endMs - nowMs);
  // Samples that drift along a sawtooth also rise for a while, but by less than a tooth and not above earlier highs.
  const usualBytes = usualHighBytes();
  const toothBytes = peakBytes - at(lows, last);
  const earlierBytes = Number.isFinite(usualBytes)
    ? usualBytes + NEW_HIGH_SHARE * limitBytes
    : at(highs, 0) + toothBytes;
  if (peakBytes <= earlierBytes) return null;
  return { bytesPerMs: slope, fromMs, floorBytes: at(lows, last), points: PARTS * width, leftMs };
};
