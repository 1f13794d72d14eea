// SPDX-License-Identifier: Apache-2.0

/** The self time of a span with more children is not computed. */
export const MAX_CHILDREN = 256;
/** Up to this length, insertion sort is faster than the built-in sort. */
const INSERTION = 24;

/**
 * Computes a span's self time: its duration minus the union of its children's intervals, clipped to the span. Starts
 * and ends are sorted separately: wherever as many intervals have ended as have begun, none is open. Takes O(k log k)
 * for k children and does not allocate.
 */
export class SelfTime {
  readonly #starts = new Float64Array(MAX_CHILDREN);
  readonly #ends = new Float64Array(MAX_CHILDREN);
  #durationNs = 0;
  #children = 0;
  #isOverfull = false;

  begin(durationNs: number): void {
    this.#durationNs = durationNs;
    this.#children = 0;
    this.#isOverfull = false;
  }

  /** @param startNs relative to the start of the span; may be negative */
  add(startNs: number, durationNs: number): void {
    const start = Math.max(0, startNs);
    const end = Math.min(this.#durationNs, startNs + durationNs);
    if (end <= start) return;
    if (this.#children === MAX_CHILDREN) {
      this.#isOverfull = true;
      return;
    }
    this.#starts[this.#children] = start;
    this.#ends[this.#children] = end;
    this.#children += 1;
  }

  /** Negative: there were too many children. */
  selfNs(): number {
    if (this.#isOverfull) return -1;
    const count = this.#children;
    if (count === 0) return this.#durationNs;
    sort(this.#starts, count);
    sort(this.#ends, count);
    let covered = 0;
    let open = 0;
    let from = 0;
    for (let start = 0, end = 0; end < count;) {
      if (start < count && this.#starts[start]! <= this.#ends[end]!) {
        if (open === 0) from = this.#starts[start]!;
        open += 1;
        start += 1;
      } else {
        open -= 1;
        if (open === 0) covered += this.#ends[end]! - from;
        end += 1;
      }
    }
    return Math.max(0, this.#durationNs - covered);
  }
}

const sort = (values: Float64Array, count: number): void => {
  if (count > INSERTION) {
    values.subarray(0, count).sort();
    return;
  }
  for (let index = 1; index < count; index += 1) {
    const value = values[index]!;
    let at = index;
    for (; at > 0 && values[at - 1]! > value; at -= 1) values[at] = values[at - 1]!;
    values[at] = value;
  }
};
