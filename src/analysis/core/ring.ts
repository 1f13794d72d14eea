// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

export interface RingShape {
  /** Length of a bucket. Buckets start at multiples of it. */
  readonly stepMs: number;
  readonly buckets: number;
  /** Numbers in each bucket. Default: 1. */
  readonly columns?: number;
  /** What a bucket holds until it is written. Default: 0. */
  readonly empty?: number;
}

/**
 * Sums in the newest time buckets, as 32-bit floats. It allocates once, with the first write.
 *
 * A write after the newest bucket advances the ring. A late write goes to its own bucket while the ring still has it,
 * and is dropped otherwise.
 */
export class Ring {
  readonly #stepMs: number;
  readonly #buckets: number;
  readonly #columns: number;
  readonly #empty: number;
  #cells: Float32Array | null = null;
  #newest = 0;

  constructor({ stepMs, buckets, columns = 1, empty = 0 }: RingShape) {
    this.#stepMs = stepMs;
    this.#buckets = buckets;
    this.#columns = columns;
    this.#empty = empty;
  }

  get isEmpty(): boolean {
    return this.#cells === null;
  }

  /** Start of the newest bucket. */
  get newestMs(): UnixMs {
    return this.#newest * this.#stepMs;
  }

  /** Whether a write at this time would be dropped. */
  isTooOld(timeMs: UnixMs): boolean {
    return timeMs < (this.#newest - this.#buckets + 1) * this.#stepMs;
  }

  /** Also forgets which bucket is the newest: for an owner that finds that the clock was set back. */
  clear(): void {
    this.#cells = null;
    this.#newest = 0;
  }

  copy(): Ring {
    const ring = new Ring({
      stepMs: this.#stepMs,
      buckets: this.#buckets,
      columns: this.#columns,
      empty: this.#empty,
    });
    ring.#cells = this.#cells?.slice() ?? null;
    ring.#newest = this.#newest;
    return ring;
  }

  /** @param other has the same shape */
  equals(other: Ring): boolean {
    const [own, cells] = [this.#cells, other.#cells];
    if (own === null || cells === null) return own === cells;
    return this.#newest === other.#newest && own.every((value, at) => value === cells[at]);
  }

  /** Advances to a time, and returns the offset of its bucket for {@link addAt}; -1: it is too old. */
  open(timeMs: UnixMs): number {
    const bucket = this.#bucketOf(timeMs);
    this.#cells ??= new Float32Array(this.#buckets * this.#columns).fill(this.#empty);
    if (bucket > this.#newest) {
      const reused = Math.min(bucket - this.#newest, this.#buckets);
      for (let age = 0; age < reused; age += 1) {
        const at = this.#offsetOf(bucket - age);
        this.#cells.fill(this.#empty, at, at + this.#columns);
      }
      this.#newest = bucket;
    }
    return bucket > this.#newest - this.#buckets ? this.#offsetOf(bucket) : -1;
  }

  /** For hot paths that write several columns of one bucket. */
  addAt(offset: number, value: number, column: number): void {
    if (offset >= 0) this.#cells![offset + column]! += value;
  }

  add(timeMs: UnixMs, value = 1, column = 0): void {
    this.addAt(this.open(timeMs), value, column);
  }

  set(timeMs: UnixMs, value: number, column = 0): void {
    const at = this.open(timeMs);
    if (at >= 0) this.#cells![at + column] = value;
  }

  /** Spreads one value for each column evenly over a period. A period without length counts at its end. */
  spread(fromMs: UnixMs, toMs: UnixMs, row: readonly number[]): void {
    if (toMs <= fromMs) {
      this.#addRow(toMs, row, 1);
      return;
    }
    const stepMs = this.#stepMs;
    const first = this.#bucketOf(Math.max(fromMs, toMs - this.#buckets * stepMs));
    for (let startMs = first * stepMs; startMs < toMs; startMs += stepMs) {
      const overlapMs = Math.min(toMs, startMs + stepMs) - Math.max(fromMs, startMs);
      this.#addRow(startMs, row, overlapMs / (toMs - fromMs));
    }
  }

  get(timeMs: UnixMs, column = 0): number {
    const bucket = this.#bucketOf(timeMs);
    if (this.#cells === null || bucket > this.#newest || this.isTooOld(timeMs)) return this.#empty;
    return this.#cells[this.#offsetOf(bucket) + column]!;
  }

  /** Adds up the buckets after that of `fromMs`, up to and including that of `toMs`. Adjacent periods share none. */
  sum(fromMs: UnixMs, toMs: UnixMs, column = 0): number {
    return this.#sum(this.#bucketOf(fromMs) + 1, this.#bucketOf(toMs), column, 0);
  }

  /** Adds to `start` every bucket that overlaps [`fromMs`, `toMs`). */
  sumOverlapping(fromMs: UnixMs, toMs: UnixMs, column = 0, start = 0): number {
    return this.#sum(this.#bucketOf(fromMs), Math.ceil(toMs / this.#stepMs) - 1, column, start);
  }

  #addRow(timeMs: UnixMs, row: readonly number[], share: number): void {
    const at = this.open(timeMs);
    for (let column = 0; column < row.length; column += 1)
      this.addAt(at, share * row[column]!, column);
  }

  #sum(from: number, to: number, column: number, start: number): number {
    const cells = this.#cells;
    const first = Math.max(from, this.#newest - this.#buckets + 1);
    const count = Math.min(to, this.#newest) - first + 1;
    if (cells === null || count <= 0) return start;
    let sum = start;
    for (let done = 0, at = this.#offsetOf(first) + column; done < count; done += 1) {
      sum += cells[at]!;
      at += this.#columns;
      if (at >= cells.length) at = column;
    }
    return sum;
  }

  #bucketOf(timeMs: UnixMs): number {
    return Math.floor(timeMs / this.#stepMs);
  }

  /** On a virtual clock that starts at 0, the oldest buckets have negative numbers. */
  #offsetOf(bucket: number): number {
    return ((bucket + this.#buckets) % this.#buckets) * this.#columns;
  }
}
