// SPDX-License-Identifier: Apache-2.0
/**
 * It is a peak that ends a life. Where garbage is collected about as often as figures are taken, these make no clean floor,
 * and show only some of the peaks. So near the limit it is enough that both the highs and the lows keep rising.
 */
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { BROKEN_SHARE } from './earlier-highs.ts';
import { EVEN, type Occasion } from './last-chance.ts';
import { figuresSince, type Pace } from './pace.ts';
import { SPARE_SHARE } from './urgency.ts';

/** So many needed times are cut into so many parts, each with its high and its low. */
const STRETCH = { least: 2, most: 5 };
const PARTS = 4;
/** Share of the limit that the newest high must be above. */
const HIGH = 0.93;

const rises = (values: readonly number[]): boolean =>
  values.every((value, i) => value > (values[i - 1] ?? Number.NEGATIVE_INFINITY));

/** As a warm-up does: each gain is smaller than the one before, and the last less than half of the first. */
const levelsOff = (highs: readonly number[]): boolean => {
  const gains = highs
    .slice(1)
    .map((high, i) => high - at(highs, i))
    .toReversed();
  return rises(gains) && 2 * at(gains, 0) < at(gains, gains.length - 1);
};

/** Finds the pace at which the peaks reach the limit within the needed time; `null`: they do not. */
export const risingPeaks = (
  { buckets }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs, highBytes }: Pick<Occasion, 'nowMs' | 'neededMs' | 'highBytes'>,
): Pace | null => {
  if (startedAtMs === null || memoryLimitBytes === null) return null;
  const { x, y } = figuresSince(buckets, Math.max(startedAtMs, nowMs - STRETCH.most * neededMs));
  const width = Math.floor(x.length / PARTS);
  if (width < 2 || nowMs - at(x, 0) < STRETCH.least * neededMs) return null;
  const starts = Array.from({ length: PARTS }, (_, part) => x.length - (PARTS - part) * width);
  const highs = starts.map((from) => Math.max(...y.subarray(from, from + width)));
  const lows = starts.map((from) => Math.min(...y.subarray(from, from + width)));
  const last = PARTS - 1;
  const peakBytes = at(highs, last);
  if (!(peakBytes > HIGH * memoryLimitBytes && rises(highs) && rises(lows))) return null;
  if (levelsOff(highs)) return null;
  const timesMs = Float64Array.from(starts, (from, part) =>
    at(x, y.indexOf(at(highs, part), from)),
  );
  const { slope } = fitLine(timesMs, Float64Array.from(highs));
  const fromMs = at(x, at(starts, 0));
  if (peakBytes - at(highs, last - 1) < (EVEN * slope * (nowMs - fromMs)) / PARTS) return null;
  const endMs = at(timesMs, last) + ((1 - SPARE_SHARE) * memoryLimitBytes - peakBytes) / slope;
  const leftMs = Math.max(0, endMs - nowMs);
  if (!(leftMs < neededMs)) return null;
  // Figures that drift along the teeth rise for a while too: by less than a tooth, and no higher than they have before.
  const usualBytes = highBytes();
  const toothBytes = peakBytes - at(lows, last);
  if (
    peakBytes <=
    (Number.isFinite(usualBytes)
      ? usualBytes + BROKEN_SHARE * memoryLimitBytes
      : at(highs, 0) + toothBytes)
  )
    return null;
  return { bytesPerMs: slope, fromMs, floorBytes: at(lows, last), points: PARTS * width, leftMs };
};
