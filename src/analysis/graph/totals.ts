// SPDX-License-Identifier: Apache-2.0
import { bucketOf, BUCKETS as FINE_BUCKETS, lowerBoundNs } from '../histograms/log-linear.ts';
import { grownTo } from './time-buckets.ts';

const NS_PER_MS = 1e6;

/** Upper bounds of the buckets of totals in ms: those of the Collector's connectors by default. */
export const TOTAL_BOUNDS_MS: readonly number[] = [
  2, 4, 6, 8, 10, 50, 100, 200, 400, 800, 1_000, 1_400, 2_000, 5_000, 10_000, 15_000,
];

const BOUNDS_NS = Float64Array.from(TOTAL_BOUNDS_MS, (ms) => ms * NS_PER_MS);
const BUCKETS = BOUNDS_NS.length + 1;
/** The sum of durations, and the buckets. */
const STRIDE = 1 + BUCKETS;
const FIRST_ROWS = 64;
/** Where to begin the search, by log-linear bucket: the branches of a binary search cannot be predicted. */
const FIRST_BUCKET = Uint8Array.from(
  { length: FINE_BUCKETS },
  (_, fine) => BOUNDS_NS.filter((bound) => bound < lowerBoundNs(fine)).length,
);

/** Durations since the start of a series, in cumulative form as Prometheus takes them. */
export interface TotalDurations {
  readonly count: number;
  readonly sumNs: number;
  /** Not cumulative; one more than {@link TOTAL_BOUNDS_MS}. */
  readonly buckets: readonly number[];
}

/** Sums of durations in fixed buckets, one row each, as one flat array that grows by doubling. */
export class Totals {
  #values = new Float64Array(FIRST_ROWS * STRIDE);

  /** Bytes that so many rows may come to hold. */
  static maxBytes(rows: number): number {
    return grownTo(rows, FIRST_ROWS) * STRIDE * 8;
  }

  /** Makes room for rows, and empties them. */
  begin(first: number, count: number): void {
    if ((first + count) * STRIDE > this.#values.length) {
      let length = this.#values.length;
      while (length < (first + count) * STRIDE) length *= 2;
      const values = new Float64Array(length);
      values.set(this.#values);
      this.#values = values;
    }
    this.#values.fill(0, first * STRIDE, (first + count) * STRIDE);
  }

  /** Adds a duration; one on a bound belongs to the bucket below it. */
  add(row: number, durationNs: number, weight: number): void {
    const values = this.#values;
    const first = row * STRIDE;
    values[first] = values[first]! + durationNs * weight;
    let low = FIRST_BUCKET[bucketOf(durationNs)]!;
    while (low < BUCKETS - 1 && durationNs > BOUNDS_NS[low]!) low += 1;
    const at = first + 1 + low;
    values[at] = values[at]! + weight;
  }

  /** Gives a row. */
  get(row: number): TotalDurations {
    const first = row * STRIDE;
    const buckets = [...this.#values.subarray(first + 1, first + STRIDE)];
    return {
      count: buckets.reduce((sum, each) => sum + each, 0),
      sumNs: this.#values[first]!,
      buckets,
    };
  }
}
