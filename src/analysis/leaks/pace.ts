// SPDX-License-Identifier: Apache-2.0

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import type { MemorySource } from '../windows/memory-source.ts';

/** A slope must be this many times its standard error. */
export const MIN_T_STATISTIC = 5;
/** Every part of a stretch must rise at this fraction of its slope, or it was a jump. */
export const EVEN = 0.3;

/** Times (`x`) and bytes (`y`). */
export type Samples = Readonly<Record<'x' | 'y', Float64Array>>;

/** The samples of one container run in the finest window. */
export interface RecentMemory extends Samples, MemorySource {
  readonly startedAtMs: UnixMs;
  readonly limitBytes: number;
  readonly nowMs: UnixMs;
  readonly neededMs: number;
  /** The trend analysis has found a leak. */
  readonly isProven: boolean;
  /** An earlier run of the template leaked. */
  readonly hasLeaked: boolean;
  readonly usualHighBytes: () => number;
}

/** The growth of a container run towards its limit, from a line fitted to its newest samples. */
export interface Pace {
  readonly bytesPerMs: number;
  readonly fromMs: UnixMs;
  readonly floorBytes: number;
  readonly points: number;
  /** Time until the limit is reached. */
  readonly leftMs: number;
  /** Set only for growth in bursts. */
  readonly fastestBytesPerMs?: number;
}

export const samplesSince = (
  { startMs, stepMs, count, p30, length }: BucketSeries,
  sinceMs: UnixMs,
): Samples => {
  const x: number[] = [];
  const y: number[] = [];
  for (let i = Math.max(0, Math.ceil((sinceMs - startMs) / stepMs)); i < length; i += 1) {
    if (!(at(count, i) > 0)) continue;
    x.push(startMs + i * stepMs);
    y.push(at(p30, i));
  }
  return { x: Float64Array.from(x), y: Float64Array.from(y) };
};

/** Uncertainty factor for the growth rate of the next minutes. */
const SPREAD = 1.25;

/** Builds firing evidence from a pace and the container's existing evidence. */
export const evidenceOfPace = (
  known: Evidence,
  { bytesPerMs, fromMs, floorBytes, points, leftMs, fastestBytesPerMs = 0 }: Pace,
  about: { readonly summary: string; readonly horizonMs: number; readonly nowMs: UnixMs },
): Evidence => {
  const { summary, horizonMs, nowMs } = about;
  const perSecond = bytesPerMs * 1_000;
  const faster = Math.max(SPREAD, fastestBytesPerMs / bytesPerMs);
  const limitBytes = known.measures['limitBytes'] ?? Number.NaN;
  return {
    ...known,
    classification: 'leak',
    firing: true,
    window: { fromMs, toMs: nowMs },
    summary: `${known.subject.container}: ${summary}`,
    measures: {
      ...known.measures,
      slopeBytesPerSecond: perSecond,
      slopeLowBytesPerSecond: perSecond / SPREAD,
      slopeHighBytesPerSecond: perSecond * faster,
      floorBytes,
      headroomBytes: limitBytes - floorBytes,
      ttoMedianTimeToOomMs: leftMs,
      lower80TimeToOomMs: leftMs / faster,
      upper80TimeToOomMs: leftMs * SPREAD,
      trendAgeMs: nowMs - fromMs,
      horizonMs,
      points,
    },
  };
};
