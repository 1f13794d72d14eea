// SPDX-License-Identifier: Apache-2.0
/** Reads single attributes of log records, spans and span events by name. */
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

export const isText = (columns: Columns, offset: number, length: number, text: string): boolean =>
  length === text.length && columns.text(offset, length) === text;

/** The row of an attribute; of duplicates the last. -1: none. */
export const attributeRow = (
  columns: Columns,
  table: AttributeTable,
  range: AttributeRange,
  key: string,
): number => {
  for (let row = range.first + range.count - 1; row >= range.first; row -= 1)
    if (isText(columns, table.keyOffset[row]!, table.keyLength[row]!, key)) return row;
  return -1;
};

/** The value of a string attribute. */
export const attributeText = (
  columns: Columns,
  table: AttributeTable,
  range: AttributeRange,
  key: string,
): string | undefined => {
  const row = attributeRow(columns, table, range, key);
  return row >= 0 && table.kind[row] === VALUE.string
    ? boundedText(columns, table.offset[row]!, table.length[row]!)
    : undefined;
};
