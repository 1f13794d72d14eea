// SPDX-License-Identifier: Apache-2.0

import { randomInt } from 'node:crypto';
import { nameWithoutData } from '../../../base/domain/telemetry/logs/quote/span-name.ts';
import { redact } from '../../../base/domain/text/redact.ts';
import { tailWord } from './tail-word.ts';

/** Longer texts are not worth a symbol: they are rarely equal. */
export const MAX_SYMBOL_BYTES = 128;
const MAX_SYMBOLS = 16_384;
/** Distinct values of one attribute key; more are ids, not names. */
const MAX_PER_KEY = 8_192;
/**
 * A key with this part of its values empties the table before the next batch. A value without a symbol is unknown, so one
 * sender's ids must not keep out the hosts of all others.
 */
const KEY_MOSTLY_FULL = 3 / 4;
/** Distinct texts without a key: names of spans, which can be read without a symbol too. */
const MAX_KEYLESS = 4_096;
/** Slots per symbol, so that probes stay short. */
const SLOTS_PER_SYMBOL = 2;
/** A crafted run of collisions ends here. */
const MAX_PROBES = 32;
/** A table that is fuller than this part is emptied between batches. */
const MOSTLY_FULL = 7 / 8;
/** After the names of spans met their cap, the table is emptied after so many batches: the flood may be over. */
const CAP_PATIENCE = 1_024;
const MULTIPLIER = 0x9e3779b1;

/** Bounds of a {@link SymbolTable}; each has a default. */
export interface SymbolTableOptions {
  /** Start of the hash; default random, so that collisions cannot be crafted. */
  readonly seed?: number;
  /** A power of two; default 16,384. */
  readonly maxSymbols?: number;
  /** Symbols that values of one key may take; default 8,192. */
  readonly maxPerKey?: number;
  /** Bits of the hash that are used; fewer than 32 only to force collisions in tests. */
  readonly hashBits?: number;
}

/**
 * Gives equal texts equal small numbers, exactly: a hit is compared byte by byte. Bounded in symbols,
 * bytes, symbols per key and probes; a text that finds no room gets symbol 0, which means "compare the
 * text itself". Symbols stay valid until {@link generation} changes, which happens only in
 * {@link renew}, between batches. Source: open addressing with linear probing, Knuth 6.4, algorithm L.
 */
export class SymbolTable {
  readonly #seed: number;
  readonly #maxSymbols: number;
  readonly #maxPerKey: number;
  readonly #hashMask: number;
  readonly #slotMask: number;
  /** Symbol in each slot; 0: free. */
  readonly #slots: Uint16Array;
  readonly #hashes: Int32Array;
  /** Where each symbol's bytes begin, a multiple of four; they are padded with zeros. */
  readonly #offsets: Int32Array;
  readonly #lengths: Uint8Array;
  /** The last four bytes of each symbol, as {@link tailWord} gives them. */
  readonly #tails: Int32Array;
  readonly #store: Int32Array;
  readonly #storeBytes: Uint8Array;
  #storeWords = 0;
  #symbols = 0;
  #perKey: Uint16Array = new Uint16Array(1);
  #isCapped = false;
  #isKeyCrowded = false;
  #batches = 0;
  #generation = 1;
  #overflows = 0;
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = new DataView(new ArrayBuffer(0));
  #redacted: (string | undefined)[] = [];
  #texts: (string | undefined)[] = [];
  readonly #utf8 = new TextDecoder('utf-8', { ignoreBOM: true });
  readonly #encoder = new TextEncoder();
  readonly #scratch = new Uint8Array(MAX_SYMBOL_BYTES);
  readonly #scratchView = new DataView(this.#scratch.buffer);

  constructor(options: SymbolTableOptions = {}) {
    this.#seed = (options.seed ?? randomInt(2 ** 32)) | 0;
    this.#maxSymbols = options.maxSymbols ?? MAX_SYMBOLS;
    this.#maxPerKey = options.maxPerKey ?? MAX_PER_KEY;
    this.#hashMask = (0xffffffff >>> (32 - (options.hashBits ?? 32))) | 0;
    const slots = this.#maxSymbols * SLOTS_PER_SYMBOL;
    this.#slotMask = slots - 1;
    this.#slots = new Uint16Array(slots);
    this.#hashes = new Int32Array(this.#maxSymbols + 1);
    this.#offsets = new Int32Array(this.#maxSymbols + 1);
    this.#lengths = new Uint8Array(this.#maxSymbols + 1);
    this.#tails = new Int32Array(this.#maxSymbols + 1);
    this.#store = new Int32Array((this.#maxSymbols * MAX_SYMBOL_BYTES) / 4);
    this.#storeBytes = new Uint8Array(this.#store.buffer);
  }

  /** Changes when symbols get other meanings. */
  get generation(): number {
    return this.#generation;
  }

  /** Symbols in use; they are 1 to this number. */
  get size(): number {
    return this.#symbols;
  }

  /** Texts that found no room, since the start. Texts that are too long are not counted. */
  get overflows(): number {
    return this.#overflows;
  }

