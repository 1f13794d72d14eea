// SPDX-License-Identifier: Apache-2.0
import { bucketOf, BUCKETS as FINE_BUCKETS, lowerBoundNs } from '../histograms/log-linear.ts';
import { grownTo } from './time-buckets.ts';

const NS_PER_MS = 1e6;

/** Upper bounds of the histogram buckets: the defaults of the Collector's connectors. */
export const TOTAL_BOUNDS_MS: readonly number[] = [
  2, 4, 6, 8, 10, 50, 100, 200, 400, 800, 1_000, 1_400, 2_000, 5_000, 10_000, 15_000,
];

const BOUNDS_NS = Float64Array.from(TOTAL_BOUNDS_MS, (ms) => ms * NS_PER_MS);
const BUCKETS = BOUNDS_NS.length + 1;
/** A row is the sum of the durations, followed by the buckets. */
const STRIDE = 1 + BUCKETS;
const FIRST_ROWS = 64;
/** Where the linear search starts, for each log-linear bucket. A binary search would mispredict its branches. */
const FIRST_BUCKET = Uint8Array.from(
  { length: FINE_BUCKETS },
  (_, fine) => BOUNDS_NS.filter((bound) => bound < lowerBoundNs(fine)).length,
);

/** Durations since the start of a series, for a Prometheus histogram. */
export interface TotalDurations {
  readonly count: number;
  readonly sumNs: number;
  /** Not cumulative; one more than {@link TOTAL_BOUNDS_MS}. */
  readonly buckets: readonly number[];
}

/** Rows of duration histograms with fixed buckets, in one flat array that grows by doubling. */
export class Totals {
  #values = new Float64Array(FIRST_ROWS * STRIDE);

  static maxBytes(rows: number): number {
    return grownTo(rows, FIRST_ROWS) * STRIDE * 8;
  }

  /** Allocates rows if necessary, and empties them. */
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

  /** Upper bounds are inclusive. */
  add(row: number, durationNs: number, weight: number): void {
    const values = this.#values;
    const first = row * STRIDE;
    values[first] = values[first]! + durationNs * weight;
    let low = FIRST_BUCKET[bucketOf(durationNs)]!;
    while (low < BUCKETS - 1 && durationNs > BOUNDS_NS[low]!) low += 1;
    const at = first + 1 + low;
    values[at] = values[at]! + weight;
  }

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
