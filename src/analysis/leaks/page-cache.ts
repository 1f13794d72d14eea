// SPDX-License-Identifier: Apache-2.0

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { theilSenSlope } from '../../theory/series/theil-sen.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import { type Pace, samplesSince } from './pace.ts';

/** If RSS grows by less than this fraction of the working set's growth, the rest is page cache. */
const RESIDENT_SHARE = 0.3;
/** Minimum number of RSS buckets that can contradict a trend. */
const MIN_BUCKETS = 10;

/**
 * A working set that grows while RSS does not is page cache, which the kernel reclaims before it kills. False with too
 * few RSS samples.
 */
export const growsOnlyAsPageCache = (
  resident: BucketSeries,
  { fromMs, bytesPerMs }: Pick<Pace, 'fromMs' | 'bytesPerMs'>,
  minBuckets = MIN_BUCKETS,
): boolean => {
  const first = Math.max(0, Math.floor((fromMs - resident.startMs) / resident.stepMs));
  const kept: number[] = [];
  for (let i = first; i < resident.length; i += 1) {
    if (at(resident.count, i) > 0 && Number.isFinite(at(resident.p30, i))) kept.push(i);
  }
  if (kept.length < minBuckets) return false;
  const slope = theilSenSlope(
    Float64Array.from(kept),
    Float64Array.from(kept, (i) => at(resident.p30, i)),
  );
  return slope < RESIDENT_SHARE * bytesPerMs * resident.stepMs;
};

/** Returns the least by which the working set has exceeded RSS at the same time; Infinity if they share no bucket. */
export const leastNotResident = (
  workingSet: BucketSeries,
  resident: BucketSeries,
  sinceMs: UnixMs,
): number => {
  const [all, own] = [samplesSince(workingSet, sinceMs), samplesSince(resident, sinceMs)];
  const ownAt = new Map(Array.from(own.x, (timeMs, i) => [timeMs, at(own.y, i)]));
  const gaps = Array.from(all.x, (timeMs, i) => at(all.y, i) - (ownAt.get(timeMs) ?? -Infinity));
  return Math.max(0, Math.min(...gaps));
};

/** Postpones the kill that a trend predicts by the time that its growth needs to displace `bytes` of page cache. */
export const withReclaimed = (evidence: Evidence, bytes: number): Evidence => {
  const measures = { ...evidence.measures };
  const gainedMs = (1_000 * bytes) / (measures['slopeHighBytesPerSecond'] ?? Number.NaN);
  if (!(gainedMs > 0 && gainedMs < Infinity)) return evidence;
  for (const [name, ms] of Object.entries(measures))
    if (name.endsWith('TimeToOomMs')) measures[name] = ms + gainedMs;
  return { ...evidence, measures };
};