  /** Sets the message that {@link id} reads from. */
  load(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /**
   * Finds or makes the symbol of a text in the message; the caller checks that it is inside.
   * @param key id of the attribute key whose value it is; 0: none
   * @returns 0 if it is too long or there is no room
   */
  id(offset: number, length: number, key: number): number {
    if (length > MAX_SYMBOL_BYTES) return 0;
    return this.#find(offset, length, key);
  }

  /** Finds or makes the symbol of a string; 0 as for {@link id}. */
  intern(text: string): number {
    if (text.length > MAX_SYMBOL_BYTES) return 0;
    const { read, written } = this.#encoder.encodeInto(text, this.#scratch);
    if (read < text.length) return 0;
    const bytes = this.#bytes;
    const view = this.#view;
    this.#bytes = this.#scratch;
    this.#view = this.#scratchView;
    const symbol = this.#find(0, written, 0);
    this.#bytes = bytes;
    this.#view = view;
    return symbol;
  }

  /** Gives the text of a symbol; empty for 0. Invalid UTF-8 shows as U+FFFD. */
  text(symbol: number): string {
    if (symbol === 0 || symbol > this.#symbols) return '';
    const known = this.#texts[symbol];
    if (known !== undefined) return known;
    const offset = this.#offsets[symbol]!;
    const bytes = this.#storeBytes.subarray(offset, offset + this.#lengths[symbol]!);
    const text = this.#utf8.decode(bytes);
    this.#texts[symbol] = text;
    return text;
  }

  /** The text of a symbol as it may be shown. Each is masked once, not for every span. */
  redacted(symbol: number): string {
    if (symbol > this.#symbols) return '';
    this.#redacted[symbol] ??= nameWithoutData(redact(this.text(symbol)));
    return this.#redacted[symbol];
  }

  /**
   * Begins a batch: empties the table when it or a key is mostly full, or some time after names met their cap.
   * @param keys ids of attribute keys that {@link id} will be called with are at most this number
   */
  renew(keys: number): void {
    this.#batches += 1;
    const isWorn = this.#isCapped && this.#batches >= CAP_PATIENCE;
    if (isWorn || this.#isKeyCrowded || this.#symbols >= this.#maxSymbols * MOSTLY_FULL)
      this.clear();
    if (this.#perKey.length === keys + 1) return;
    const perKey = new Uint16Array(keys + 1);
    perKey.set(this.#perKey.subarray(0, keys + 1));
    this.#perKey = perKey;
  }

  /** Forgets all symbols and begins a new generation. */
  clear(): void {
    this.#slots.fill(0);
    this.#perKey.fill(0);
    this.#symbols = 0;
    this.#storeWords = 0;
    this.#texts = [];
    this.#redacted = [];
    this.#isCapped = false;
    this.#isKeyCrowded = false;
    this.#batches = 0;
    this.#generation += 1;
  }

  #find(offset: number, length: number, key: number): number {
    const hash = this.#hash(offset, length);
    const slots = this.#slots;
    let slot = hash & this.#slotMask;
    for (let probe = 0; probe < MAX_PROBES; probe += 1) {
      const symbol = slots[slot]!;
      if (symbol === 0) return this.#add(offset, length, key, slot);
      if (this.#hashes[symbol] === hash && this.#isEqual(symbol, offset, length)) return symbol;
      slot = (slot + 1) & this.#slotMask;
    }
    this.#overflows += 1;
    return 0;
  }

  #hash(offset: number, length: number): number {
    const view = this.#view;
    let hash = Math.imul(this.#seed ^ length ^ tailWord(view, offset, length), MULTIPLIER);
    // The last bytes are hashed already.
    for (let pos = offset; pos < offset + length - 4; pos += 4) {
      const mixed = Math.imul(hash ^ view.getInt32(pos, true), MULTIPLIER);
      hash = (mixed << 13) | (mixed >>> 19);
    }
    hash = Math.imul(hash ^ (hash >>> 15), MULTIPLIER);
    return (hash ^ (hash >>> 16)) & this.#hashMask;
  }

  #isEqual(symbol: number, offset: number, length: number): boolean {
    const view = this.#view;
    if (this.#lengths[symbol] !== length) return false;
    if (this.#tails[symbol] !== tailWord(view, offset, length)) return false;
    const store = this.#store;
    let at = this.#offsets[symbol]! >>> 2;
    for (let pos = offset; pos < offset + length - 4; pos += 4) {
      if (store[at++] !== view.getInt32(pos, true)) return false;
    }
    return true;
  }

  #add(offset: number, length: number, key: number, slot: number): number {
    const cap = key === 0 ? Math.min(MAX_KEYLESS, 2 * this.#maxPerKey) : this.#maxPerKey;
    const isCapped = this.#perKey[key]! >= cap;
    if (isCapped || this.#symbols === this.#maxSymbols) {
      this.#isCapped ||= isCapped;
      this.#overflows += 1;
      return 0;
    }
    const symbol = this.#symbols + 1;
    this.#symbols = symbol;
    this.#perKey[key] = this.#perKey[key]! + 1;
    if (key !== 0 && this.#perKey[key]! >= cap * KEY_MOSTLY_FULL) this.#isKeyCrowded = true;
    this.#slots[slot] = symbol;
    this.#hashes[symbol] = this.#hash(offset, length);
    this.#offsets[symbol] = this.#storeWords * 4;
    this.#lengths[symbol] = length;
    this.#tails[symbol] = tailWord(this.#view, offset, length);
    this.#storeBytes.set(this.#bytes.subarray(offset, offset + length), this.#storeWords * 4);
    this.#storeWords += (length + 3) >>> 2;
    return symbol;
  }
}
