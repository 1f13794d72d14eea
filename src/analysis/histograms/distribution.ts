// SPDX-License-Identifier: Apache-2.0
/** Distributions: merging, differences of cumulative ones, and their buckets. */
import type {
  Distribution,
  ExplicitBuckets,
  ExponentialBuckets,
  ExponentialSide,
} from '../../base/domain/metrics.ts';
import { mergeExplicit, subtractExplicit } from './explicit-buckets.ts';
import { boundAt, mergeExponential, subtractExponential } from './exponential-buckets.ts';
import type { Mass } from './percentile.ts';

const both = (
  left: number | null,
  right: number | null,
  of: (left: number, right: number) => number,
): number | null => (left === null || right === null ? null : of(left, right));

const plus = (left: number, right: number): number => left + right;

type Buckets = Distribution['buckets'];

/** True when two distributions can be merged without a loss that the sender did not cause. */
export const isMergeable = (left: Distribution, right: Distribution): boolean => {
  const [a, b] = [left.buckets, right.buckets];
  if (a === null || b === null) return a === b;
  if (a.kind === 'explicit') return b.kind === 'explicit';
  return b.kind === 'exponential' && a.factor === b.factor;
};

const mergeBuckets = (left: Buckets, right: Buckets): Buckets => {
  if (left?.kind === 'explicit' && right?.kind === 'explicit') return mergeExplicit(left, right);
  if (left?.kind === 'exponential' && right?.kind === 'exponential') {
    return left.factor === right.factor ? mergeExponential(left, right) : null;
  }
  return null;
};

/** Merges what was measured in two times, or by two series; what only one of them knows is unknown. */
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
 * Gives what was measured between two states of a cumulative distribution, or `null` when it began
 * anew. Minimum and maximum are of the whole time and say nothing about the difference.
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
    // Every canonical quantity that is distributed is an amount: no value lies below zero.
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

/** The buckets that hold anything, of whichever kind. */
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
