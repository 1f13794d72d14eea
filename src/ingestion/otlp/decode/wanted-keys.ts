// SPDX-License-Identifier: Apache-2.0
import { tailWord } from './tail-word.ts';

/** No policy needs more, and ids fit into 16 bits with a wide margin. */
const MAX_KEYS = 1_024;
/** Slots per key: most keys that are not wanted end at a free slot. */
const SLOTS_PER_KEY = 8;
const MIN_SLOTS = 64;
/** Multipliers that are tried; the one with the fewest keys off their own slot is taken. */
const ATTEMPTS = 64;

/**
 * @param texts keys whose values hardly ever repeat, such as addresses of pages: they get no symbols
 * @throws RangeError for more than 1,024 keys, or a key longer than 255 bytes
 */
export const wantedKeys = (names: readonly string[], texts: readonly string[] = []): WantedKeys =>
  new WantedKeys(names, texts);

/**
 * A set of attribute keys, compiled so that the key of an attribute is found from its bytes. The hash
 * reads the length, the beginning and the end, so that one look rules most keys out.
 *
 * Attributes of spans, events, links and log records with other keys make no row, and their values are
 * not even checked: what nobody reads costs the sender nothing of the rest. Attributes of resources,
 * scopes and points are always rows, since all of them tell series apart.
 */
export class WantedKeys {
  /** The keys, each once; the id of `names[i]` is `i + 1`. */
  readonly names: readonly string[];
  /** Values of keys with an id up to this one get symbols. */
  readonly lastSymbolic: number;
  readonly #ids = new Map<string, number>();
  /** Where a key begins in {@link #words}; 0: free. */
  readonly #slots: number[];
  readonly #mask: number;
  readonly #multiplier: number;
  /** For each key: its id, its length, its last and first four bytes, and its place in `#middles`. Plain arrays need fewer checks than typed ones. */
  readonly #words = [0];
  /** The bytes in between, eight to a double. A name has neither the bits of a NaN nor eight NULs, so `===` compares bytes. */
  readonly #middles: number[] = [];

  constructor(names: readonly string[], texts: readonly string[]) {
    const symbolic = new Set(names);
    this.lastSymbolic = symbolic.size;
    this.names = [...new Set([...symbolic, ...texts])];
    const encoder = new TextEncoder();
    const keys = this.names.map((name) => encoder.encode(name));
    if (keys.length > MAX_KEYS || keys.some((key) => key.length > 255)) {
      throw new RangeError(`at most ${MAX_KEYS} keys of at most 255 bytes can be wanted`);
    }
    let slots = MIN_SLOTS;
    while (slots < keys.length * SLOTS_PER_KEY) slots *= 2;
    this.#mask = slots - 1;
    this.#slots = Array.from({ length: slots }, () => 0);
    const views = keys.map((key) => new DataView(key.buffer, key.byteOffset, key.length));
    this.#multiplier = bestMultiplier(views, this.#mask);
    for (const [index, view] of views.entries()) {
      const length = view.byteLength;
      this.#ids.set(this.names[index]!, index + 1);
      let slot = hashOfKey(view, this.#multiplier) & this.#mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & this.#mask;
      this.#slots[slot] = this.#words.length;
      this.#words.push(index + 1, length, tailWord(view, 0, length), headWord(view, 0, length));
      this.#words.push(this.#middles.length);
      for (let pos = 4; pos < length - 4; pos += 8)
        this.#middles.push(view.getFloat64(Math.min(pos, length - 8), true));
    }
  }

  /** Gives the id of a key, from 1; 0 if it is not in the set. */
  id(name: string): number {
    return this.#ids.get(name) ?? 0;
  }

  /** Gives the id of the key whose bytes are at an offset, which the caller checks; 0 if there is none. */
  find(view: DataView, offset: number, length: number): number {
    const tail = tailWord(view, offset, length);
    const head = headWord(view, offset, length);
    const words = this.#words;
    for (let slot = hashOf(head, tail, length, this.#multiplier); ; slot += 1) {
      const start = this.#slots[slot & this.#mask]!;
      if (start === 0) return 0;
      if (words[start + 1] !== length || words[start + 2] !== tail || words[start + 3] !== head)
        continue;
      if (this.#hasMiddle(view, offset, offset + length, words[start + 4]!)) return words[start]!;
    }
  }

  #hasMiddle(view: DataView, offset: number, end: number, first: number): boolean {
    const middles = this.#middles;
    for (let pos = offset + 4, at = first; pos < end - 4; pos += 8, at += 1)
      if (middles[at] !== view.getFloat64(Math.min(pos, end - 8), true)) return false;
    return true;
  }
}

const headWord = (view: DataView, offset: number, length: number): number =>
  length >= 4 ? view.getInt32(offset, true) : 0;

/** Hashes the length, the beginning and the end. */
const hashOf = (head: number, tail: number, length: number, multiplier: number): number => {
  const mixed = Math.imul(head ^ length, 0x85ebca6b) ^ tail;
  return Math.imul(mixed ^ (mixed >>> 15), multiplier) >>> 16;
};

const hashOfKey = (key: DataView, multiplier: number): number =>
  hashOf(
    headWord(key, 0, key.byteLength),
    tailWord(key, 0, key.byteLength),
    key.byteLength,
    multiplier,
  );

const bestMultiplier = (keys: readonly DataView[], mask: number): number => {
  let best = 1;
  let fewest = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < ATTEMPTS && fewest > 0; attempt += 1) {
    const multiplier = Math.imul(2 * attempt + 1, 0x9e3779b1) | 1;
    const taken = new Set(keys.map((key) => hashOfKey(key, multiplier) & mask));
    const shared = keys.length - taken.size;
    if (shared < fewest) {
      fewest = shared;
      best = multiplier;
    }
  }
  return best;
};
