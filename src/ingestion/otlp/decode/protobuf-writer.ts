// SPDX-License-Identifier: Apache-2.0

/** More would be written than the limit allows. */
export class OutputLimitError extends Error {
  override readonly name = 'OutputLimitError';

  constructor(limitBytes: number) {
    super(`the message must have at most ${limitBytes} bytes`);
  }
}

/** Bytes of a length that no message can outgrow. */
const MAX_LENGTH_BYTES = 5;
const TWO_32 = 2 ** 32;
/** A larger array is not kept for the next message. */
const KEPT_BYTES = 4 * 2 ** 20;

/** Longer texts are copied by the engine, which costs a call. */
const WORDS_BYTES = 256;

/** Gives the bytes that a varint below 2^31 has. */
export const varintBytes = (value: number): number => {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  return value < 0x200000 ? 3 : value < 0x10000000 ? 4 : 5;
};

/**
 * Writes the Protocol Buffers wire format into one growing array, up to a limit. Where a method takes
 * the number of the field, 0 leaves the tag out.
 */
export class ProtobufWriter {
  #limit: number;
  #buffer: Uint8Array;
  #view: DataView;
  #used = 0;

  constructor(initialBytes: number, limitBytes: number) {
    this.#limit = limitBytes;
    this.#buffer = new Uint8Array(initialBytes);
    this.#view = new DataView(this.#buffer.buffer);
  }

  /** Begins anew, in the same array if it is of a fitting size: what was written before is lost. */
  restart(initialBytes: number, limitBytes: number): void {
    this.#limit = limitBytes;
    this.#used = 0;
    const { length } = this.#buffer;
    if (
      length >= initialBytes &&
      length <= Math.max(initialBytes, Math.min(limitBytes, KEPT_BYTES))
    ) {
      return;
    }
    this.#buffer = new Uint8Array(initialBytes);
    this.#view = new DataView(this.#buffer.buffer);
  }

  /** Gives what was written; a view that a later write may move away from. */
  bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#used);
  }

  #room(bytes: number): void {
    if (this.#used + bytes > this.#buffer.length) this.#grow(this.#used + bytes);
  }

  #grow(needed: number): void {
    if (needed > this.#limit) throw new OutputLimitError(this.#limit);
    const grown = new Uint8Array(Math.min(this.#limit, Math.max(needed, this.#buffer.length * 2)));
    grown.set(this.#buffer.subarray(0, this.#used));
    this.#buffer = grown;
    this.#view = new DataView(grown.buffer);
  }

  #byte(value: number): void {
    this.#buffer[this.#used] = value;
    this.#used += 1;
  }

  /** Writes an unsigned varint below 2^32; there is room. */
  #varint32(value: number): void {
    let rest = value;
    while (rest > 0x7f) {
      this.#byte((rest & 0x7f) | 0x80);
      rest >>>= 7;
    }
    this.#byte(rest);
  }

  /** Writes a tag, and makes room for it and for what follows. */
  #tag(number: number, wireType: number, bytes: number): void {
    this.#room(MAX_LENGTH_BYTES + bytes);
    if (number !== 0) this.#varint32(number * 8 + wireType);
  }

  /**
   * Begins a delimited field.
   * @param lengthBytes bytes that its length will probably have; it is moved if it needs more
   * @returns what {@link finish} wants
   */
  begin(number: number, lengthBytes = MAX_LENGTH_BYTES): number {
    this.#tag(number, 2, lengthBytes);
    this.#used += lengthBytes;
    return this.#used;
  }

  /** Ends the field that began at `mark` with as many bytes for its length. */
  finish(mark: number, lengthBytes = MAX_LENGTH_BYTES): void {
    const length = this.#used - mark;
    let start = mark - lengthBytes;
    let more = 0;
    if (length >= 0x80) more = Math.max(0, varintBytes(length) - lengthBytes);
    if (more > 0) {
      this.#room(more);
      this.#buffer.copyWithin(mark + more, mark, this.#used);
      this.#used += more;
    }
    let rest = length;
    for (const last = mark + more - 1; start < last; start += 1) {
      this.#buffer[start] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#buffer[start] = rest;
  }

  /** Writes a delimited field. */
  delimited(number: number, content: Uint8Array): void {
    this.#tag(number, 2, MAX_LENGTH_BYTES + content.length);
    this.#varint32(content.length);
    this.#buffer.set(content, this.#used);
    this.#used += content.length;
  }

  /** Writes the first `length` bytes, at most 127, as a delimited field. */
  short(number: number, content: Uint8Array, length: number): void {
    this.#tag(number, 2, length);
    this.#byte(length);
    const out = this.#buffer;
    const first = this.#used;
    for (let index = 0; index < length; index += 1) out[first + index] = content[index]!;
    this.#used = first + length;
  }

  /**
   * Writes the bytes of `input` from `start` to `end` as a delimited field. At least three more must
   * follow them there.
   */
  text(number: number, input: DataView, start: number, end: number): void {
    const length = end - start;
    this.#tag(number, 2, MAX_LENGTH_BYTES + length);
    this.#varint32(length);
    this.#copy(input, start, end);
  }

  /** Copies by words if there is room for the rest of the last one; there is for the bytes themselves. */
  #copy(input: DataView, start: number, end: number): void {
    const length = end - start;
    const used = this.#used;
    const view = this.#view;
    this.#used = used + length;
    if (length > WORDS_BYTES || used + length + 4 > this.#buffer.length) {
      const bytes = new Uint8Array(input.buffer, input.byteOffset + start, length);
      this.#buffer.set(bytes, used);
      return;
    }
    for (let at = 0; at < length; at += 4) {
      view.setInt32(used + at, input.getInt32(start + at, true), true);
    }
  }

  /** Begins a delimited field of known length. The caller writes so many bytes next. */
  head(number: number, length: number): void {
    this.#tag(number, 2, MAX_LENGTH_BYTES);
    this.#varint32(length);
  }

  /** Writes a bool. */
  bool(number: number, value: boolean): void {
    this.#tag(number, 0, 1);
    this.#byte(value ? 1 : 0);
  }

  /** Writes a double. */
  double(number: number, value: number): void {
    this.#tag(number, 1, 8);
    this.#view.setFloat64(this.#used, value, true);
    this.#used += 8;
  }

  /** Writes eight bytes from their halves. */
  fixed64(number: number, lo: number, hi: number): void {
    this.#tag(number, 1, 8);
    this.#view.setUint32(this.#used, lo, true);
    this.#view.setUint32(this.#used + 4, hi, true);
    this.#used += 8;
  }

  /** Writes four bytes. */
  fixed32(number: number, value: number): void {
    this.#tag(number, 5, 4);
    this.#view.setUint32(this.#used, value, true);
    this.#used += 4;
  }

  /** Writes a varint of 64 bits from its halves. */
  varint(number: number, lo: number, hi: number): void {
    this.#tag(number, 0, 10);
    let low = lo;
    let high = hi;
    while (high > 0 || low > 0x7f) {
      this.#byte((low & 0x7f) | 0x80);
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    this.#byte(low);
  }

  /** Writes a whole number from 0 below 2^53 as a varint. */
  unsigned(number: number, value: number): void {
    this.varint(number, value >>> 0, Math.floor(value / TWO_32));
  }
}
