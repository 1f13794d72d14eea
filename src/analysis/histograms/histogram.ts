// SPDX-License-Identifier: Apache-2.0
import type { Percentiles } from '../../base/domain/telemetry/bounds.ts';
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import type { DurationQuantiles } from '../../base/domain/telemetry/service-graph.ts';
import { masses } from './distribution.ts';
import { type Mass, type Percentile, percentileOf } from './percentile.ts';

/** Senders choose the bounds, so their number is limited. Values in further buckets count as unbounded. */
const MAX_BUCKETS = 1_024;

/** An array that grows in place reserves 16 more elements, and most of these have only a few. */
export const inserted = (all: number[], at: number, ...values: number[]): number[] => {
  if (all.length < 16) return all.toSpliced(at, 0, ...values);
  all.splice(at, 0, ...values);
  return all;
};

/** The sum of distributions with any buckets, or none, without losing what is known about their values. */
export class Histogram {
  /** Low bound, high bound and count of each non-empty bucket, ascending. Flat, because the ledger holds many. */
  #buckets: number[] = [];
  #count = 0;
  #sum: number | null = 0;
  #min = Infinity;
  #max = -Infinity;

  static of(distributions: Iterable<Distribution>): Histogram {
    const histogram = new Histogram();
    for (const each of distributions) histogram.add(each);
    return histogram;
  }

  /** `null`: there are no values, or the sum of some is not known. */
  get mean(): number | null {
    return this.#sum === null || this.#count === 0 ? null : this.#sum / this.#count;
  }

  add({ count, sum, min, max, buckets }: Distribution): void {
    if (count === 0) return;
    const all = masses({ buckets, min: null, max: null });
    this.addMasses(buckets === null ? [{ low: 0, high: Infinity, count }] : all, sum, min, max);
  }

  addMasses(
    all: readonly Mass[],
    sum: number | null,
    min: number | null = null,
    max: number | null = null,
  ): void {
    if (all.length === 0) return;
    for (const { low, high, count } of all) this.#put(low, high, count);
    this.#sum = this.#sum === null || sum === null ? null : this.#sum + sum;
    this.#min = Math.min(this.#min, min ?? -Infinity);
    this.#max = Math.max(this.#max, max ?? Infinity);
  }

  merge(other: Histogram): void {
    this.addMasses(other.#masses(), other.#sum, other.#min, other.#max);
  }

  /** @param share 0..1. @returns `null`: there are no values */
  percentile(share: number): Percentile | null {
    const within = ({ low, high, count }: Mass): Mass => ({
      low: Math.min(Math.max(low, this.#min), high),
      high: Math.max(Math.min(high, this.#max), low),
      count,
    });
    return percentileOf(this.#masses().map(within), this.#sum, share);
  }

  /** The percentiles that rules can read; `null`: there are no values. */
  percentiles(): Percentiles<Percentile> | null {
    const [p50, p95, p99] = [0.5, 0.95, 0.99].map((share) => this.percentile(share));
    return p50 && p95 && p99 ? { p50, p95, p99 } : null;
  }

  /** The percentiles of durations, in ms. */
  durations(): DurationQuantiles {
    const found = this.percentiles();
    if (found === null) return { p50: null, p95: null, p99: null };
    const ms = (seconds: number | null) => (seconds === null ? null : 1_000 * seconds);
    const boundsOf = ({ low, high }: Percentile) => ({ low: 1_000 * low, high: 1_000 * high });
    const { p50, p95, p99 } = found;
    return {
      p50: ms(p50.value),
      p95: ms(p95.value),
      p99: ms(p99.value),
      mean: ms(this.mean),
      bounds: { p50: boundsOf(p50), p95: boundsOf(p95), p99: boundsOf(p99) },
    };
  }

  #masses(): Mass[] {
    const all = this.#buckets;
    return Array.from({ length: all.length / 3 }, (_, at) => ({
      low: all[3 * at]!,
      high: all[3 * at + 1]!,
      count: all[3 * at + 2]!,
    }));
  }

  #put(low: number, high: number, count: number): void {
    const all = this.#buckets;
    let [from, to] = [0, all.length / 3];
    while (from < to) {
      const middle = (from + to) >> 1;
      if ((all[3 * middle]! - low || all[3 * middle + 1]! - high) < 0) from = middle + 1;
      else to = middle;
    }
    const at = 3 * from;
    if (all[at] === low && all[at + 1] === high) all[at + 2]! += count;
    else if (all.length < 3 * MAX_BUCKETS || (low === -Infinity && high === Infinity))
      this.#buckets = inserted(all, at, low, high, count);
    else {
      this.#put(-Infinity, Infinity, count);
      return;
    }
    this.#count += count;
  }
}
