// SPDX-License-Identifier: Apache-2.0
/** Writes the few protobuf fields that OTLP needs. An episode has up to a million spans, so a library is too slow. */

const UINT32 = 2 ** 32;

/** Encodes attributes once for many spans or points. */
export type Attributes = Readonly<Record<string, string | number>>;

/** A growing buffer. Field numbers are below 16, except in `raw`. */
export class Writer {
  #bytes = Buffer.allocUnsafe(1 << 12);
  #at = 0;

  /** Returns a copy of what was written, and starts again. */
  take(): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(this.#bytes.subarray(0, this.#at));
    this.#at = 0;
    return bytes;
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
    return this;
  }

  /** Writes a nested message. Its length is padded to four bytes, which a varint allows. */
  message(field: number, write: () => void): this {
    const start = this.#tag(field, 2, 4) + 4;
    write();
    const length = this.#at - start;
    for (let index = 0; index < 4; index += 1)
      this.#bytes[start - 4 + index] = ((length >>> (7 * index)) & 0x7f) | (index < 3 ? 0x80 : 0);
    return this;
  }

  text(field: number, text: string): this {
    return this.message(field, () => this.raw(Buffer.from(text)));
  }

  /** Writes a varint below 2^14. */
  small(field: number, value: number): this {
    const at = this.#tag(field, 0, 2);
    this.#bytes[at] = (value & 0x7f) | 0x80;
    this.#bytes[at + 1] = value >>> 7;
    return this;
  }

  fixed64(field: number, value: number): this {
    const at = this.#tag(field, 1, 8);
    this.#bytes.writeUInt32LE(Math.floor(value % UINT32), at);
    this.#bytes.writeUInt32LE(Math.floor(value / UINT32), at + 4);
    return this;
  }

  time(field: number, ms: number): this {
    return this.fixed64(field, ms * 1e6);
  }

  double(field: number, value: number): this {
    const at = this.#tag(field, 1, 8);
    this.#bytes.writeDoubleLE(value, at);
    return this;
  }

  /** Spreads a serial number over an id of 8 or 16 bytes. */
  id(field: number, serial: number, length: number): this {
    const at = this.#tag(field, 2, 1 + length);
    this.#bytes[at] = length;
    for (let offset = 0, word = serial; offset < length; offset += 4) {
      word = Math.imul(word ^ (word >>> 15), 0x2c1b3c6d) + 0x9e3779b9;
      this.#bytes.writeInt32LE(word | 0, at + 1 + offset);
    }
    return this;
  }

  attributes(field: number, attributes: Attributes): this {
    for (const [key, value] of Object.entries(attributes))
      this.message(field, () =>
        this.text(1, key).message(2, () =>
          typeof value === 'string' ? this.text(1, value) : this.small(3, value),
        ),
      );
    return this;
  }

  /** Writes a tag, and returns the offset of the bytes that it leaves for the value. */
  #tag(field: number, wireType: number, length: number): number {
    this.#reserve(1 + length);
    this.#bytes[this.#at] = (field << 3) | wireType;
    this.#at += 1 + length;
    return this.#at - length;
  }

  #reserve(length: number): void {
    if (this.#at + length <= this.#bytes.length) return;
    this.#bytes = Buffer.concat([this.#bytes], 2 * (this.#at + length));
  }
}
