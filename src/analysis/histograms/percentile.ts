// SPDX-License-Identifier: Apache-2.0
/**
 * The one rule for percentiles of histograms. A percentile lies within its bucket, and where the sum of all values
 * allows. It has a value only if its bucket is narrow; otherwise these bounds are all that is known.
 */
import type { Bounds } from '../../base/domain/telemetry/bounds.ts';

/** A bucket is narrow if its bounds differ by at most this factor, or by 5 ms. Default ones differ by up to 2.5. */
const NARROW = { factor: 3.001, width: 0.005_001 } as const;
/** Sums of many values, and their differences, have rounding errors. */
const ROUNDING = 1e-9;

/** A bucket: `count` values in (low, high]. Durations are in seconds. */
export interface Mass extends Bounds {
  readonly count: number;
}

/** The true percentile is within the bounds. */
export interface Percentile extends Bounds {
  /** Interpolated within its bucket; `null`: the bucket is too wide. */
  readonly value: number | null;
}

const total = (all: readonly Mass[], of: (mass: Mass) => number): number =>
  all.reduce((sum, mass) => sum + mass.count * of(mass), 0);

/** The value at a rank if every value were at one end of its bucket. */
const atRank = (all: readonly Mass[], rank: number, end: 'low' | 'high'): number => {
  const sorted = all.toSorted((a, b) => a[end] - b[end]);
  let before = 0;
  for (const mass of sorted) {
    before += mass.count;
    if (before >= rank) return mass[end];
  }
  return sorted.at(-1)![end];
};

/**
 * The highest level that `count` of the values can all reach without exceeding the sum: Markov's inequality, with
 * each value starting at the low end of its bucket.
 */
const reachable = (all: readonly Mass[], count: number, sum: number): number => {
  let spare = sum + ROUNDING * Math.abs(sum) - total(all, ({ low }) => low);
  if (!Number.isFinite(spare)) return Infinity;
  let [skipped, raised, level] = [total(all, () => 1) - count, 0, 0];
  for (const mass of all.toSorted((a, b) => a.low - b.low)) {
    if (raised * (mass.low - level) > spare) break;
    spare -= raised * (mass.low - level);
    level = mass.low;
    raised += Math.max(0, mass.count - skipped);
    skipped = Math.max(0, skipped - mass.count);
  }
  return level + spare / raised;
};

const mirrored = ({ low, high, count }: Mass): Mass => ({ low: -high, high: -low, count });

/** How many values do not exceed `value` if those of each bucket are spread evenly over it. */
const countUpTo = (all: readonly Mass[], value: number): number =>
  total(all, ({ low, high }) => {
    // The values of an unbounded bucket count at its finite end.
    if (value >= high || (high === Infinity && value >= low)) return 1;
    return value > low && low !== -Infinity ? (value - low) / (high - low) : 0;
  });

/** The value at a rank if those of each bucket are spread evenly over it. */
const spreadAt = (all: readonly Mass[], rank: number): number => {
  const ends = Float64Array.from(all.flatMap(({ low, high }) => [low, high]))
    .filter(Number.isFinite)
    .sort();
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

/**
 * Finds the smallest value that at least a share (0..1) of the values does not exceed; `null`: there are none.
 * @param sum of all values; `null`: not known
 */
export const percentileOf = (
  all: readonly Mass[],
  sum: number | null,
  share: number,
): Percentile | null => {
  const count = total(all, () => 1);
  if (!(count > 0)) return null;
  const rank = Math.min(count, Math.max(1, Math.ceil(share * count)));
  let [low, high] = [atRank(all, rank, 'low'), atRank(all, rank, 'high')];
  const isNarrow = high - low <= Math.max(NARROW.width, (NARROW.factor - 1) * Math.abs(low));
  // A sum that contradicts the buckets is ignored.
  if (
    sum !== null &&
    sum >= total(all, (each) => each.low) &&
    sum <= total(all, (each) => each.high)
  ) {
    high = Math.max(low, Math.min(high, reachable(all, count - rank + 1, sum)));
    low = Math.min(high, Math.max(low, -reachable(all.map(mirrored), rank, -sum)));
  }
  const isKnown = isNarrow && Number.isFinite(high - low);
  return { low, high, value: isKnown ? Math.min(high, Math.max(low, spreadAt(all, rank))) : null };
};
