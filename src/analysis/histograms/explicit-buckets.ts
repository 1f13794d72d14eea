// SPDX-License-Identifier: Apache-2.0
import type { ExplicitBuckets } from '../../base/domain/metrics.ts';

const isSame = (left: Float64Array, right: Float64Array): boolean =>
  left === right ||
  (left.length === right.length && left.every((bound, index) => bound === right[index]));

/** Ascending. */
const commonBounds = (left: Float64Array, right: Float64Array): Float64Array => {
  const common: number[] = [];
  let other = 0;
  for (const bound of left) {
    while (other < right.length && right[other]! < bound) other += 1;
    if (right[other] === bound) common.push(bound);
  }
  return Float64Array.from(common);
};

/** Merges buckets so that only `bounds`, a subset of their bounds, are left. */
const overBounds = (buckets: ExplicitBuckets, bounds: Float64Array): Float64Array => {
  const counts = new Float64Array(bounds.length + 1);
  let target = 0;
  buckets.counts.forEach((count, index) => {
    // The last bucket has no upper bound.
    const upper = buckets.bounds[index] ?? Number.POSITIVE_INFINITY;
    while (target < bounds.length && bounds[target]! < upper) target += 1;
    counts[target] = counts[target]! + count;
  });
  return counts;
};

const combine = (left: ExplicitBuckets, right: ExplicitBuckets, sign: 1 | -1): ExplicitBuckets => {
  const same = isSame(left.bounds, right.bounds);
  const bounds = same ? left.bounds : commonBounds(left.bounds, right.bounds);
  const mine = same ? left.counts : overBounds(left, bounds);
  const other = same ? right.counts : overBounds(right, bounds);
  return {
    kind: 'explicit',
    bounds,
    counts: mine.map((count, index) => count + sign * other[index]!),
  };
};

/** Merges two histograms over their common bounds, without interpolation. */
export const mergeExplicit = (left: ExplicitBuckets, right: ExplicitBuckets): ExplicitBuckets =>
  combine(left, right, 1);

/** Returns the difference of two states of a histogram; `null`: it was reset. */
export const subtractExplicit = (
  now: ExplicitBuckets,
  before: ExplicitBuckets,
): ExplicitBuckets | null => {
  const difference = combine(now, before, -1);
  return difference.counts.every((count) => count >= 0) ? difference : null;
};
