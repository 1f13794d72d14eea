// SPDX-License-Identifier: Apache-2.0
/** Distributions: merging, differences of cumulative ones, and quantiles that say how wrong they may be. */
import type {
  Distribution,
  ExplicitBuckets,
  ExponentialBuckets,
  ExponentialSide,
} from '../../domain/metrics.ts';
import { mergeExplicit, subtractExplicit } from './explicit-buckets.ts';
import { boundAt, mergeExponential, subtractExponential } from './exponential-buckets.ts';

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

/** Some values, all in (low, high]. */
interface Mass {
  readonly low: number;
  readonly high: number;
  readonly count: number;
}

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
export const masses = ({ buckets, min, max }: Distribution): Mass[] => {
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

/** A quantile: the true one is in [low, high]; `value` is the best guess. */
export interface QuantileEstimate {
  readonly value: number;
  readonly low: number;
  readonly high: number;
  /** Values that it is a quantile of. */
  readonly count: number;
}

/** Adds up the masses of equal buckets, as the same series has in each time. */
const joined = (all: readonly Mass[]): readonly Mass[] => {
  const found: Mass[] = [];
  for (const mass of [...all].sort((a, b) => a.low - b.low || a.high - b.high)) {
    const last = found.at(-1);
    if (last === undefined || last.low !== mass.low || last.high !== mass.high) found.push(mass);
    else found[found.length - 1] = { ...last, count: last.count + mass.count };
  }
  return found;
};

/** The value at a rank when every value lay at one end of its bucket. */
const atRank = (all: readonly Mass[], rank: number, end: 'low' | 'high'): number => {
  const sorted = [...all].sort((a, b) => a[end] - b[end]);
  let before = 0;
  for (const mass of sorted) {
    before += mass.count;
    if (before >= rank) return mass[end];
  }
  return sorted.at(-1)![end];
};

/**
 * Estimates a quantile (0..1) of several distributions together: the smallest value that at least
 * that share of the values does not exceed. `null` when there is none, or when the buckets of some
 * are not known. The bounds are those of order statistics: with every value at the lower end of its
 * bucket, and with every value at the upper end.
 */
export const quantileOf = (
  distributions: readonly Distribution[],
  quantile: number,
): QuantileEstimate | null => {
  const parts: Mass[] = [];
  for (const each of distributions) {
    if (each.count > 0 && each.buckets === null) return null;
    for (const mass of masses(each)) parts.push(mass);
  }
  const all = joined(parts);
  const count = all.reduce((sum, mass) => sum + mass.count, 0);
  if (count === 0) return null;
  const rank = Math.max(1, Math.ceil(quantile * count));
  const low = atRank(all, rank, 'low');
  const high = atRank(all, rank, 'high');
  const value = Math.min(high, Math.max(low, spreadAt(all, rank)));
  return { value, low, high, count };
};

/** How many values do not exceed `value` if those of each bucket are spread evenly over it. */
const countUpTo = (all: readonly Mass[], value: number): number => {
  let total = 0;
  for (const { low, high, count } of all) {
    // Where a bucket has no end, its values count at the end that it has.
    if (value >= high || (high === Infinity && value >= low)) total += count;
    else if (value > low && low !== -Infinity) total += (count * (value - low)) / (high - low);
  }
  return total;
};

/** The value at a rank if those of each bucket are spread evenly over it: a guess inside of buckets. */
const spreadAt = (all: readonly Mass[], rank: number): number => {
  const ends = Float64Array.from(all.flatMap(({ low, high }) => [low, high]))
    .filter(Number.isFinite)
    .sort();
  // All values lie beyond what a number can say.
  if (ends.length === 0) return Infinity;
  let [from, to] = [0, ends.length - 1];
  while (from < to) {
    const middle = Math.floor((from + to) / 2);
    if (countUpTo(all, ends[middle]!) >= rank) to = middle;
    else from = middle + 1;
  }
  const [lower, upper] = [ends[to - 1] ?? ends[0]!, ends[to]!];
  const below = countUpTo(all, lower);
  const above = countUpTo(all, upper);
  return above > below ? lower + ((upper - lower) * (rank - below)) / (above - below) : upper;
};
