// SPDX-License-Identifier: Apache-2.0
import { plainEnd } from './json-text.ts';
import { type ProtobufWriter, varintBytes } from './protobuf-writer.ts';

/** `{"key":"`, `","value":{"`, `stringValue":"` and `intValue":"` in words of four bytes, the first one lowest. */
const OPEN_KE = 0x656b227b;
const Y_QUOTE = 0x223a2279;
const QUOTE_V = 0x76222c22;
const ALUE = 0x65756c61;
const OPEN_VALUE = 0x227b3a22;
const STRI = 0x69727473;
const NGVA = 0x6156676e;
const LUE_QUOTE = 0x2265756c;
const COLON_QUOTE = 0x223a;
const INTV = 0x56746e69;
const QUOTE_COLON_QUOTE = 0x223a22;
/** `"}}` */
const CLOSE = 0x7d7d22;
/** `","value":{"stringValue":"` has fewer bytes. */
const FRAME_BYTES = 32;
/** So many digits are below 2^31. */
const MAX_DIGITS = 9;

/**
 * Transcodes attributes that are written as nearly all are: no white space, the key before the value, no
 * escapes, a string or a short integer in quotes.
 */
export class PlainAttributes {
  readonly #view: DataView;
  readonly #length: number;
  readonly #out: ProtobufWriter;

  constructor(input: DataView, out: ProtobufWriter) {
    this.#view = input;
    this.#length = input.byteLength;
    this.#out = out;
  }

  /**
   * Transcodes the attribute that begins at `start`.
   * @param number its field number
   * @returns the offset behind it; -1: it has another form, and nothing was written
   */
  transcode(start: number, number: number): number {
    const view = this.#view;
    const length = this.#length;
    if (start + FRAME_BYTES > length || !isOpen(view, start)) return -1;
    const key = start + 8;
    const keyEnd = plainEnd(view, key, length);
    if (keyEnd + FRAME_BYTES > length || !isValue(view, keyEnd)) return -1;
    const member = keyEnd + 12;
    if (isString(view, member)) {
      const text = member + 14;
      const end = plainEnd(view, text, length);
      if (end + 4 > length || !isClose(view, end)) return -1;
      const bytes = end - text;
      this.#key(number, key, keyEnd, 1 + varintBytes(bytes) + bytes);
      this.#out.text(1, view, text, end);
      return end + 3;
    }
    return isInteger(view, member) ? this.#integer(member + 11, number, key, keyEnd) : -1;
  }

  #integer(digits: number, number: number, key: number, keyEnd: number): number {
    const view = this.#view;
    const stop = Math.min(digits + MAX_DIGITS, this.#length - 4);
    let end = digits;
    let value = 0;
    for (; end < stop; end += 1) {
      const digit = view.getUint8(end) - 0x30;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (end === digits || !isClose(view, end)) return -1;
    this.#key(number, key, keyEnd, 1 + varintBytes(value));
    this.#out.varint(3, value, 0);
    return end + 3;
  }

  /** Writes a `KeyValue` up to where its value begins, which has so many bytes. */
  #key(number: number, key: number, keyEnd: number, valueBytes: number): void {
    const out = this.#out;
    const keyBytes = keyEnd - key;
    const before = 2 + varintBytes(keyBytes) + keyBytes + varintBytes(valueBytes);
    out.head(number, before + valueBytes);
    out.text(1, this.#view, key, keyEnd);
    out.head(2, valueBytes);
  }
}

const isOpen = (view: DataView, at: number): boolean =>
  view.getInt32(at, true) === OPEN_KE && view.getInt32(at + 4, true) === Y_QUOTE;

const isValue = (view: DataView, at: number): boolean =>
  view.getInt32(at, true) === QUOTE_V &&
  view.getInt32(at + 4, true) === ALUE &&
  view.getInt32(at + 8, true) === OPEN_VALUE;

const isString = (view: DataView, at: number): boolean =>
  view.getInt32(at, true) === STRI &&
  view.getInt32(at + 4, true) === NGVA &&
  view.getInt32(at + 8, true) === LUE_QUOTE &&
  view.getInt16(at + 12, true) === COLON_QUOTE;

const isInteger = (view: DataView, at: number): boolean =>
  view.getInt32(at, true) === INTV &&
  view.getInt32(at + 4, true) === ALUE &&
  (view.getInt32(at + 8, true) & 0xffffff) === QUOTE_COLON_QUOTE;

const isClose = (view: DataView, at: number): boolean =>
  (view.getInt32(at, true) & 0xffffff) === CLOSE;
