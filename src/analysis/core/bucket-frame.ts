// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** How many of the newest buckets still accept samples: a retried batch arrives after its successors. */
export const OPEN_BUCKETS = 16;

/** Slots added at a time. A full frame has as many beyond its window. */
const SPARE = 8;

/** A window over time: buckets of `resolutionMs`, of which the newest `windowBuckets` are kept. */
export interface WindowSpec {
  readonly resolutionMs: number;
  readonly windowBuckets: number;
}

/** The contiguous part of a frame that is inside a window. */
export interface BucketRange {
  /** Slot of the oldest bucket. */
  readonly from: number;
  /** Slot after the newest bucket. */
  readonly to: number;
  readonly startMs: UnixMs;
}

/**
 * Stores the columns of a bucketed series contiguously, so that a window is a `subarray` and never a copy.
 *
 * ```
 *   base        first                    newest     capacity
 *    | headroom   | the window             | free      |
 * ```
 * When `newest` reaches the capacity, the window moves to the front. Buckets start at multiples of the step. All
 * columns share one array, because each typed array has the overhead of fifty values.
 */
export class BucketFrame {
  readonly stepMs: number;
  readonly windowBuckets: number;
  readonly #open: number;
  readonly #columns: number;
  #cells = new Float64Array(0);
  #capacity = 0;
  #base = 0;
  #first = 0;
  #newest = 0;
  #empty: boolean = true;

  /** An unwritten bucket holds 0 in each column. */
  constructor(spec: WindowSpec, columns: number) {
    this.stepMs = spec.resolutionMs;
    this.windowBuckets = spec.windowBuckets;
    this.#open = Math.min(OPEN_BUCKETS, spec.windowBuckets);
    this.#columns = columns;
  }

  /** Returns the most bytes that a frame of this shape may ever hold. */
  static maxBytes(windowBuckets: number, columns: number): number {
    return (windowBuckets + SPARE) * Float64Array.BYTES_PER_ELEMENT * columns;
  }

  get(column: number, slot: number): number {
    return this.#cells[column * this.#capacity + slot] as number;
  }

  set(column: number, slot: number, value: number): void {
    this.#cells[column * this.#capacity + slot] = value;
  }

  /** The result is valid until the next bucket is opened. */
  column(column: number, { from, to }: BucketRange): Float64Array {
    const start = column * this.#capacity;
    return this.#cells.subarray(start + from, start + to);
  }

  bucketOf(timeMs: UnixMs): number {
    return Math.floor(timeMs / this.stepMs);
  }

  /** Whether the bucket still accepts samples: it is new, or among the newest. */
  isOpen(bucket: number): boolean {
    return this.#empty || bucket > this.#newest - this.#open;
  }

  /** Allocates the slot of an open bucket and returns it. */
  open(bucket: number): number {
    if (this.#empty) this.#restart(bucket);
    else if (bucket > this.#newest) this.#advance(bucket);
    else if (bucket < this.#first) this.#first = bucket;
    return bucket - this.#base;
  }

  /** Returns the newest `windowBuckets` buckets, or `null` when nothing was ever written. */
  range(windowBuckets: number): BucketRange | null {
    if (this.#empty) return null;
    const first = Math.max(this.#first, this.#newest - windowBuckets + 1);
    return {
      from: first - this.#base,
      to: this.#newest + 1 - this.#base,
      startMs: first * this.stepMs,
    };
  }

  dropBefore(bucket: number): void {
    if (this.#empty || bucket <= this.#first) return;
    if (bucket > this.#newest) {
      this.#empty = true;
      return;
    }
    // Cleared, not only hidden: an open bucket may be written again.
    this.#clear(this.#first - this.#base, bucket - this.#base);
    this.#first = bucket;
  }

  #restart(bucket: number): void {
    this.#empty = false;
    // Headroom for the open buckets before the first one, which may still arrive out of order.
    this.#base = bucket - this.#open + 1;
    this.#first = bucket;
    this.#newest = bucket;
    this.#move(this.#open, this.#capacity);
  }

  #advance(bucket: number): void {
    if (bucket - this.#newest >= this.windowBuckets) {
      this.#restart(bucket);
      return;
    }
    this.#newest = bucket;
    this.#first = Math.max(this.#first, bucket - this.windowBuckets + 1);
    if (bucket - this.#base < this.#capacity) return;
    const base = Math.max(this.#base, Math.min(this.#first, bucket - this.#open + 1));
    const shift = base - this.#base;
    this.#base = base;
    this.#move(bucket - base + 1, shift);
  }

  /** Drops the first `shift` slots, and ensures `needed` slots plus some spare ones. */
  #move(needed: number, shift: number): void {
    const cells = this.#cells;
    const before = this.#capacity;
    this.#capacity = Math.max(before, Math.min(this.windowBuckets, needed) + SPARE);
    if (this.#capacity > before) this.#cells = new Float64Array(this.#columns * this.#capacity);
    const kept = Math.max(0, before - shift);
    for (let part = 0; kept > 0 && part < this.#columns; part += 1) {
      const start = part * before + shift;
      this.#cells.set(cells.subarray(start, start + kept), part * this.#capacity);
    }
    this.#clear(kept, this.#capacity);
  }

  #clear(from: number, to: number): void {
    for (let part = 0; part < this.#columns; part += 1) {
      const start = part * this.#capacity;
      this.#cells.fill(0, start + from, start + to);
    }
  }
}
