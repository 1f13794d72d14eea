// SPDX-License-Identifier: Apache-2.0
import type { AttributeTable, Columns } from './columns.ts';
import { VALUE } from './columns.ts';
import { readAnyValue } from './decode-values.ts';

/** Rows that a table is given room for before a run of attributes. */
const RUN = 32;
const KEY = 10;
const VALUE_FIELD = 18;
const KEY_FIRST = (KEY << 8) | VALUE_FIELD;
const VALUE_FIRST = (VALUE_FIELD << 8) | KEY;
const STRING = 10;
const INT = 24;

/**
 * Reads one or more attributes that follow each other under the same tag, the first tag of which is read already. Of those
 * that are not wanted (see {@link Columns.want}), the frame alone is checked, not what is inside the value.
 *
 * The loop handles the shape that nearly all have: one key and one value, with each length in one byte. SDKs write the key
 * first, and the Collector the value.
 */
export const readAttributes = (
  columns: Columns,
  table: AttributeTable,
  tag: number,
  end: number,
): void => {
  const { reader, symbols } = columns;
  const wanted = columns.wantedIn(table);
  const { view } = reader;
  const lastSymbolic = wanted === null ? -1 : wanted.lastSymbolic;
  const lastRow = table.rows + table.reserve(RUN);
  let row = table.rows;
  let { pos } = reader;
  while (row < lastRow && pos + 4 < end) {
    // Each read has its checks, so the attribute's length and the first field's tag and length are read as one word.
    const head = view.getInt32(pos, true);
    const stop = pos + 1 + (head & 0x7f);
    const second = pos + 5 + ((head >> 16) & 0x7f);
    if ((head & 0x800080) !== 0 || stop > end || second > stop) break;
    const next = view.getUint16(second - 2, true);
    if (next >> 8 !== stop - second) break;
    const tags = (head & 0xff00) | (next & 0xff);
    let keyStart = pos + 3;
    let keyStop = second - 2;
    let start = second;
    let valueStop = stop;
    if (tags === VALUE_FIRST) {
      start = keyStart;
      valueStop = keyStop;
      keyStart = second;
      keyStop = stop;
    } else if (tags !== KEY_FIRST) break;
    const id = wanted === null ? 0 : wanted.find(view, keyStart, keyStop - keyStart);
    if (id !== 0 || wanted === null) {
      const textBytes = valueStop - start - 2;
      if (textBytes >= 0 && view.getUint16(start, true) === (STRING | (textBytes << 8))) {
        table.kind[row] = VALUE.string;
        table.offset[row] = start + 2;
        table.length[row] = textBytes;
        table.symbol[row] = id > lastSymbolic ? 0 : symbols.id(start + 2, textBytes, id);
      } else {
        reader.pos = start;
        readOtherValue(columns, table, row, valueStop);
        const hasSymbol = id <= lastSymbolic && table.kind[row] === VALUE.string;
        table.symbol[row] = hasSymbol ? symbols.id(table.offset[row]!, table.length[row]!, id) : 0;
      }
      table.keyOffset[row] = keyStart;
      table.keyLength[row] = keyStop - keyStart;
      table.key[row] = id;
      row += 1;
    }
    if (stop === end || view.getUint8(stop) !== tag) {
      table.rows = row;
      reader.pos = stop;
      return;
    }
    pos = stop + 1;
  }
  table.rows = row;
  reader.pos = pos;
  if (wanted === null) readKeyValue(columns, table, reader.delimited(end));
  else readWantedKeyValue(columns, table, reader.delimited(end));
};

/** Reads any value into a row. Most are small integers. */
const readOtherValue = (
  columns: Columns,
  table: AttributeTable,
  row: number,
  end: number,
): void => {
  const { bytes, pos } = columns.reader;
  const int = pos + 1 < end && bytes[pos] === INT ? shortVarint(bytes, pos + 1, end) : -1;
  table.kind[row] = int < 0 ? VALUE.none : VALUE.int;
  table.offset[row] = 0;
  table.length[row] = 0;
  if (int < 0) readAnyValue(columns, table, row, end);
  else {
    table.intLo[row] = int;
    table.intHi[row] = 0;
  }
};

/** Reads a varint of up to four bytes that ends at `stop`, all of it inside. @returns -1: another one */
const shortVarint = (bytes: Uint8Array, start: number, stop: number): number => {
  const last = stop - 1;
  if (last - start > 3 || bytes[last]! > 0x7f) return -1;
  let value = 0;
  let shift = 0;
  for (let pos = start; pos < last; pos += 1) {
    if (bytes[pos]! < 0x80) return -1;
    value |= (bytes[pos]! & 0x7f) << shift;
    shift += 7;
  }
  return value | (bytes[last]! << shift);
};

/** Reads one `KeyValue` of any shape that ends at `end` into a new row of `table`. */
const readKeyValue = (columns: Columns, table: AttributeTable, end: number): void => {
  const { reader } = columns;
  const row = table.add();
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 10: {
        const stop = reader.delimited(end);
        table.keyOffset[row] = reader.pos;
        table.keyLength[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 18:
        readAnyValue(columns, table, row, reader.delimited(end));
        break;
      case 24:
        reader.varint(end);
        columns.stringIndexes += 1;
        break;
      default:
        reader.skip(tag, end);
    }
  }
};

/** Sets what follows from the keys of the rows from `first` on: their ids, and the symbols of strings. */
export const setKeys = (columns: Columns, table: AttributeTable, first: number): void => {
  const { wanted, symbols, reader } = columns;
  if (wanted === null) return;
  const { keyOffset, keyLength, key, symbol, kind, offset, length } = table;
  for (let row = first; row < table.rows; row += 1) {
    const id = wanted.find(reader.view, keyOffset[row]!, keyLength[row]!);
    key[row] = id;
    if (id !== 0 && id <= wanted.lastSymbolic && kind[row] === VALUE.string) {
      symbol[row] = symbols.id(offset[row]!, length[row]!, id);
    }
  }
};

/** Reads a `KeyValue` of any shape if its key, the last one if there are many, is wanted. */
const readWantedKeyValue = (columns: Columns, table: AttributeTable, end: number): void => {
  const { reader } = columns;
  const start = reader.pos;
  let keyOffset = start;
  let keyLength = 0;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag !== KEY) {
      reader.skip(tag, end);
      continue;
    }
    const stop = reader.delimited(end);
    keyOffset = reader.pos;
    keyLength = stop - keyOffset;
    reader.pos = stop;
  }
  if (columns.wanted!.find(reader.view, keyOffset, keyLength) === 0) return;
  reader.pos = start;
  const first = table.rows;
  readKeyValue(columns, table, end);
  setKeys(columns, table, first);
};
