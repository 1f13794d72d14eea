// SPDX-License-Identifier: Apache-2.0

const SLOTS = 2 ** 14;
const CELLS = 4;
const MASK = (SLOTS - 1) * CELLS;
/** Beyond this, probe sequences get long, so the cache is cleared. */
const MAX_ENTRIES = SLOTS / 2;

/**
 * Maps a pair of numbers made of an export request's symbols to an id, so that text is looked up only once per
 * generation of symbols. It may be cleared at any time.
 */
export class SymbolCache {
  /** For each slot, in one line of the CPU cache: the pair, and the id plus one (0: free). */
  readonly #cells = new Int32Array(SLOTS * CELLS);
  #entries = 0;
  #generation = 0;

  /** Symbols change their meaning with each generation. */
  begin(generation: number): void {
    if (generation === this.#generation) return;
    this.clear();
    this.#generation = generation;
  }

  clear(): void {
    this.#cells.fill(0);
    this.#entries = 0;
  }

  /** @returns -1: not cached */
  get(first: number, second: number): number {
    const cells = this.#cells;
    for (let at = slotOf(first, second); ; at = (at + CELLS) & MASK) {
      const value = cells[at + 2]!;
      if (value === 0 || (cells[at] === (first | 0) && cells[at + 1] === (second | 0)))
        return value - 1;
    }
  }

  /** Only for a pair that {@link get} did not find. */
  set(first: number, second: number, value: number): void {
    if (this.#entries === MAX_ENTRIES) this.clear();
    const cells = this.#cells;
    let at = slotOf(first, second);
    while (cells[at + 2] !== 0) at = (at + CELLS) & MASK;
    cells[at] = first;
    cells[at + 1] = second;
    cells[at + 2] = value + 1;
    this.#entries += 1;
  }
}

const slotOf = (first: number, second: number): number => {
  const mixed = Math.imul(first ^ Math.imul(second, 0x85ebca6b), 0x9e3779b1);
  return (mixed ^ (mixed >>> 15)) & MASK;
};
