// SPDX-License-Identifier: Apache-2.0
import { quantileInPlace } from '../../theory/series/quantile.ts';
import { OPEN_BUCKETS } from '../core/bucket-frame.ts';

const MAX_VALUES = 64;

/**
 * How many values a bucket keeps; up to that number its percentiles are exact. A window with many open buckets has
 * short ones, with few samples each.
 */
export const sampleCap = (openBuckets: number): number =>
  openBuckets > OPEN_BUCKETS ? 16 : MAX_VALUES;

/** Statistics of a bucket: minimum, 30th percentile, median and maximum. 24 bits are precise enough for bytes. */
export const STATISTICS = 4;

const SUMMARY = new Float32Array(STATISTICS);
/** Shared scratch arrays for sorting, indexed by length. */
const SORTED = Array.from({ length: MAX_VALUES + 1 }, (_, length) => new Float64Array(length));

/** Hashes two 32-bit numbers to [0, 1). Source: the finalizer of MurmurHash3. */
const fraction = (a: number, b: number): number => {
  let h = Math.imul(a, 0x9e3779b1) ^ Math.imul(b, 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return ((h ^ (h >>> 16)) >>> 0) / 2 ** 32;
};

/**
 * Keeps at most `cap` values of one bucket at a time. Beyond the cap they are a uniform sample, and percentiles are
 * estimates. The draw depends only on the bucket's number and the value's position, so a replay gives the same result.
 * Source: Vitter, "Random Sampling with a Reservoir" (1985), algorithm R.
 */
export class BucketSample {
  readonly #cap: number;
  #values: number[] = [];
  #bucket = 0;
  #count = 0;
  #min = 0;
  #max = 0;

  constructor(cap: number) {
    this.#cap = cap;
  }

  get bucket(): number {
    return this.#bucket;
  }

  /** Values seen, kept or not. */
  get count(): number {
    return this.#count;
  }

  /** Whether the values belong to an earlier bucket. */
  endsBefore(bucket: number): boolean {
    return this.#count > 0 && this.#bucket < bucket;
  }

  /** A value of a later bucket discards the previous ones. */
  add(bucket: number, value: number): void {
    const seen = this.endsBefore(bucket) ? 0 : this.#count;
    this.#bucket = bucket;
    this.#count = seen + 1;
    this.#min = seen === 0 ? value : Math.min(this.#min, value);
    this.#max = seen === 0 ? value : Math.max(this.#max, value);
    const place = seen < this.#cap ? seen : Math.floor(fraction(bucket, seen + 1) * (seen + 1));
    if (place < this.#cap) this.#values[place] = seen === 0 ? Math.fround(value) : value;
  }

  copy(): BucketSample {
    const copy = new BucketSample(this.#cap);
    copy.#values = this.#values.slice();
    copy.#bucket = this.#bucket;
    copy.#count = this.#count;
    copy.#min = this.#min;
    copy.#max = this.#max;
    return copy;
  }

  /** Returns the {@link STATISTICS} in a shared array, valid until the next call on any bucket. */
  statistics(): Float32Array {
    const values = SORTED[Math.min(this.#count, this.#cap)] as Float64Array;
    for (let at = 0; at < values.length; at += 1) values[at] = this.#values[at] as number;
    SUMMARY[0] = this.#min;
    SUMMARY[1] = quantileInPlace(values, 0.3);
    SUMMARY[2] = quantileInPlace(values, 0.5);
    SUMMARY[3] = this.#max;
    return SUMMARY;
  }
}
