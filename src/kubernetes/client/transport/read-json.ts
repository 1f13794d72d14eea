// SPDX-License-Identifier: Apache-2.0
//
// Reads JSON without the members that nobody reads. Most of a pod is who wrote its fields, its environment and its
// probes: to make objects of that, and collect them again, costs more than all that is done with the rest.
//
//   {"name":"web","managedFields":[…],"labels":{}}  →  {"name":"web","labels":{}}  →  JSON.parse
//
// What is left out is skipped as bytes and not checked, but for quotes and brackets. What stays is moved together.
import type { Unread } from '../../../base/domain/runtime/unread.ts';

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const BLANK = 0x20;
/** The brackets of objects and of lists differ in this bit. */
const EITHER = 0x20;
const OPEN = 0x7b;
const CLOSE = 0x7d;

const NO_BYTES = Buffer.alloc(0);

/** A member of which at least something is left out; `below` null: all of it. */
interface Place {
  /** As it is written, with its quotes. */
  readonly name: Uint8Array;
  readonly below: readonly Place[] | null;
}

const placesOf = (unread: Unread): readonly Place[] =>
  Object.entries(unread).flatMap(([member, rest]) => {
    const below = rest === true ? null : placesOf(rest);
    return below?.length === 0 ? [] : [{ name: Buffer.from(JSON.stringify(member)), below }];
  });

const broken = (at: number): SyntaxError => new SyntaxError(`invalid JSON at byte ${at}`);

const isName = (bytes: Uint8Array, at: number, name: Uint8Array): boolean => {
  for (let index = 0; index < name.length; index += 1) {
    if (bytes[at + index] !== name[index]) return false;
  }
  return true;
};

/** Gives the offset of the next byte that is no blank. */
const next = (bytes: Uint8Array, from: number): number => {
  let at = from;
  while ((bytes[at] ?? OPEN) <= BLANK) at += 1;
  return at;
};

/** Gives the offset behind a text that begins here. */
const endOfText = (bytes: Uint8Array, start: number): number => {
  const { length } = bytes;
  for (let at = start + 1; at < length; at += 1) {
    const byte = bytes[at];
    if (byte === QUOTE) return at + 1;
    if (byte === BACKSLASH) at += 1;
  }
  throw broken(start);
};

/** Gives the offset behind an object or a list that begins here. */
const endOfParts = (bytes: Uint8Array, start: number): number => {
  const { length } = bytes;
  let depth = 0;
  for (let at = start; at < length; at += 1) {
    const byte = bytes[at] as number;
    if (byte === QUOTE) at = endOfText(bytes, at) - 1;
    else if ((byte | EITHER) === OPEN) depth += 1;
    else if ((byte | EITHER) === CLOSE) {
      depth -= 1;
      if (depth === 0) return at + 1;
    }
  }
  throw broken(start);
};

/** Gives the offset behind a number or a word: the next member begins there, or what holds it ends. */
const endOfWord = (bytes: Uint8Array, start: number): number => {
  for (let at = start; at < bytes.length; at += 1) {
    const byte = bytes[at] as number;
    if (byte === COMMA || (byte | EITHER) === CLOSE) return at;
  }
  return bytes.length;
};

const endOfValue = (bytes: Uint8Array, start: number): number => {
  const first = bytes[start] ?? COMMA;
  if (first === QUOTE) return endOfText(bytes, start);
  return (first | EITHER) === OPEN ? endOfParts(bytes, start) : endOfWord(bytes, start);
};

/** Gives the offset of what follows the comma that must be here. */
const afterComma = (bytes: Uint8Array, at: number): number => {
  if (bytes[at] !== COMMA) throw broken(at);
  return next(bytes, at + 1);
};

const placeAt = (bytes: Uint8Array, at: number, places: readonly Place[]): Place | undefined => {
  for (const place of places) if (isName(bytes, at, place.name)) return place;
  return undefined;
};

export class JsonReader {
  readonly #places: readonly Place[];
  #bytes: Buffer = NO_BYTES;
  /** How many bytes are kept so far, and where those begin that are not moved yet. */
  #length = 0;
  #from = 0;

  constructor(unread: Unread = {}) {
    this.#places = placesOf(unread);
  }

  /**
   * Reads a whole message. Its bytes are of no further use.
   *
   * @throws SyntaxError
   */
  read(bytes: Buffer): unknown {
    if (this.#places.length === 0) return JSON.parse(bytes.toString('utf8'));
    this.#bytes = bytes;
    this.#length = 0;
    this.#from = 0;
    this.#value(next(bytes, 0), this.#places);
    this.#keep(bytes.length);
    this.#bytes = NO_BYTES;
    return JSON.parse(bytes.toString('utf8', 0, this.#length));
  }

  /** Goes through a value of which something may be left out. @returns the offset behind it */
  #value(start: number, places: readonly Place[]): number {
    const first = this.#bytes[start];
    if (first === OPEN) return this.#members(start, places);
    return first === (OPEN ^ EITHER) ? this.#items(start, places) : endOfValue(this.#bytes, start);
  }

  #items(start: number, places: readonly Place[]): number {
    const bytes = this.#bytes;
    let at = next(bytes, start + 1);
    if (bytes[at] === (CLOSE ^ EITHER)) return at + 1;
    for (;;) {
      at = next(bytes, this.#value(at, places));
      if (bytes[at] === (CLOSE ^ EITHER)) return at + 1;
      at = afterComma(bytes, at);
    }
  }

  #members(start: number, places: readonly Place[]): number {
    const bytes = this.#bytes;
    let at = next(bytes, start + 1);
    if (bytes[at] === CLOSE) return at + 1;
    for (;;) {
      const place = placeAt(bytes, at, places);
      const end = next(bytes, this.#member(at, place));
      const isLast = bytes[end] === CLOSE;
      const after = isLast ? end : afterComma(bytes, end);
      if (place?.below === null) this.#leaveOut(at, after, isLast);
      if (isLast) return after + 1;
      at = after;
    }
  }

  #member(start: number, place: Place | undefined): number {
    const bytes = this.#bytes;
    if (bytes[start] !== QUOTE) throw broken(start);
    const colon = next(bytes, endOfText(bytes, start));
    if (bytes[colon] !== COLON) throw broken(colon);
    const value = next(bytes, colon + 1);
    return place?.below ? this.#value(value, place.below) : endOfValue(bytes, value);
  }

  /** Leaves out what lies between two offsets: a member with its comma, or the last one with that before it. */
  #leaveOut(from: number, to: number, isLast: boolean): void {
    this.#keep(from);
    this.#from = to;
    if (!isLast) return;
    let end = this.#length;
    while ((this.#bytes[end - 1] ?? OPEN) <= BLANK) end -= 1;
    if (this.#bytes[end - 1] === COMMA) this.#length = end - 1;
  }

  /** Moves everything up to here behind what is kept already. */
  #keep(to: number): void {
    if (this.#from !== this.#length) this.#bytes.copyWithin(this.#length, this.#from, to);
    this.#length += to - this.#from;
    this.#from = to;
  }
}
