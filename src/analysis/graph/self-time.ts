// SPDX-License-Identifier: Apache-2.0

/** Children of one span beyond which its self time is not computed. */
export const MAX_CHILDREN = 256;
/** Up to here an insertion is faster than the engine's sort. */
const INSERTION = 24;

/**
 * Computes how much of a span no child covers: its duration minus the union of the children's
 * intervals, clipped to the span. Starts and ends are sorted apart: where as many intervals have
 * ended as have begun, none is open.
 *
 * Cost: O(k log k) for k children, without allocating.
 */
export class SelfTime {
  readonly #starts = new Float64Array(MAX_CHILDREN);
  readonly #ends = new Float64Array(MAX_CHILDREN);
  #durationNs = 0;
  #children = 0;
  #isOverfull = false;

  /** Begins a span. */
  begin(durationNs: number): void {
    this.#durationNs = durationNs;
    this.#children = 0;
    this.#isOverfull = false;
  }

  /** Adds a child. @param startNs after the start of the span; may be negative */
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

  /** Gives the self time in nanoseconds; negative: there were too many children. */
  selfNs(): number {
    if (this.#isOverfull) return -1;
    const count = this.#children;
    if (count === 0) return this.#durationNs;
    sort(this.#starts, count);
    sort(this.#ends, count);
    let covered = 0;
    let open = 0;
    let from = 0;
    for (let start = 0, end = 0; end < count; ) {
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
