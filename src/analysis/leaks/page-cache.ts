// SPDX-License-Identifier: Apache-2.0

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { at } from '../../theory/series/element.ts';
import { theilSenSlope } from '../../theory/series/theil-sen.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import type { Pace } from './pace.ts';

/** If resident memory grows by less than this fraction of the working set's growth, the rest is page cache. */
const RESIDENT_SHARE = 0.3;
/** No trend or pace rests on fewer samples, so none is reported before resident memory can contradict it. */
const MIN_BUCKETS = 4;

/**
 * A working set that grows while resident memory does not is page cache, which the kernel reclaims before it kills.
 * False with too few samples of resident memory.
 */
export const growsOnlyAsPageCache = (
  resident: BucketSeries,
  { fromMs, bytesPerMs }: Pick<Pace, 'fromMs' | 'bytesPerMs'>,
): boolean => {
  const first = Math.max(0, Math.floor((fromMs - resident.startMs) / resident.stepMs));
  const kept: number[] = [];
  for (let i = first; i < resident.length; i += 1) {
    if (at(resident.count, i) > 0 && Number.isFinite(at(resident.p30, i))) kept.push(i);
  }
  if (kept.length < MIN_BUCKETS) return false;
  const slope = theilSenSlope(
    Float64Array.from(kept),
    Float64Array.from(kept, (i) => at(resident.p30, i)),
  );
  return slope < RESIDENT_SHARE * bytesPerMs * resident.stepMs;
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
