// SPDX-License-Identifier: Apache-2.0
/** Reads single attributes of log records, spans and span events by name. */
import { randomInt } from 'node:crypto';
import { hashBytes } from '../../../base/domain/runtime/hash-value.ts';
import { withoutCutWord } from '../../../base/domain/text/redact.ts';
import { type AttributeTable, type Columns, VALUE } from '../decode/columns.ts';
import { compactKey } from './identity-claim.ts';

export const MAX_TEXT_BYTES = 512;

/** The attributes of one record. */
export interface AttributeRange {
  readonly first: number;
  readonly count: number;
}

export const boundedText = (
  columns: Columns,
  offset: number,
  length: number,
): string | undefined =>
  length === 0 || length > MAX_TEXT_BYTES ? undefined : compactKey(columns.text(offset, length));

/** Reads the beginning of a text that will be masked and quoted. */
export const leadingText = (
  columns: Columns,
  offset: number,
  length: number,
  maxBytes: number,
): string =>
  length > maxBytes ? withoutCutWord(columns.text(offset, maxBytes)) : columns.text(offset, length);

/** Reads one byte of a request. */
export const byteAt = (columns: Columns, offset: number): number =>
  columns.bytes[offset] ?? columns.slice(offset, 1)[0]!;

/** Returns whether some ASCII characters are at an offset; the caller has checked the length. */
export const isAt = (columns: Columns, offset: number, text: string): boolean => {
  for (let at = 0; at < text.length; at += 1) {
    if (byteAt(columns, offset + at) !== text.charCodeAt(at)) return false;
  }
  return true;
};

/** @param text ASCII */
export const isText = (columns: Columns, offset: number, length: number, text: string): boolean =>
  length === text.length && isAt(columns, offset, text);

/** The row of an attribute; of duplicates the last. -1: none. */
export const attributeRow = (
  columns: Columns,
  table: AttributeTable,
  range: AttributeRange,
  key: string,
): number => {
  const id = columns.wanted?.id(key);
  for (let row = range.first + range.count - 1; row >= range.first; row -= 1) {
    if (
      id
        ? table.key[row] === id
        : isText(columns, table.keyOffset[row]!, table.keyLength[row]!, key)
    )
      return row;
  }
  return -1;
};

/** Where hashes of texts begin, so that senders cannot craft collisions. */
export const HASH_SEED = randomInt(2 ** 47);

/** Continues a hash over the value of a string attribute. Any other value, or the row -1, counts as empty. */
export const hashText = (
  hash: number,
  { reader }: Columns,
  table: AttributeTable,
  row: number,
): number =>
  row < 0 || table.kind[row] !== VALUE.string
    ? hashBytes(hash, reader.view, 0, 0)
    : hashBytes(hash, reader.view, table.offset[row]!, table.length[row]!);

/** The value of a string attribute. */
export const attributeText = (
  columns: Columns,
  table: AttributeTable,
  range: AttributeRange,
  key: string,
): string | undefined => {
  const row = attributeRow(columns, table, range, key);
  if (row < 0 || table.kind[row] !== VALUE.string) return undefined;
  const symbol = table.symbol[row]!;
  const length = table.length[row]!;
  return symbol !== 0 && length > 0
    ? compactKey(columns.symbols.text(symbol))
    : boundedText(columns, table.offset[row]!, length);
};
