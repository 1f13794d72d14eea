// SPDX-License-Identifier: Apache-2.0

const SLOTS = 2 ** 14;
const MASK = SLOTS - 1;
/** Beyond this, probe sequences get long, so the cache is cleared. */
const MAX_ENTRIES = SLOTS / 2;

/**
 * Maps a pair of numbers made of an export request's symbols to an id, so that text is looked up only once per
 * generation of symbols. It may be cleared at any time.
 */
export class SymbolCache {
  readonly #first = new Uint32Array(SLOTS);
  readonly #second = new Uint32Array(SLOTS);
  /** The id, plus one; 0: free. */
  readonly #values = new Uint32Array(SLOTS);
  #entries = 0;
  #generation = 0;

  /** Symbols change their meaning with each generation. */
  begin(generation: number): void {
    if (generation === this.#generation) return;
    this.clear();
    this.#generation = generation;
  }

  clear(): void {
    this.#values.fill(0);
    this.#entries = 0;
  }

  /** @returns -1: not cached */
  get(first: number, second: number): number {
    let slot = slotOf(first, second);
    for (;;) {
      const value = this.#values[slot]!;
      if (value === 0) return -1;
      if (this.#first[slot] === first && this.#second[slot] === second) return value - 1;
      slot = (slot + 1) & MASK;
    }
  }

  /** Only for a pair that {@link get} did not find. */
  set(first: number, second: number, value: number): void {
    if (this.#entries === MAX_ENTRIES) this.clear();
    let slot = slotOf(first, second);
    while (this.#values[slot] !== 0) slot = (slot + 1) & MASK;
    this.#first[slot] = first;
    this.#second[slot] = second;
    this.#values[slot] = value + 1;
    this.#entries += 1;
  }
}

const slotOf = (first: number, second: number): number => {
  const mixed = Math.imul(first ^ Math.imul(second, 0x85ebca6b), 0x9e3779b1);
  return (mixed ^ (mixed >>> 15)) & MASK;
};
