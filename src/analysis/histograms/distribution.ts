// SPDX-License-Identifier: Apache-2.0
/** Distributions: merging, differences of cumulative ones, and their buckets. */
import type {
  Distribution,
  ExplicitBuckets,
  ExponentialBuckets,
  ExponentialSide,
} from '../../base/domain/telemetry/metrics.ts';
import { boundAt, mergeExponential, subtractExponential } from './exponential-buckets.ts';
import type { Mass } from './percentile.ts';

const both = (
  left: number | null,
  right: number | null,
  of: (left: number, right: number) => number,
): number | null => (left === null || right === null ? null : of(left, right));

const plus = (left: number, right: number): number => left + right;

type Buckets = Distribution['buckets'];

/** Whether two distributions can be merged without losing more precision than the sender did. */
export const isMergeable = (left: Distribution, right: Distribution): boolean => {
  const [a, b] = [left.buckets, right.buckets];
  if (a === null || b === null) return a === b;
  if (a.kind === 'explicit') return b.kind === 'explicit';
  return b.kind === 'exponential' && a.factor === b.factor;
};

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
const mergeExplicit = (left: ExplicitBuckets, right: ExplicitBuckets): ExplicitBuckets =>
  combine(left, right, 1);

/** Returns the difference of two states of a histogram; `null`: it was reset. */
const subtractExplicit = (
  now: ExplicitBuckets,
  before: ExplicitBuckets,
): ExplicitBuckets | null => {
  const difference = combine(now, before, -1);
  return difference.counts.every((count) => count >= 0) ? difference : null;
};

const mergeBuckets = (left: Buckets, right: Buckets): Buckets => {
  if (left?.kind === 'explicit' && right?.kind === 'explicit') return mergeExplicit(left, right);
  if (left?.kind === 'exponential' && right?.kind === 'exponential') {
    return left.factor === right.factor ? mergeExponential(left, right) : null;
  }
  return null;
};

/** Merges two periods or two series. A field that only one of them has becomes unknown. */
export const merge = (left: Distribution, right: Distribution): Distribution => ({
  count: left.count + right.count,
  sum: both(left.sum, right.sum, plus),
  min: both(left.min, right.min, Math.min),
  max: both(left.max, right.max, Math.max),
  buckets: mergeBuckets(left.buckets, right.buckets),
});

const subtractBuckets = (now: Buckets, before: Buckets): Buckets | undefined => {
  if (now?.kind === 'explicit' && before?.kind === 'explicit') {
    return subtractExplicit(now, before) ?? undefined;
  }
  if (now?.kind === 'exponential' && before?.kind === 'exponential') {
    return now.factor === before.factor ? (subtractExponential(now, before) ?? undefined) : null;
  }
  return null;
};

/**
 * Returns the difference of two states of a cumulative distribution; `null`: it was reset. The cumulative minimum and
 * maximum do not apply to the difference.
 */
export const subtract = (now: Distribution, before: Distribution): Distribution | null => {
  if (now.count < before.count) return null;
  const buckets = subtractBuckets(now.buckets, before.buckets);
  if (buckets === undefined) return null;
  return {
    count: now.count - before.count,
    sum: both(now.sum, before.sum, (a, b) => a - b),
    min: null,
    max: null,
    buckets,
  };
};

const explicitMasses = ({ bounds, counts }: ExplicitBuckets): Mass[] =>
  Array.from(counts, (count, index) => ({
    // No canonical quantity with a distribution can be negative.
    low: bounds[index - 1] ?? (bounds[0] === undefined || bounds[0] >= 0 ? 0 : -Infinity),
    high: bounds[index] ?? Infinity,
    count,
  }));

const sideMasses = (
  { scale, factor }: ExponentialBuckets,
  { offset, counts }: ExponentialSide,
): Mass[] =>
  Array.from(counts, (count, index) => ({
    low: factor * boundAt(scale, offset + index),
    high: factor * boundAt(scale, offset + index + 1),
    count,
  }));

const exponentialMasses = (buckets: ExponentialBuckets): Mass[] => {
  const { factor, zeroCount, zeroThreshold, negative } = buckets;
  const edge = factor * zeroThreshold;
  const low = negative.counts.length > 0 ? -edge : 0;
  return [
    ...sideMasses(buckets, negative).map(({ low, high, count }) => ({
      low: -high,
      high: -low,
      count,
    })),
    { low, high: edge, count: zeroCount },
    ...sideMasses(buckets, buckets.positive),
  ];
};

/** The non-empty buckets, explicit or exponential. */
export const masses = ({
  buckets,
  min,
  max,
}: Pick<Distribution, 'buckets' | 'min' | 'max'>): Mass[] => {
  if (buckets === null) return [];
  const all = buckets.kind === 'explicit' ? explicitMasses(buckets) : exponentialMasses(buckets);
  return all
    .filter(({ count }) => count > 0)
    .map(({ low, high, count }) => ({
      low: Math.min(Math.max(low, min ?? low), high),
      high: Math.max(Math.min(high, max ?? high), low),
      count,
    }));
};
