// SPDX-License-Identifier: Apache-2.0
/** Selects the buckets of the current container run. A fit must never span a restart, which resets memory. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at, tabulate } from '../../theory/series/element.ts';
import { quantile } from '../../theory/series/quantile.ts';
import type { BucketSeries } from '../core/gauge-view.ts';

export interface Segment {
  /** First bucket and one past the last; the last has ended by now. */
  readonly from: number;
  readonly to: number;
  /** Start of this run's data: the container's start, or the first sample if that is later. */
  readonly startMs: UnixMs;
  /** Start of the run, which may precede the data. Warm-up counts from here. */
  readonly bornMs: UnixMs;
}

/** Buckets before and after a drop that must confirm it. */
const BEFORE = 12;
const AFTER = 6;

/** Smallest p30 of the filled buckets in [from, to); Infinity when all are empty. */
const lowest = (buckets: BucketSeries, from: number, to: number): number => {
  let low = Number.POSITIVE_INFINITY;
  for (let i = Math.max(0, from); i < to; i += 1) {
    if (at(buckets.count, i) > 0) low = Math.min(low, at(buckets.p30, i));
  }
  return low;
};

/** Largest p30 of the filled buckets in [from, to); -Infinity when all are empty. */
const highest = (buckets: BucketSeries, from: number, to: number): number => {
  let high = Number.NEGATIVE_INFINITY;
  for (let i = from; i < to; i += 1) {
    if (at(buckets.count, i) > 0) high = Math.max(high, at(buckets.p30, i));
  }
  return high;
};

/**
 * Finds the last restart that the API server did not see (of a process inside its container): a drop by more than 60 %
 * of the range, below the initial level, that lasts {@link AFTER} buckets. It is measured from the lowest preceding
 * value, so garbage collection does not qualify.
 */
const lastCollapse = (buckets: BucketSeries, from: number, to: number): number | null => {
  const filled = tabulate(to - from, (i) =>
    at(buckets.count, from + i) > 0 ? at(buckets.p30, from + i) : Number.NaN,
  ).filter((value) => !Number.isNaN(value));
  if (filled.length < BEFORE) return null;
  const range = quantile(filled, 0.95) - quantile(filled, 0.05);
  const first = lowest(buckets, from, from + 2);
  for (let i = to - 3; i > from + 2; i -= 1) {
    if (!(at(buckets.count, i) > 0 && at(buckets.p30, i) < first)) continue;
    const before = lowest(buckets, Math.max(from, i - BEFORE), i);
    const after = highest(buckets, i, Math.min(to, i + AFTER));
    if (Number.isFinite(before) && before - after > 0.6 * range && after < first) return i;
  }
  return null;
};

/** `null` if the run has no complete bucket with a sample yet. */
export const currentSegment = (
  buckets: BucketSeries,
  startedAtMs: UnixMs,
  nowMs: UnixMs,
): Segment | null => {
  const { stepMs, startMs } = buckets;
  const to = Math.min(buckets.length, Math.floor((nowMs - startMs) / stepMs));
  // The bucket in which the container started is mixed only if it also has samples of the previous run.
  const started = Math.max(0, Math.floor((startedAtMs - startMs) / stepMs));
  const mixed = startedAtMs > startMs + started * stepMs && at(buckets.count, started - 1) > 0;
  let from = mixed ? started + 1 : started;
  while (from < to && !(at(buckets.count, from) > 0)) from += 1;
  if (from >= to) return null;
  const collapse = lastCollapse(buckets, from, to);
  if (collapse !== null) {
    const bornMs = startMs + collapse * stepMs;
    return { from: collapse, to, startMs: bornMs, bornMs };
  }
  return {
    from,
    to,
    startMs: Math.max(startedAtMs, startMs + from * stepMs),
    bornMs: startedAtMs,
  };
};
