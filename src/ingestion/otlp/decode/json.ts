// SPDX-License-Identifier: Apache-2.0
import { PlainAttributes } from './json-attributes.ts';
import { JsonNumber } from './json-number.ts';
import { transcodeShortNumbers } from './json-numbers.ts';
import { type JsonField, type JsonMessage, KEY_VALUE, KIND } from './json-schema.ts';
import { plainEnd } from './json-text.ts';
import type { ProtobufWriter } from './protobuf-writer.ts';

/** A body that is not OTLP/JSON. */
export class JsonError extends Error {
  override readonly name = 'JsonError';

  constructor(message: string, offset: number) {
    super(`${message} at byte ${offset}`);
  }
}

/** Deepest nesting of JSON values: 64 nested `AnyValue` of four levels each, and what is around them. */
const MAX_DEPTH = 300;
/** Below this depth lengths get room for any message, so that none is moved once per level. */
const DEEP = 12;
const DEEP_LENGTH_BYTES = 5;
/** A list of numbers is about this long. */
const PACKED_LENGTH_BYTES = 2;
/** Editors of Windows write it before a text. */
const BYTE_ORDER_MARK = Buffer.from('\ufeff');
/** Keys that are repeated to whoever sent them. */
const KEY = /^\w{1,64}$/;
const BASE64 = /^[A-Za-z0-9+/_-]*={0,2}$/;
const SPECIAL_DOUBLES: Readonly<Record<string, number>> = {
  NaN: Number.NaN,
  Infinity: Number.POSITIVE_INFINITY,
  '-Infinity': Number.NEGATIVE_INFINITY,
};
const RANGE_32 = 'an integer from -2147483648 to 2147483647';
const RANGE_U32 = 'an integer from 0 to 4294967295';
const RANGE_64 = 'an integer from -9223372036854775808 to 9223372036854775807';
const RANGE_U64 = 'an integer from 0 to 18446744073709551615';
/** What a value of each kind must be. */
const RULES: Readonly<Record<number, string>> = {
  [KIND.enum]: RANGE_32,
  [KIND.int32]: RANGE_32,
  [KIND.sint32]: RANGE_32,
  [KIND.uint32]: RANGE_U32,
  [KIND.fixed32]: RANGE_U32,
  [KIND.int64]: RANGE_64,
  [KIND.sfixed64]: RANGE_64,
  [KIND.uint64]: RANGE_U64,
  [KIND.fixed64]: RANGE_U64,
  [KIND.double]: 'a number, "NaN", "Infinity" or "-Infinity"',
};
/** Value of a hex digit by its character code; -1 for any other. */
const HEX_DIGITS = new Int8Array(256).fill(-1);
/** Ids have at most 16 bytes; whatever is longer goes another way. */
const HEX_SCRATCH = new Uint8Array(32);
for (let digit = 0; digit < 16; digit += 1) {
  HEX_DIGITS[digit.toString(16).charCodeAt(0)] = digit;
  HEX_DIGITS[digit.toString(16).toUpperCase().charCodeAt(0)] = digit;
}

/**
 * Turns OTLP/JSON into the protobuf message of the same meaning, byte by byte: no object tree is
 * built, whose size a hostile body would choose; no number goes through a double that should not; and
 * there is one meaning for both forms because one decoder reads them. Rules beyond proto3 JSON are those of OTLP: ids are hex, enums are
 * integers, keys are lowerCamelCase. A known key twice in one object is refused.
 * Source: opentelemetry-proto, docs/specification.md, "JSON Protobuf Encoding".
 */
export class JsonTranscoder {
  readonly #input: Uint8Array;
  readonly #view: DataView;
  readonly #text: Buffer;
  readonly #out: ProtobufWriter;
  readonly #number = new JsonNumber();
  readonly #attributes: PlainAttributes;
  #pos = 0;
  #depth = 0;
  /** What the sender may hear of the first key that was passed over; empty: there was none. */
  passedOver = '';

  /** @param out writes the message, from its beginning */
  constructor(input: Uint8Array, limitBytes: number, out: ProtobufWriter) {
    this.#input = input;
    this.#view = new DataView(input.buffer, input.byteOffset, input.byteLength);
    this.#text = Buffer.from(input.buffer, input.byteOffset, input.byteLength);
    this.#out = out;
    this.#attributes = new PlainAttributes(this.#view, out);
    out.restart(Math.min(limitBytes, Math.max(256, input.length)), limitBytes);
  }

