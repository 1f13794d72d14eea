// SPDX-License-Identifier: Apache-2.0
/**
 * A bounded map with keys of bytes: exact, without a string and without an object per look-up.
 *
 * As `JournaledLru` it keeps two generations of half the cap each; what is used moves to the young
 * one, and when that is full the old one goes as a whole. Two keys are equal only when all their bytes
 * are; the hash is seeded, so that nobody can prepare keys that collide.
 *
 * A flood of new keys turns the generations over faster than others send again. So the recent entries of all tenants
 * but the largest outlive their generation.
 */
import { randomInt } from 'node:crypto';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** Bytes of keys in both generations together, for each entry: the usual key has less. */
const BYTES_PER_ENTRY = 512;
const MIN_STORE = 4_096;
/** A power of two, as all capacities are. */
const MIN_ENTRIES = 64;
/** An entry that was used within this time will probably be used again. */
const RECENT_MS = 300_000;
/** The share of a generation that survivors may fill. */
const SURVIVING = 3 / 4;
/** Senders can invent tenants. Beyond this many, the losses of further ones count for all of those. */
const MAX_LOSERS = 4_096;
/** In place of the time of its last use: the entry has moved to the young generation. */
const MOVED = -1;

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
  values: Value[] = [];
  /** When each entry was last used. */
  usedMs = new Float64Array(0);

  constructor(maxEntries: number) {
    this.maxEntries = maxEntries;
    this.maxBytes = maxEntries * BYTES_PER_ENTRY;
  }

  get size(): number {
    return this.values.length;
  }

  /** True when an entry with a key of this length must wait for an empty generation. */
  isFull(length: number): boolean {
    return (
      this.values.length === this.maxEntries ||
      (this.#used > 0 && this.#used + length > this.maxBytes)
    );
  }

  /** @returns the number of the entry; -1: none */
  find(hash: number, key: Uint8Array, length: number): number {
    for (let slot = hash & this.#mask; ; slot = (slot + 1) & this.#mask) {
      const entry = this.#slots[slot]! - 1;
      if (entry < 0) return -1;
      if (this.#hashes[entry] !== hash || this.#lengths[entry] !== length) continue;
      if (this.#isKey(this.#offsets[entry]!, key, length)) return entry;
    }
  }

  /** @returns the number of the entry */
  add(hash: number, key: Uint8Array, length: number, value: Value): number {
    if (this.values.length === this.#capacity) this.#grow();
    const entry = this.values.push(value) - 1;
    this.#fillSlot(hash, entry);
    this.#hashes[entry] = hash;
    this.#offsets[entry] = this.#used;
    this.#lengths[entry] = length;
    this.#reserve(this.#used + length);
    for (let index = 0; index < length; index += 1) this.#store[this.#used + index] = key[index]!;
    this.#used += length;
    return entry;
  }

  lengthOf(entry: number): number {
    return this.#lengths[entry]!;
  }

  /** Removes all entries but these, which must be in ascending order. */
  retain(entries: readonly number[]): void {
    this.#slots.fill(0);
    this.values = entries.map((entry) => this.values[entry] as Value);
    this.#used = 0;
    for (const [to, from] of entries.entries()) {
      const [offset, length] = [this.#offsets[from]!, this.#lengths[from]!];
      this.#store.copyWithin(this.#used, offset, offset + length);
      this.#offsets[to] = this.#used;
      this.#lengths[to] = length;
      this.#hashes[to] = this.#hashes[from]!;
      this.usedMs[to] = this.usedMs[from]!;
      this.#fillSlot(this.#hashes[to]!, to);
      this.#used += length;
    }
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
    const usedMs = new Float64Array(capacity);
    usedMs.set(this.usedMs);
    this.usedMs = usedMs;
    this.#capacity = capacity;
    this.#slots = new Int32Array(2 * capacity);
    this.#mask = 2 * capacity - 1;
    for (let entry = 0; entry < this.values.length; entry += 1) {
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
  readonly #tenantOf: (value: Value) => string;
  /** The last use of the newest entry that each tenant has lost. */
  readonly #lostMs = new Map<string, UnixMs>();
  #anyLostMs = Number.NEGATIVE_INFINITY;
  /** Entries forgotten since the start. */
  evicted = 0;
  /** The tenants that have lost recent entries. Its reader clears it. */
  readonly crowded = new Set<string>();
  /** Its user sets the time. */
  nowMs: UnixMs = 0;

  /** @param maxEntries at least 2 */
  constructor(maxEntries: number, tenantOf: (value: Value) => string = () => '') {
    this.#tenantOf = tenantOf;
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
    if (young >= 0) {
      this.#young.usedMs[young] = this.nowMs;
      return this.#young.values[young];
    }
    const old = this.#old.find(hash, key, length);
    if (old < 0) return undefined;
    const value = this.#old.values[old] as Value;
    this.#old.usedMs[old] = MOVED;
    this.#add(hash, key, length, value);
    return value;
  }

  /** Whether the tenant of a value has lost an entry that was used at or after some time. */
  hasLostSince(value: Value, sinceMs: UnixMs): boolean {
    return (this.#lostMs.get(this.#tenantOf(value)) ?? this.#anyLostMs) >= sinceMs;
  }

  /** Adds a key that is not there. */
  add(key: Uint8Array, length: number, value: Value): void {
    this.#add(this.#hash(key, length), key, length, value);
  }

  #add(hash: number, key: Uint8Array, length: number, value: Value): void {
    if (this.#young.isFull(length)) this.#turnOver();
    const entry = this.#young.add(hash, key, length, value);
    this.#young.usedMs[entry] = this.nowMs;
  }

  #turnOver(): void {
    const old = this.#old;
    const unmoved = [...old.values.keys()].filter((entry) => old.usedMs[entry] !== MOVED);
    const survivors = this.#survivors(unmoved.filter((entry) => this.#isRecent(entry)));
    for (const entry of unmoved) if (!survivors.has(entry)) this.#noteLoss(entry);
    old.retain([...survivors].sort((a, b) => a - b));
    this.#old = this.#young;
    this.#young = old;
  }

  #isRecent(entry: number): boolean {
    return Math.abs(this.nowMs - this.#old.usedMs[entry]!) < RECENT_MS;
  }

  /** Chooses among entries of the old generation: the smallest tenants first, and never the largest. */
  #survivors(entries: readonly number[]): ReadonlySet<number> {
    const old = this.#old;
    const byTenant = Map.groupBy(entries, (entry) => this.#tenantOf(old.values[entry] as Value));
    const sizes = new Map([...byTenant].map(([tenant, { length }]) => [tenant, length]));
    for (const tenant of this.#young.values.map(this.#tenantOf))
      sizes.set(tenant, (sizes.get(tenant) ?? 0) + 1);
    const smaller = [...sizes].sort(([, a], [, b]) => a - b).slice(0, -1);
    const survivors = new Set<number>();
    let bytes = 0;
    for (const entry of smaller.flatMap(([tenant]) => byTenant.get(tenant) ?? [])) {
      bytes += old.lengthOf(entry);
      if (survivors.size + 1 > SURVIVING * old.maxEntries || bytes > SURVIVING * old.maxBytes)
        break;
      survivors.add(entry);
    }
    return survivors;
  }

  #noteLoss(entry: number): void {
    const [tenant, usedMs] = [
      this.#tenantOf(this.#old.values[entry] as Value),
      this.#old.usedMs[entry]!,
    ];
    const before = this.#lostMs.get(tenant);
    this.evicted += 1;
    if (before === undefined && this.#lostMs.size >= MAX_LOSERS) {
      this.#anyLostMs = Math.max(this.#anyLostMs, usedMs);
      return;
    }
    this.#lostMs.set(tenant, Math.max(before ?? usedMs, usedMs));
    if (this.#isRecent(entry)) this.crowded.add(tenant);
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
