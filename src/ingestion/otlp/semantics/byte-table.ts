// SPDX-License-Identifier: Apache-2.0
/**
 * A bounded map with keys of bytes: exact, without a string and without an object per look-up.
 *
 * As `JournaledLru` it keeps two generations of half the cap each; what is used moves to the young
 * one, and when that is full the old one goes as a whole. Two keys are equal only when all their bytes
 * are; the hash is seeded, so that nobody can prepare keys that collide.
 */
import { randomInt } from 'node:crypto';

/** Bytes of keys in both generations together, for each entry: the usual key has less. */
const BYTES_PER_ENTRY = 512;
const MIN_STORE = 4_096;
/** A power of two, as all capacities are. */
const MIN_ENTRIES = 64;

class Generation<Value> {
  readonly maxEntries: number;
  readonly maxBytes: number;
  #capacity = 0;
  #mask = 0;
  /** 1 + number of the entry; 0: free. */
  #slots = new Int32Array(1);
  #hashes = new Uint32Array(0);
  #offsets = new Uint32Array(0);
  #lengths = new Uint32Array(0);
  #store = new Uint8Array(0);
  #used = 0;
  #values: Value[] = [];

  constructor(maxEntries: number) {
    this.maxEntries = maxEntries;
    this.maxBytes = maxEntries * BYTES_PER_ENTRY;
  }

  get size(): number {
    return this.#values.length;
  }

  /** True when an entry with a key of this length must wait for an empty generation. */
  isFull(length: number): boolean {
    return (
      this.#values.length === this.maxEntries ||
      (this.#used > 0 && this.#used + length > this.maxBytes)
    );
  }

  find(hash: number, key: Uint8Array, length: number): Value | undefined {
    for (let slot = hash & this.#mask; ; slot = (slot + 1) & this.#mask) {
      const entry = this.#slots[slot]! - 1;
      if (entry < 0) return undefined;
      if (this.#hashes[entry] !== hash || this.#lengths[entry] !== length) continue;
      if (this.#isKey(this.#offsets[entry]!, key, length)) return this.#values[entry];
    }
  }

  add(hash: number, key: Uint8Array, length: number, value: Value): void {
    if (this.#values.length === this.#capacity) this.#grow();
    const entry = this.#values.push(value) - 1;
    this.#fillSlot(hash, entry);
    this.#hashes[entry] = hash;
    this.#offsets[entry] = this.#used;
    this.#lengths[entry] = length;
    this.#reserve(this.#used + length);
    for (let index = 0; index < length; index += 1) this.#store[this.#used + index] = key[index]!;
    this.#used += length;
  }

  clear(): void {
    this.#slots.fill(0);
    this.#values = [];
    this.#used = 0;
  }

  #fillSlot(hash: number, entry: number): void {
    let slot = hash & this.#mask;
    while (this.#slots[slot] !== 0) slot = (slot + 1) & this.#mask;
    this.#slots[slot] = entry + 1;
  }

  /** Doubles the room; half of the slots are always free. */
  #grow(): void {
    const capacity = Math.max(MIN_ENTRIES, 2 * this.#capacity);
    const grown = (before: Uint32Array): Uint32Array<ArrayBuffer> => {
      const after = new Uint32Array(capacity);
      after.set(before);
      return after;
    };
    this.#hashes = grown(this.#hashes);
    this.#offsets = grown(this.#offsets);
    this.#lengths = grown(this.#lengths);
    this.#capacity = capacity;
    this.#slots = new Int32Array(2 * capacity);
    this.#mask = 2 * capacity - 1;
    for (let entry = 0; entry < this.#values.length; entry += 1) {
      this.#fillSlot(this.#hashes[entry]!, entry);
    }
  }

  #isKey(offset: number, key: Uint8Array, length: number): boolean {
    const store = this.#store;
    for (let index = 0; index < length; index += 1) {
      if (store[offset + index] !== key[index]) return false;
    }
    return true;
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#store.length) return;
    const grown = new Uint8Array(Math.max(bytes, MIN_STORE, 2 * this.#store.length));
    grown.set(this.#store.subarray(0, this.#used));
    this.#store = grown;
  }
}

/** A bounded map from bytes to values. */
export class ByteTable<Value> {
  readonly #seed = randomInt(2 ** 32);
  #young: Generation<Value>;
  #old: Generation<Value>;
  /** Entries forgotten since the start. */
  evicted = 0;

  /** @param maxEntries at least 2 */
  constructor(maxEntries: number) {
    if (!(maxEntries >= 2)) throw new RangeError('`maxEntries` must be at least 2');
    this.#young = new Generation(Math.floor(maxEntries / 2));
    this.#old = new Generation(Math.floor(maxEntries / 2));
  }

  /** Entries held now; one that was used lately may be held twice. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /** Finds the value of the key in the first `length` bytes, and keeps it for longer. */
  get(key: Uint8Array, length: number): Value | undefined {
    const hash = this.#hash(key, length);
    const young = this.#young.find(hash, key, length);
    if (young !== undefined) return young;
    const old = this.#old.find(hash, key, length);
    if (old !== undefined) this.#add(hash, key, length, old);
    return old;
  }

  /** Adds a key that is not there. */
  add(key: Uint8Array, length: number, value: Value): void {
    this.#add(this.#hash(key, length), key, length, value);
  }

  #add(hash: number, key: Uint8Array, length: number, value: Value): void {
    if (this.#young.isFull(length)) {
      this.evicted += this.#old.size;
      const cleared = this.#old;
      cleared.clear();
      this.#old = this.#young;
      this.#young = cleared;
    }
    this.#young.add(hash, key, length, value);
  }

  #hash(key: Uint8Array, length: number): number {
    let hash = this.#seed ^ length;
    const whole = length & ~3;
    for (let index = 0; index < whole; index += 4) {
      const word =
        key[index]! | (key[index + 1]! << 8) | (key[index + 2]! << 16) | (key[index + 3]! << 24);
      hash = Math.imul(hash ^ word, 0x9e3779b1);
      hash = (hash << 13) | (hash >>> 19);
    }
    for (let index = whole; index < length; index += 1) {
      hash = Math.imul(hash ^ key[index]!, 0x85ebca6b);
    }
    hash = Math.imul(hash ^ (hash >>> 15), 0x2c1b3c6d);
    return (hash ^ (hash >>> 13)) >>> 0;
  }
}
