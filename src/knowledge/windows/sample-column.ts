// SPDX-License-Identifier: Apache-2.0

/** Room for so many samples is added at a time: ten thousand series cannot afford to double. */
const SPARE = 8;
const NO_ROWS = new Float64Array(0);

const widthOf = (withGaps: boolean): number => (withGaps ? 3 : 2);

/** Samples in time order, row after row in one array, at most `limit` of them. */
export class SampleColumn {
  readonly #limit: number;
  readonly #width: number;
  #rows = NO_ROWS;
  #length = 0;

  /** `withGaps`: each sample also carries a distance, see {@link gap}. */
  constructor(limit: number, withGaps: boolean) {
    this.#limit = limit;
    this.#width = widthOf(withGaps);
  }

  /** Returns the most bytes that a column of this limit may hold. */
  static maxBytes(limit: number, withGaps: boolean): number {
    return limit * widthOf(withGaps) * Float64Array.BYTES_PER_ELEMENT;
  }

  get length(): number {
    return this.#length;
  }

  get isFull(): boolean {
    return this.#length >= this.#limit;
  }

  /** Time of a sample, 0 being the oldest. */
  time(index: number): number {
    return this.#rows[index * this.#width] as number;
  }

  /** Value of a sample, 0 being the oldest. */
  value(index: number): number {
    return this.#rows[index * this.#width + 1] as number;
  }

  /** The distance given with the sample; 0 without gaps. */
  gap(index: number): number {
    return this.#width > 2 ? (this.#rows[index * this.#width + 2] as number) : 0;
  }

  /** Index of the first sample not before a time; `length` when there is none. */
  lowerBound(timeMs: number): number {
    let low = 0;
    let high = this.#length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.time(middle) < timeMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Puts a sample at an index, which keeps the order; the caller has made sure that it is not full. */
  insert(index: number, timeMs: number, value: number, gapMs = 0): void {
    const width = this.#width;
    const at = index * width;
    const end = this.#length * width;
    if (end === this.#rows.length) {
      const longer = new Float64Array(Math.min(this.#limit, this.#length + SPARE) * width);
      longer.set(this.#rows);
      this.#rows = longer;
    }
    if (at < end) this.#rows.copyWithin(at + width, at, end);
    this.#rows[at] = timeMs;
    this.#rows[at + 1] = value;
    if (width > 2) this.#rows[at + 2] = gapMs;
    this.#length += 1;
  }

  /** Drops samples from an index on. */
  drop(index: number, count = 1): void {
    const width = this.#width;
    this.#rows.copyWithin(index * width, (index + count) * width, this.#length * width);
    this.#length -= count;
  }

  /** Drops the oldest samples. */
  dropOldest(count: number): void {
    if (count > 0) this.drop(0, count);
  }
}
