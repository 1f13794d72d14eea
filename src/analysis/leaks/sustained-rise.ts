// SPDX-License-Identifier: Apache-2.0
/**
 * A fast leak that begins in a container with a flat history ends before a trend can be confirmed, above all with one
 * sample a minute. But memory that has steadily gained a large part of its limit, beyond all earlier peaks, is neither
 * garbage nor noise.
 */
import type { ContainerFacts } from '../../base/domain/entity.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { LastChanceContext } from './last-chance.ts';
import { type Pace, samplesSince } from './pace.ts';
import { leadMs, longestLeadMs } from './urgency.ts';

/** The rise adds this fraction of the limit, and ends at least half as far above all earlier memory. */
const RISE = 0.3;
const MIN_POINTS = 5;
const MIN_MS = 150_000;
const MIN_T_STATISTIC = 5;
/** Both halves of the rise have this fraction of its slope, or it is a jump or a warm-up. */
const EVEN = 0.6;
/** Growth before the rise was at most this many times as fast. */
const FASTER = 1.2;
/** Growth that began this soon after the start is left to the rules for a young container. */
const STARTING_MS = 120_000;

/** Finds the pace of such a rise, if it reaches the limit before long; otherwise `null`. */
export const sustainedRise = (
  { buckets, newestValue, newestSampleMs, sampleIntervalMs }: GaugeView,
  facts: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  { nowMs, neededMs, highBytes }: Pick<LastChanceContext, 'nowMs' | 'neededMs' | 'highBytes'>,
): Pace | null => {
  const { startedAtMs, memoryLimitBytes: limitBytes } = facts;
  if (startedAtMs === null || limitBytes === null) return null;
  const all = samplesSince(buckets, startedAtMs);
  const from = Math.min(
    all.y.findLastIndex((bytes) => bytes <= newestValue - RISE * limitBytes),
    all.x.findLastIndex((timeMs) => timeMs <= newestSampleMs - MIN_MS),
    all.x.length - MIN_POINTS,
  );
  if (from < 0 || at(all.x, from) < startedAtMs + STARTING_MS) return null;
  const [x, y] = [all.x.subarray(from), all.y.subarray(from)];
  const { slope, slopeError, intercept } = fitLine(x, y);
  const half = x.length >> 1;
  const slower = Math.min(fitLine(x, y, 0, half + 1).slope, fitLine(x, y, half).slope);
  if (!(slope > MIN_T_STATISTIC * slopeError && slower > EVEN * slope)) return null;
  // A warm-up was faster before.
  if (at(y, 0) - at(all.y, 0) > FASTER * slope * (at(x, 0) - at(all.x, 0))) return null;
  // The line would overshoot a cache that has just become full, and it is a peak that ends a leak.
  const [peakBytes, sinceBytes] = [Math.max(...y), slope * (nowMs - newestSampleMs)];
  const floorBytes = Math.min(intercept + slope * nowMs, peakBytes + sinceBytes);
  const leftMs = Math.max(0, limitBytes - peakBytes - sinceBytes) / slope;
  const fromMs = at(x, 0);
  const withinMs = Math.min(
    leadMs(neededMs, 2 * (nowMs - fromMs)),
    longestLeadMs(neededMs, sampleIntervalMs),
  );
  if (!(leftMs < withinMs)) return null;
  const earlierBytes = Math.max(highBytes(), ...all.y.subarray(0, from));
  if (newestValue < earlierBytes + (RISE / 2) * limitBytes) return null;
  return { bytesPerMs: slope, fromMs, floorBytes, points: x.length, leftMs };
};
