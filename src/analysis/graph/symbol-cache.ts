// SPDX-License-Identifier: Apache-2.0

const SLOTS = 2 ** 14;
const MASK = SLOTS - 1;
/** Fuller than this, probes get long, and the cache begins anew. */
const MAX_ENTRIES = SLOTS / 2;

/**
 * Remembers which number belongs to two numbers of a request's symbols, so that text is looked up
 * only once per generation. It may forget everything at any time.
 */
export class SymbolCache {
  readonly #first = new Uint32Array(SLOTS);
  readonly #second = new Uint32Array(SLOTS);
  /** The number, plus one; 0: free. */
  readonly #values = new Uint32Array(SLOTS);
  #entries = 0;
  #generation = 0;

  /** Forgets everything when symbols have got other meanings. */
  begin(generation: number): void {
    if (generation === this.#generation) return;
    this.clear();
    this.#generation = generation;
  }

  /** Forgets everything. */
  clear(): void {
    this.#values.fill(0);
    this.#entries = 0;
  }

  /** Finds the number of a pair. @returns -1: unknown */
  get(first: number, second: number): number {
    let slot = slotOf(first, second);
    for (;;) {
      const value = this.#values[slot]!;
      if (value === 0) return -1;
      if (this.#first[slot] === first && this.#second[slot] === second) return value - 1;
      slot = (slot + 1) & MASK;
    }
  }

  /** Remembers the number of a pair that {@link get} did not find. */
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
