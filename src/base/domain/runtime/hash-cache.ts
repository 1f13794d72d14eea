// SPDX-License-Identifier: Apache-2.0

/** The number of slots in a set. */
const WAYS = 8;
/** A new entry starts in the middle of its set. Only a second use moves it to the front. */
const NEW_WAY = WAYS / 2;

/**
 * Caches the result of a pure function of a text. The key is a seeded 53-bit hash, because the text itself may contain
 * user data.
 *
 * The cache is set-associative and allocates nothing for an entry: the hash selects a set of slots, which is kept with
 * the most recently used entry first. New entries replace only the back half of a set, so a flood of texts that never
 * repeat cannot evict the front half.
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

  /** Call it only for a hash that {@link get} did not find. */
  set(hash: number, value: Value): Value {
    const first = hash & this.#mask;
    this.#insert(first + NEW_WAY, first + WAYS - 1, hash, value);
    return value;
  }

  /** Puts an entry into slot `to`. The entries after it move back by one, and the one in `overwritten` is dropped. */
  #insert(to: number, overwritten: number, hash: number, value: Value | undefined): void {
    for (let at = overwritten; at > to; at -= 1) {
      this.#hashes[at] = this.#hashes[at - 1] ?? -1;
      this.#values[at] = this.#values[at - 1];
    }
    this.#hashes[to] = hash;
    this.#values[to] = value;
  }
}
