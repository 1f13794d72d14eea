// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { HistogramPool } from './histogram-pool.ts';

/** Length of a time bucket in ms. */
export const BUCKET_MS = 10_000;
/** Buckets that a series keeps: spans that are older only count in its totals. */
export const BUCKETS_KEPT = 64;

const FIRST_SERIES = 16;

/** What one bucket of a {@link TimeBuckets} is made of. */
export interface BucketShape {
  /** Numbers that add up. */
  readonly sums: number;
  /** Histograms. */
  readonly histograms: number;
  /** The first owner number in the pool; the tables that share it must not overlap. */
  readonly firstOwner: number;
}

/** Gives the number of the time bucket of a time. */
export const bucketNumber = (timeMs: UnixMs): number => Math.floor(timeMs / BUCKET_MS);

/** Gives the capacity of what begins with one capacity and doubles until a number fits. */
export const grownTo = (needed: number, first: number): number => {
  let capacity = first;
  while (capacity < needed) capacity *= 2;
  return capacity;
};

/**
 * The last {@link BUCKETS_KEPT} time buckets of many series, as flat arrays that grow by doubling. A
 * bucket's place is its number modulo the size of the ring, so a late span finds its bucket as long
 * as no newer one has taken the place.
 */
export class TimeBuckets {
  readonly #shape: BucketShape;
  readonly #pool: HistogramPool;
  #series = FIRST_SERIES;
  /** Number of the bucket in each slot; 0: none. */
  #numbers: Uint32Array = new Uint32Array(FIRST_SERIES * BUCKETS_KEPT);
  #sums: Float64Array;
  /** Page of each histogram, plus one; 0: none. */
  #pages: Uint32Array;

  constructor(shape: BucketShape, pool: HistogramPool) {
    this.#shape = shape;
    this.#pool = pool;
    this.#sums = new Float64Array(FIRST_SERIES * BUCKETS_KEPT * shape.sums);
    this.#pages = new Uint32Array(FIRST_SERIES * BUCKETS_KEPT * shape.histograms);
  }

  /** Bytes that so many series may come to hold, histograms not included. */
  static maxBytes(series: number, shape: Omit<BucketShape, 'firstOwner'>): number {
    const slots = grownTo(series, FIRST_SERIES) * BUCKETS_KEPT;
    return slots * (4 + 8 * shape.sums + 4 * shape.histograms);
  }

  /** Makes room for a series with this number, and empties it. */
  begin(series: number): void {
    while (series >= this.#series) this.#grow();
    this.#numbers.fill(0, series * BUCKETS_KEPT, (series + 1) * BUCKETS_KEPT);
  }

  /** Finds or makes the slot of a bucket of a series. @returns -1: a newer bucket has its place */
  slot(series: number, bucket: number): number {
    const slot = series * BUCKETS_KEPT + (bucket % BUCKETS_KEPT);
    const found = this.#numbers[slot]!;
    if (found === bucket) return slot;
    if (found > bucket) return -1;
    const { sums, histograms } = this.#shape;
    this.#numbers[slot] = bucket;
    this.#sums.fill(0, slot * sums, (slot + 1) * sums);
    this.#pages.fill(0, slot * histograms, (slot + 1) * histograms);
    return slot;
  }

  /** Gives the number of the bucket in a slot. */
  number(slot: number): number {
    return this.#numbers[slot]!;
  }

  /** Adds to a sum of a slot. */
  add(slot: number, sum: number, amount: number): void {
    const at = slot * this.#shape.sums + sum;
    this.#sums[at] = this.#sums[at]! + amount;
  }

  /** Gives a sum of a slot. */
  sum(slot: number, sum: number): number {
    return this.#sums[slot * this.#shape.sums + sum]!;
  }

  /** Finds or takes the page of a slot's histogram, to be written to. */
  page(slot: number, histogram: number): number {
    const at = slot * this.#shape.histograms + histogram;
    const owner = this.#shape.firstOwner + at;
    const page = this.#pages[at]! - 1;
    if (page >= 0 && this.#pool.isHeld(page, owner)) return page;
    const taken = this.#pool.take(owner);
    this.#pages[at] = taken + 1;
    return taken;
  }

  /** Finds the page of a slot's histogram, to be read. @returns -1: there is none, or it had to go */
  pageIfHeld(slot: number, histogram: number): number {
    const at = slot * this.#shape.histograms + histogram;
    const page = this.#pages[at]! - 1;
    return page >= 0 && this.#pool.isHeld(page, this.#shape.firstOwner + at) ? page : -1;
  }

  /** Visits the slots of a series whose bucket numbers are in a range, both ends included. */
  *slots(series: number, from: number, to: number): Generator<number> {
    for (let slot = series * BUCKETS_KEPT; slot < (series + 1) * BUCKETS_KEPT; slot += 1) {
      const bucket = this.#numbers[slot]!;
      if (bucket !== 0 && bucket >= from && bucket <= to) yield slot;
    }
  }

  #grow(): void {
    const { sums, histograms } = this.#shape;
    this.#series *= 2;
    const slots = this.#series * BUCKETS_KEPT;
    const numbers = new Uint32Array(slots);
    numbers.set(this.#numbers);
    this.#numbers = numbers;
    const grownSums = new Float64Array(slots * sums);
    grownSums.set(this.#sums);
    this.#sums = grownSums;
    const pages = new Uint32Array(slots * histograms);
    pages.set(this.#pages);
    this.#pages = pages;
  }
}
