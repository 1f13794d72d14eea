// SPDX-License-Identifier: Apache-2.0

const WAYS = 8;
/** Where a new entry begins in its set. Only a second use moves it further up. */
const NEW_WAY = WAYS / 2;

/**
 * Remembers what a pure function made of a text, by a seeded 53-bit hash of that text, which may contain values.
 *
 * It allocates nothing for an entry. Texts that never repeat replace only each other and those used least recently, so
 * no flood of them evicts the half that is in use.
 */
export class HashCache<Value> {
  readonly #hashes: Float64Array;
  readonly #values: (Value | undefined)[];
  readonly #mask: number;

  /** @param entries a power of two, at least 8 */
  constructor(entries: number) {
    this.#hashes = new Float64Array(entries).fill(-1);
    this.#values = new Array(entries).fill(undefined);
    this.#mask = entries - WAYS;
  }

  get(hash: number): Value | undefined {
    const first = hash & this.#mask;
    for (let at = first; at < first + WAYS; at += 1) {
      if (this.#hashes[at] !== hash) continue;
      const value = this.#values[at];
      if (at > first) this.#insert(first, at, hash, value);
      return value;
    }
    return undefined;
  }

  /** Only for a hash that {@link get} did not find. */
  set(hash: number, value: Value): Value {
    const first = hash & this.#mask;
    this.#insert(first + NEW_WAY, first + WAYS - 1, hash, value);
    return value;
  }

  #insert(to: number, overwritten: number, hash: number, value: Value | undefined): void {
    for (let at = overwritten; at > to; at -= 1) {
      this.#hashes[at] = this.#hashes[at - 1] ?? -1;
      this.#values[at] = this.#values[at - 1];
    }
    this.#hashes[to] = hash;
    this.#values[to] = value;
  }
}
