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
  readonly #slots: Uint16Array;
  readonly #mask: number;
  readonly #multiplier: number;
  readonly #lengths: Uint8Array;
  /** First word of each key in {@link #words}. */
  readonly #starts: Uint32Array;
  /** The keys in words of four bytes, without their last ones, which are in {@link #tails}. */
  readonly #words: Uint32Array;
  readonly #tails: Uint32Array;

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
    this.#slots = new Uint16Array(slots);
    this.#lengths = new Uint8Array(keys.length + 1);
    this.#starts = new Uint32Array(keys.length + 1);
    this.#tails = new Uint32Array(keys.length + 1);
    this.#words = new Uint32Array(keys.reduce((sum, key) => sum + (key.length >>> 2), 0));
    const views = keys.map((key) => new DataView(key.buffer, key.byteOffset, key.length));
    this.#multiplier = bestMultiplier(views, this.#mask);
    let used = 0;
    for (const [index, view] of views.entries()) {
      const length = view.byteLength;
      this.#ids.set(this.names[index]!, index + 1);
      this.#starts[index + 1] = used;
      this.#lengths[index + 1] = length;
      this.#tails[index + 1] = tailWord(view, 0, length);
      for (let pos = 0; pos + 4 <= length; pos += 4)
        this.#words[used++] = view.getUint32(pos, true);
      let slot = hashOf(view, 0, length, this.#multiplier) & this.#mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & this.#mask;
      this.#slots[slot] = index + 1;
    }
  }

  /** Gives the id of a key, from 1; 0 if it is not in the set. */
  id(name: string): number {
    return this.#ids.get(name) ?? 0;
  }

  /** Gives the id of the key whose bytes are at an offset, which the caller checks; 0 if there is none. */
  find(view: DataView, offset: number, length: number): number {
    let slot = hashOf(view, offset, length, this.#multiplier) & this.#mask;
    for (;;) {
      const id = this.#slots[slot]!;
      if (id === 0) return 0;
      if (this.#lengths[id] === length && this.#isKey(id, view, offset)) return id;
      slot = (slot + 1) & this.#mask;
    }
  }

  #isKey(id: number, view: DataView, offset: number): boolean {
    const length = this.#lengths[id]!;
    if (this.#tails[id] !== tailWord(view, offset, length)) return false;
    const words = this.#words;
    let at = this.#starts[id]!;
    for (let pos = offset; pos <= offset + length - 4; pos += 4) {
      if (words[at++] !== view.getUint32(pos, true)) return false;
    }
    return true;
  }
}

/** Hashes the length, the beginning and the end. */
const hashOf = (view: DataView, offset: number, length: number, multiplier: number): number => {
  const head = length >= 4 ? view.getUint32(offset, true) : 0;
  const mixed = Math.imul(head ^ length, 0x85ebca6b) ^ tailWord(view, offset, length);
  return Math.imul(mixed ^ (mixed >>> 15), multiplier) >>> 16;
};

const bestMultiplier = (keys: readonly DataView[], mask: number): number => {
  let best = 1;
  let fewest = Number.POSITIVE_INFINITY;
  for (let attempt = 0; attempt < ATTEMPTS && fewest > 0; attempt += 1) {
    const multiplier = Math.imul(2 * attempt + 1, 0x9e3779b1) | 1;
    const taken = new Set(keys.map((key) => hashOf(key, 0, key.byteLength, multiplier) & mask));
    const shared = keys.length - taken.size;
    if (shared < fewest) {
      fewest = shared;
      best = multiplier;
    }
  }
  return best;
};
