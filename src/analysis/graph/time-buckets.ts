// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { HistogramPool } from './histogram-pool.ts';

export const BUCKET_MS = 10_000;
/** Buckets kept for each series. Older spans count only in its totals. */
export const BUCKETS_KEPT = 64;

/** Doubling from here ends just above the default limits of series and edges. */
const FIRST_SERIES = 43;

/** How many sums and histograms each bucket has. */
export interface BucketShape {
  readonly sums: number;
  readonly histograms: number;
  /** The first owner id in the pool. Tables that share a pool must use disjoint ranges. */
  readonly firstOwner: number;
}

export const bucketNumber = (timeMs: UnixMs): number => Math.floor(timeMs / BUCKET_MS);

/** The capacity reached by doubling `first` until `needed` fits. */
export const grownTo = (needed: number, first: number): number => {
  let capacity = first;
  while (capacity < needed) capacity *= 2;
  return capacity;
};

/**
 * The last {@link BUCKETS_KEPT} time buckets of many series, in flat arrays that grow by doubling. A bucket's slot is
 * its number modulo the ring size, so a late span finds its bucket until a newer one takes the slot.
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

  /** Upper bound of the memory that this many series need, without histograms. */
  static maxBytes(series: number, shape: Omit<BucketShape, 'firstOwner'>): number {
    const slots = grownTo(series, FIRST_SERIES) * BUCKETS_KEPT;
    return slots * (4 + 8 * shape.sums + 4 * shape.histograms);
  }

  /** Allocates a series if necessary, and empties it. */
  begin(series: number): void {
    while (series >= this.#series) this.#grow();
    this.#numbers.fill(0, series * BUCKETS_KEPT, (series + 1) * BUCKETS_KEPT);
  }

  /** Finds or creates the slot of a bucket. @returns -1: a newer bucket has taken it */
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

  number(slot: number): number {
    return this.#numbers[slot]!;
  }

  add(slot: number, sum: number, amount: number): void {
    const at = slot * this.#shape.sums + sum;
    this.#sums[at] = this.#sums[at]! + amount;
  }

  sum(slot: number, sum: number): number {
    return this.#sums[slot * this.#shape.sums + sum]!;
  }

  /** The page of a slot's histogram, allocated if necessary. */
  page(slot: number, histogram: number): number {
    const at = slot * this.#shape.histograms + histogram;
    const owner = this.#shape.firstOwner + at;
    const page = this.#pages[at]! - 1;
    if (page >= 0 && this.#pool.isHeld(page, owner)) return page;
    const taken = this.#pool.take(owner);
    this.#pages[at] = taken + 1;
    return taken;
  }

  /** The page of a slot's histogram; -1: there is none, or it was reused. */
  pageIfHeld(slot: number, histogram: number): number {
    const at = slot * this.#shape.histograms + histogram;
    const page = this.#pages[at]! - 1;
    return page >= 0 && this.#pool.isHeld(page, this.#shape.firstOwner + at) ? page : -1;
  }

  /** The slots of a series whose bucket numbers are between `from` and `to`, inclusive. */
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
