// SPDX-License-Identifier: Apache-2.0

/** The array grows by this many samples: with ten thousand series, doubling would waste too much. */
const SPARE = 16;
const NO_ROWS = new Int32Array(0);

const widthOf = (withGaps: boolean): number => (withGaps ? 3 : 2);

/** Whether the difference of two numbers is exactly a 32-bit integer. */
const isNear = (number: number, origin: number): boolean =>
  origin + ((number - origin) | 0) === number;

/**
 * At most `limit` samples in time order, as rows of one array. Times and values are stored as 32-bit offsets from one
 * sample, or as 64-bit floats if offsets would lose precision.
 */
export class SampleColumn {
  readonly #limit: number;
  readonly #width: number;
  #rows: Int32Array | Float64Array = NO_ROWS;
  #originMs = 0;
  #originValue = 0;
  #length = 0;

  /** @param withGaps whether each sample also stores a {@link gap} */
  constructor(limit: number, withGaps: boolean) {
    this.#limit = limit;
    this.#width = widthOf(withGaps);
  }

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

  /** The gap that was inserted with the sample; 0 in a column without gaps. */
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

  /** The caller must ensure that the index keeps the time order, and that the column is not full. */
  insert(index: number, timeMs: number, value: number, gapMs = 0): void {
    const width = this.#width;
    const at = index * width;
    const end = this.#length * width;
    const fits =
      this.#rows instanceof Float64Array ||
      (isNear(timeMs, this.#originMs) && isNear(value, this.#originValue) && isNear(gapMs, 0));
    if (end === this.#rows.length || !fits) this.#reallocate(timeMs, value, gapMs);
    if (at < end) this.#rows.copyWithin(at + width, at, end);
    this.#rows[at] = timeMs - this.#originMs;
    this.#rows[at + 1] = value - this.#originValue;
    if (width > 2) this.#rows[at + 2] = gapMs;
    this.#length += 1;
  }

  drop(index: number, count = 1): void {
    const width = this.#width;
    this.#rows.copyWithin(index * width, (index + count) * width, this.#length * width);
    this.#length -= count;
  }

  dropOldest(count: number): void {
    if (count > 0) this.drop(0, count);
  }

  /** Rewrites all rows so that one more sample fits without loss of precision. */
  #reallocate(timeMs: number, value: number, gapMs: number): void {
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
