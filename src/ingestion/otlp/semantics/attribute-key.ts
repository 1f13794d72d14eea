// SPDX-License-Identifier: Apache-2.0
import { hash } from 'node:crypto';
import { type AttributeTable, type Columns, VALUE } from '../decode/columns.ts';

/** A longer key is kept as its digest, so that a table bounded in entries is bounded in bytes. */
const MAX_KEY_BYTES = 2_048;
const FIRST_BYTES = 4_096;
/** A buffer that one long key made larger is given back. */
const KEPT_BYTES = 1_048_576;
const PLAIN = 0;
const DIGEST = 1;

/**
 * Writes the identity of something as bytes: first what its owner puts in, then attributes sorted by
 * key, of duplicate keys the last. Equal bytes mean equal identities, and no others; one that is very
 * long is replaced by a cryptographic digest.
 */
export class AttributeKey {
  /** The finished key, up to {@link keyLength}; valid until the next change. */
  key = new Uint8Array(0);
  keyLength = 0;
  /** Bytes put in so far. */
  length = 0;
  #bytes = new Uint8Array(FIRST_BYTES);
  #view = new DataView(this.#bytes.buffer);
  readonly #digest = new Uint8Array(33);
  readonly #order: number[] = [];
  #orderFirst = 0;

  /** Begins anew, or goes back to a length that it had before. */
  reset(length = 0): void {
    this.length = length;
    if (length === 0 && this.#bytes.length > KEPT_BYTES) {
      this.#bytes = new Uint8Array(FIRST_BYTES);
      this.#view = new DataView(this.#bytes.buffer);
    }
  }

  /** Puts a number in. */
  number(value: number): void {
    this.#reserve(8);
    this.#view.setFloat64(this.length, value, true);
    this.length += 8;
  }

  /** Puts a text in; its length too, so that texts one after the other are told apart. */
  text(text: string): void {
    this.number(text.length);
    this.#reserve(2 * text.length);
    for (let index = 0; index < text.length; index += 1) {
      this.#view.setUint16(this.length, text.charCodeAt(index), true);
      this.length += 2;
    }
  }

  /** Puts a range of attributes in. */
  attributes(
    columns: Columns,
    table: AttributeTable,
    range: { readonly first: number; readonly count: number },
  ): void {
    const order = this.#sorted(columns, table, range.first, range.count);
    for (let index = 0; index < order.length; index += 1) {
      const row = order[index]!;
      const next = order[index + 1];
      if (next !== undefined && compareKeys(columns, table, row, next) === 0) continue;
      this.#content(columns, table.keyOffset[row]!, table.keyLength[row]!);
      this.#value(columns, table, row);
    }
  }

  /** Makes the key; what was put in stays. The last byte tells a digest from a key in full. */
  finish(): void {
    if (this.length <= MAX_KEY_BYTES) {
      this.#reserve(1);
      this.#bytes[this.length] = PLAIN;
      this.key = this.#bytes;
      this.keyLength = this.length + 1;
      return;
    }
    this.#digest.set(hash('sha256', this.#bytes.subarray(0, this.length), 'buffer'));
    this.#digest[32] = DIGEST;
    this.key = this.#digest;
    this.keyLength = this.#digest.length;
  }

  #value(columns: Columns, table: AttributeTable, row: number): void {
    const kind = table.kind[row]!;
    this.#reserve(1);
    this.#bytes[this.length] = kind;
    this.length += 1;
    if (kind === VALUE.int) {
      this.number(table.intLo[row]!);
      this.number(table.intHi[row]!);
    } else if (kind === VALUE.bool || kind === VALUE.double) this.number(table.number[row]!);
    else this.#content(columns, table.offset[row]!, table.length[row]!);
  }

  #content(columns: Columns, offset: number, length: number): void {
    this.#reserve(4 + length);
    this.#view.setUint32(this.length, length, true);
    this.length += 4;
    if (length === 0) return;
    const from = columns.reader.view;
    if (offset + length <= columns.bytes.length) {
      const to = this.#view;
      const start = this.length;
      let at = 0;
      for (; at + 4 <= length; at += 4)
        to.setInt32(start + at, from.getInt32(offset + at, true), true);
      for (; at < length; at += 1) to.setUint8(start + at, from.getUint8(offset + at));
    } else this.#bytes.set(columns.slice(offset, length), this.length);
    this.length += length;
  }

  /** Rows in the order of their keys; senders often have them so already. */
  #sorted(columns: Columns, table: AttributeTable, first: number, count: number): number[] {
    const order = this.#order;
    // A sender that does not sort keeps its order: the last result often fits again.
    let fits = order.length === count;
    for (let index = 0; fits && index < count; index += 1) {
      order[index]! += first - this.#orderFirst;
      fits = index === 0 || compareKeys(columns, table, order[index - 1]!, order[index]!) < 0;
    }
    this.#orderFirst = first;
    if (fits) return order;
    order.length = 0;
    let isSorted = true;
    for (let row = first; row < first + count; row += 1) {
      if (row > first && compareKeys(columns, table, row - 1, row) > 0) isSorted = false;
      order.push(row);
    }
    if (!isSorted) order.sort((left, right) => compareKeys(columns, table, left, right));
    return order;
  }

  #reserve(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, 2 * this.#bytes.length));
    grown.set(this.#bytes.subarray(0, this.length));
    this.#bytes = grown;
    this.#view = new DataView(grown.buffer);
  }
}

/** Compares the keys of two rows by their bytes. */
const compareKeys = (
  columns: Columns,
  table: AttributeTable,
  left: number,
  right: number,
): number => {
  const leftLength = table.keyLength[left]!;
  const rightLength = table.keyLength[right]!;
  const leftOffset = table.keyOffset[left]!;
  const rightOffset = table.keyOffset[right]!;
  const own = columns.bytes;
  const isPlain = leftOffset + leftLength <= own.length && rightOffset + rightLength <= own.length;
  const a = isPlain ? own : columns.slice(leftOffset, leftLength);
  const b = isPlain ? own : columns.slice(rightOffset, rightLength);
  const aStart = isPlain ? leftOffset : 0;
  const bStart = isPlain ? rightOffset : 0;
  const length = Math.min(leftLength, rightLength);
  for (let index = 0; index < length; index += 1) {
    const difference = a[aStart + index]! - b[bStart + index]!;
    if (difference !== 0) return difference;
  }
  return leftLength - rightLength;
};