  /**
   * Transcodes the whole input.
   * @throws JsonError when it is not what the schema says; OutputLimitError beyond the limit
   */
  transcode(schema: JsonMessage): Uint8Array {
    if (this.#text.subarray(0, 3).equals(BYTE_ORDER_MARK)) this.#pos = 3;
    this.#space();
    if (this.#peek() !== 0x7b) this.#fail('the request must be a JSON object in UTF-8');
    this.#object(schema);
    this.#space();
    if (this.#pos < this.#input.length) this.#fail('there is trailing data after the JSON object');
    return this.#out.bytes();
  }

  #fail(message: string): never {
    throw new JsonError(message, this.#pos);
  }

  #peek(): number {
    return this.#pos < this.#input.length ? this.#input[this.#pos]! : -1;
  }

  #space(): void {
    while (this.#pos < this.#input.length) {
      const byte = this.#input[this.#pos]!;
      if (byte > 0x20) return;
      if (byte !== 0x20 && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return;
      this.#pos += 1;
    }
  }

  #enter(): void {
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) this.#fail(`the JSON is nested deeper than ${MAX_DEPTH}`);
    this.#pos += 1;
    this.#space();
  }

  /** After an element: true when another one follows. */
  #more(close: number): boolean {
    this.#space();
    const byte = this.#peek();
    if (byte === 0x2c) {
      this.#pos += 1;
      this.#space();
      return true;
    }
    if (byte !== close) this.#fail('the JSON must have , or the end of the list');
    this.#pos += 1;
    this.#depth -= 1;
    return false;
  }

  #isEmpty(close: number): boolean {
    if (this.#peek() !== close) return false;
    this.#pos += 1;
    this.#depth -= 1;
    return true;
  }

  #object(schema: JsonMessage): void {
    this.#enter();
    if (this.#isEmpty(0x7d)) return;
    let seen = 0;
    do {
      const start = this.#pos;
      const field = schema.fields[this.#key(schema)];
      if (field === undefined && this.passedOver === '') this.#passOver(schema, start);
      this.#colon();
      if (field === undefined) {
        this.#skip();
        continue;
      }
      if ((seen & field.bit) !== 0) this.#fail(`the key ${field.key} occurs twice in one object`);
      seen |= field.bit;
      if (this.#peek() === 0x6e) this.#literal('null');
      else if (field.isRepeated) this.#list(field);
      else this.#value(field, field.number);
    } while (this.#more(0x7d));
  }

  #passOver(schema: JsonMessage, start: number): void {
    const key = this.#text.toString('latin1', start + 1, this.#pos - 1);
    if (KEY.test(key)) this.passedOver = schema.tellUnknown(key);
  }

  /** Reads a key. @returns its id in the schema; 0: unknown */
  #key(schema: JsonMessage): number {
    if (this.#peek() !== 0x22) this.#fail('a key must be a string');
    const start = this.#pos + 1;
    const end = this.#plainEnd(start);
    if (this.#input[end] !== 0x22) return schema.keys.id(this.#string('a key'));
    this.#pos = end + 1;
    return schema.keys.find(this.#view, start, end - start);
  }

  #colon(): void {
    this.#space();
    if (this.#peek() !== 0x3a) this.#fail('the JSON must have :');
    this.#pos += 1;
    this.#space();
  }

  #list(field: JsonField): void {
    if (this.#peek() !== 0x5b) this.#fail(`\`${field.key}\` must be an array`);
    this.#enter();
    if (this.#isEmpty(0x5d)) return;
    if (field.message === KEY_VALUE) {
      do this.#attribute(field);
      while (this.#more(0x5d));
      return;
    }
    if (field.message !== null) {
      do this.#value(field, field.number);
      while (this.#more(0x5d));
      return;
    }
    const packed = this.#out.begin(field.number, PACKED_LENGTH_BYTES);
    if (!this.#shortNumbers(field.kind)) {
      do this.#value(field, 0);
      while (this.#more(0x5d));
    }
    this.#out.finish(packed, PACKED_LENGTH_BYTES);
  }

  /** Reads the numbers at the beginning of a list that are short. @returns true: those were all */
  #shortNumbers(kind: number): boolean {
    if (kind !== KIND.double && kind !== KIND.fixed64) return false;
    const start = this.#pos;
    this.#pos = transcodeShortNumbers(this.#input, start, kind === KIND.double, this.#out);
    return this.#pos > start && !this.#more(0x5d);
  }

  #attribute(field: JsonField): void {
    const end = this.#attributes.transcode(this.#pos, field.number);
    if (end < 0) this.#value(field, field.number);
    else this.#pos = end;
  }

  /** Writes one value, with its tag unless `number` is 0 (an element of a packed list). */
  #value(field: JsonField, number: number): void {
    switch (field.kind) {
      case KIND.message:
        this.#message(field, field.message!);
        break;
      case KIND.string:
        this.#stringField(field);
        break;
      case KIND.bytes:
        this.#out.delimited(number, this.#base64(field.key));
        break;
      case KIND.hex:
        this.#hexField(field);
        break;
      case KIND.bool:
        this.#out.bool(number, this.#bool(field.key));
        break;
      case KIND.double:
        this.#out.double(number, this.#double(field));
        break;
      default:
        this.#integerField(field, number);
    }
  }

  #message(field: JsonField, message: JsonMessage): void {
    if (this.#peek() !== 0x7b) this.#fail(`\`${field.key}\` must be an object`);
    const lengthBytes = this.#depth < DEEP ? message.lengthBytes : DEEP_LENGTH_BYTES;
    const mark = this.#out.begin(field.number, lengthBytes);
    this.#object(message);
    this.#out.finish(mark, lengthBytes);
  }

  /** Copies a string without making one, unless it has an escape. */
  #stringField(field: JsonField): void {
    if (this.#peek() !== 0x22) this.#fail(`\`${field.key}\` must be a string`);
    const start = this.#pos + 1;
    const end = this.#plainEnd(start);
    if (this.#input[end] === 0x22 && end + 3 <= this.#input.length) {
      this.#out.text(field.number, this.#view, start, end);
      this.#pos = end + 1;
    } else this.#out.delimited(field.number, Buffer.from(this.#string(`\`${field.key}\``), 'utf8'));
  }

  /** Finds the first quote, backslash or control character from `from` on. */
  #plainEnd(from: number): number {
    const { length } = this.#input;
    const pos = plainEnd(this.#view, from, length);
    if (pos < length) return pos;
    this.#pos = pos;
    return this.#fail('a string is not closed');
  }

  /** Reads a string; invalid UTF-8 becomes U+FFFD. */
  #string(what: string): string {
    if (this.#peek() !== 0x22) this.#fail(`${what} must be a string`);
    const start = this.#pos + 1;
    let pos = this.#plainEnd(start);
    let isPlain = true;
    while (this.#input[pos] !== 0x22) {
      if (this.#input[pos] !== 0x5c) {
        this.#pos = pos;
        this.#fail('a string has a control character');
      }
      isPlain = false;
      pos = this.#plainEnd(Math.min(pos + 2, this.#input.length));
    }
    this.#pos = pos + 1;
    if (isPlain) return this.#text.toString('utf8', start, pos);
    try {
      return JSON.parse(this.#text.toString('utf8', start - 1, pos + 1)) as string;
    } catch {
      return this.#fail('a string has a bad escape');
    }
  }

  #literal(word: string): void {
    const end = this.#pos + word.length;
    if (this.#text.toString('latin1', this.#pos, end) !== word)
      this.#fail('there is no JSON value');
    this.#pos = end;
  }

  /** Reads the number at the position; quoted integers may have leading zeros. */
  #scan(field: JsonField, isZeroPadded: boolean): void {
    const end = this.#number.scan(this.#input, this.#pos, isZeroPadded);
    if (end < 0) this.#failRule(field);
    this.#pos = end;
  }

  #failRule(field: JsonField): never {
    if (field.kind === KIND.enum && this.#peek() === 0x22) {
      this.#fail(`\`${field.key}\` must be the integer of the enum`);
    }
    return this.#fail(`\`${field.key}\` must be ${RULES[field.kind] ?? ''}`);
  }

  #bool(key: string): boolean {
    if (this.#peek() === 0x74) {
      this.#literal('true');
      return true;
    }
    if (this.#peek() !== 0x66) this.#fail(`\`${key}\` must be true or false`);
    this.#literal('false');
    return false;
  }

  #double(field: JsonField): number {
    const start = this.#pos;
    let value: number;
    if (this.#peek() === 0x22) {
      const text = this.#string(field.key);
      const special = Object.hasOwn(SPECIAL_DOUBLES, text) ? SPECIAL_DOUBLES[text] : undefined;
      if (special !== undefined) return special;
      this.#scanText(field, text, false);
      value = this.#number.toDouble();
    } else {
      this.#scan(field, false);
      value = this.#number.toDouble();
    }
    // A number such as 1e999 is no double.
    if (Number.isFinite(value)) return value;
    this.#pos = start;
    return this.#failRule(field);
  }

  /** Reads the number that a whole text is. */
  #scanText(field: JsonField, text: string, isZeroPadded: boolean): void {
    const bytes = Buffer.from(text);
    const end = this.#number.scan(bytes, 0, isZeroPadded);
    if (end !== bytes.length) this.#failRule(field);
  }

  #integerField(field: JsonField, number: number): void {
    const start = this.#pos;
    this.#integer(field);
    const value = this.#number;
    if (!value.toInteger() || !isInRange(value, field.kind)) {
      this.#pos = start;
      this.#failRule(field);
    }
    let { lo, hi } = value;
    if (value.isNegative) {
      // Two's complement.
      hi = (~hi + (lo === 0 ? 1 : 0)) >>> 0;
      lo = -lo >>> 0;
    }
    if (field.kind === KIND.fixed64 || field.kind === KIND.sfixed64) {
      this.#out.fixed64(number, lo, hi);
    } else if (field.kind === KIND.fixed32) this.#out.fixed32(number, lo);
    else if (field.kind === KIND.sint32)
      this.#out.varint(number, ((lo << 1) ^ (lo >> 31)) >>> 0, 0);
    else this.#out.varint(number, lo, hi);
  }

  /** Reads an integer, in quotes or not. */
  #integer(field: JsonField): void {
    const start = this.#pos;
    if (this.#peek() !== 0x22) this.#scan(field, false);
    else if (field.kind === KIND.enum) this.#failRule(field);
    else {
      this.#pos += 1;
      const end = this.#number.scan(this.#input, this.#pos, true);
      if (end >= 0 && this.#input[end] === 0x22) this.#pos = end + 1;
      else {
        // Something else than a number, or one that is written with escapes.
        this.#pos = start;
        this.#scanText(field, this.#string(field.key), true);
      }
    }
  }

  #hexField(field: JsonField): void {
    if (this.#peek() !== 0x22) this.#fail(`\`${field.key}\` must be a string`);
    const start = this.#pos + 1;
    const end = this.#plainEnd(start);
    if (this.#input[end] === 0x22 && this.#hex(field.number, start, end)) {
      this.#pos = end + 1;
      return;
    }
    // Perhaps it is written with escapes.
    const text = Buffer.from(this.#string(`\`${field.key}\``));
    if (/^(?:[0-9A-Fa-f]{2})*$/.test(text.toString('latin1'))) {
      this.#out.delimited(field.number, Buffer.from(text.toString('latin1'), 'hex'));
    } else this.#fail(`\`${field.key}\` must be hex digits in pairs`);
  }

  /** Writes what hex digits say. @returns false, with nothing written, if there is another character */
  #hex(number: number, start: number, end: number): boolean {
    const input = this.#input;
    const bytes = (end - start) / 2;
    if (!Number.isInteger(bytes) || bytes > HEX_SCRATCH.length) return false;
    let at = 0;
    for (let pos = start; pos < end; pos += 2) {
      const high = HEX_DIGITS[input[pos]!]!;
      const low = HEX_DIGITS[input[pos + 1]!]!;
      if ((high | low) < 0) return false;
      HEX_SCRATCH[at] = high * 16 + low;
      at += 1;
    }
    this.#out.short(number, HEX_SCRATCH, at);
    return true;
  }

  #base64(key: string): Uint8Array {
    const text = this.#string(`\`${key}\``);
    // Not by a regular expression: a run of = that is not at the end would cost its square.
    let digits = text.length;
    while (digits > 0 && text[digits - 1] === '=') digits -= 1;
    const isPadded = digits === text.length || text.length % 4 === 0;
    if (!BASE64.test(text) || digits % 4 === 1 || !isPadded) {
      this.#fail(`\`${key}\` must be base64`);
    }
    return Buffer.from(text, 'base64');
  }

  /** Reads over any value, of an unknown key. */
  #skip(): void {
    const byte = this.#peek();
    if (byte === 0x22) this.#skipString();
    else if (byte === 0x7b || byte === 0x5b) this.#skipNested(byte === 0x7b);
    else if (byte === 0x74) this.#literal('true');
    else if (byte === 0x66) this.#literal('false');
    else if (byte === 0x6e) this.#literal('null');
    else {
      const end = this.#number.scan(this.#input, this.#pos);
      if (end < 0) this.#fail('there is no JSON value');
      this.#pos = end;
    }
  }

  #skipString(): void {
    const end = this.#plainEnd(this.#pos + 1);
    if (this.#input[end] === 0x22) this.#pos = end + 1;
    else this.#string('a value');
  }

  #skipNested(isObject: boolean): void {
    const close = isObject ? 0x7d : 0x5d;
    this.#enter();
    if (this.#isEmpty(close)) return;
    do {
      if (isObject) {
        if (this.#peek() !== 0x22) this.#fail('a key must be a string');
        this.#skipString();
        this.#colon();
      }
      this.#skip();
    } while (this.#more(close));
  }
}

const isInRange = ({ lo, hi, isNegative }: JsonNumber, kind: number): boolean => {
  switch (kind) {
    case KIND.uint64:
    case KIND.fixed64:
      return !isNegative || (hi === 0 && lo === 0);
    case KIND.int64:
    case KIND.sfixed64:
      return hi < 2 ** 31 || (isNegative && hi === 2 ** 31 && lo === 0);
    case KIND.uint32:
    case KIND.fixed32:
      return hi === 0 && (!isNegative || lo === 0);
    default:
      return hi === 0 && (lo < 2 ** 31 || (isNegative && lo === 2 ** 31));
  }
};
