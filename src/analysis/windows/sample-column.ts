// SPDX-License-Identifier: Apache-2.0

/** Room for so many samples is added at a time: ten thousand series cannot afford to double. */
const SPARE = 16;
const NO_ROWS = new Int32Array(0);

const widthOf = (withGaps: boolean): number => (withGaps ? 3 : 2);

/** True when 32 bits tell exactly how far a number is from another. */
const isNear = (number: number, origin: number): boolean =>
  origin + ((number - origin) | 0) === number;

/**
 * Samples in time order, row after row in one array, at most `limit` of them. Milliseconds and bytes are kept as
 * distances from one sample, in 32 bits; a column that would lose anything by that takes 64.
 */
export class SampleColumn {
  readonly #limit: number;
  readonly #width: number;
  #rows: Int32Array | Float64Array = NO_ROWS;
  #originMs = 0;
  #originValue = 0;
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
    return this.#originMs + (this.#rows[index * this.#width] as number);
  }

  /** Value of a sample, 0 being the oldest. */
  value(index: number): number {
    return this.#originValue + (this.#rows[index * this.#width + 1] as number);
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
    const fits =
      this.#rows instanceof Float64Array ||
      (isNear(timeMs, this.#originMs) && isNear(value, this.#originValue) && isNear(gapMs, 0));
    if (end === this.#rows.length || !fits) this.#makeRoom(timeMs, value, gapMs);
    if (at < end) this.#rows.copyWithin(at + width, at, end);
    this.#rows[at] = timeMs - this.#originMs;
    this.#rows[at + 1] = value - this.#originValue;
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

  /** Writes all rows anew, so that a sample finds room and loses nothing. */
  #makeRoom(timeMs: number, value: number, gapMs: number): void {
    const width = this.#width;
    let isNarrow = isNear(gapMs, 0) && Number.isFinite(value);
    for (let index = 0; isNarrow && index < this.#length; index += 1) {
      isNarrow =
        isNear(this.time(index), timeMs) &&
        isNear(this.value(index), value) &&
        isNear(this.gap(index), 0);
    }
    const cells = Math.min(this.#limit, this.#length + SPARE) * width;
    const rows = isNarrow ? new Int32Array(cells) : new Float64Array(cells);
    const [originMs, originValue] = isNarrow ? [timeMs, value] : [0, 0];
    for (let index = 0; index < this.#length; index += 1) {
      rows[index * width] = this.time(index) - originMs;
      rows[index * width + 1] = this.value(index) - originValue;
      if (width > 2) rows[index * width + 2] = this.gap(index);
    }
    this.#rows = rows;
    this.#originMs = originMs;
    this.#originValue = originValue;
  }
}
