// SPDX-License-Identifier: Apache-2.0
import type { AttributeTable, Columns } from './columns.ts';
import { VALUE } from './columns.ts';
import { readAnyValue } from './decode-values.ts';

/**
 * Rows that a table is given room for before a run of attributes: its columns are locals meanwhile, and
 * a resize would replace them.
 */
const RUN = 32;
const KEY = 10;
const VALUE_FIELD = 18;
const STRING = 10;
const INT = 24;

/**
 * Reads one or more attributes that follow each other under the same tag, the first tag of which is
 * read already: each becomes a row.
 *
 * Nearly all are of one shape: key before value, each length in one byte and filled to the end. Only
 * that is handled here, and whatever differs by {@link readKeyValue}.
 */
export const readAttributes = (
  columns: Columns,
  table: AttributeTable,
  tag: number,
  end: number,
): void => {
  const { reader } = columns;
  const { bytes } = reader;
  const room = table.reserve(RUN);
  const { keyOffset, keyLength, key, symbol, kind, offset, length, intLo, intHi } = table;
  const lastRow = table.rows + room;
  let row = table.rows;
  let { pos } = reader;
  while (row < lastRow && pos + 3 < end) {
    const stop = pos + 1 + bytes[pos]!;
    const keyStart = pos + 3;
    const keyStop = keyStart + bytes[pos + 2]!;
    // Bytes of 128 and more are parts of longer lengths; these conditions hold for none of them.
    if (bytes[pos]! > 0x7f || bytes[pos + 1] !== KEY || stop > end || keyStop + 4 > stop) break;
    if (bytes[keyStop] !== VALUE_FIELD || keyStop + 2 + bytes[keyStop + 1]! !== stop) break;
    const start = keyStop + 4;
    const int = bytes[keyStop + 2] === INT ? shortVarint(bytes, start - 1, stop) : -1;
    if (bytes[keyStop + 2] === STRING && start + bytes[keyStop + 3]! === stop) {
      kind[row] = VALUE.string;
      offset[row] = start;
      length[row] = stop - start;
    } else {
      kind[row] = int < 0 ? VALUE.none : VALUE.int;
      offset[row] = 0;
      length[row] = 0;
      if (int < 0) {
        reader.pos = keyStop + 2;
        readAnyValue(columns, table, row, stop);
      } else {
        intLo[row] = int;
        intHi[row] = 0;
      }
    }
    keyOffset[row] = keyStart;
    keyLength[row] = keyStop - keyStart;
    key[row] = 0;
    symbol[row] = 0;
    row += 1;
    pos = stop;
    if (pos >= end || bytes[pos] !== tag) {
      table.rows = row;
      reader.pos = pos;
      return;
    }
    pos += 1;
  }
  table.rows = row;
  reader.pos = pos;
  readKeyValue(columns, table, reader.delimited(end));
};

/**
 * Reads one or more attributes as {@link readAttributes} does, but only those whose key is wanted
 * become rows. Of the others the frame alone is checked, not what is inside the value.
 */
export const readWantedAttributes = (
  columns: Columns,
  table: AttributeTable,
  tag: number,
  end: number,
): void => {
  const { reader, wanted, symbols } = columns;
  if (wanted === null) {
    readAttributes(columns, table, tag, end);
    return;
  }
  const { bytes, view } = reader;
  const { lastSymbolic } = wanted;
  const room = table.reserve(RUN);
  const { keyOffset, keyLength, key, symbol, kind, offset, length, intLo, intHi } = table;
  const lastRow = table.rows + room;
  let row = table.rows;
  let { pos } = reader;
  while (row < lastRow && pos + 4 < end) {
    // Each read has its checks, so the bytes before the key and those after it are read as one word each.
    const before = view.getInt32(pos, true);
    const stop = pos + 1 + (before & 0x7f);
    const keyBytes = (before >> 16) & 0x7f;
    const start = pos + 7 + keyBytes;
    if ((before & 0x80ff80) !== KEY << 8 || stop > end || start > stop) break;
    const after = view.getInt32(start - 4, true);
    if ((after & 0xffff) !== (VALUE_FIELD | ((stop - start + 2) << 8))) break;
    const id = wanted.find(view, pos + 3, keyBytes);
    if (id !== 0) {
      if (after >> 16 === (STRING | ((stop - start) << 8))) {
        kind[row] = VALUE.string;
        offset[row] = start;
        length[row] = stop - start;
        symbol[row] = id > lastSymbolic ? 0 : symbols.id(start, stop - start, id);
      } else {
        const int = ((after >> 16) & 0xff) === INT ? shortVarint(bytes, start - 1, stop) : -1;
        if (int < 0) break;
        kind[row] = VALUE.int;
        offset[row] = 0;
        length[row] = 0;
        symbol[row] = 0;
        intLo[row] = int;
        intHi[row] = 0;
      }
      keyOffset[row] = pos + 3;
      keyLength[row] = keyBytes;
      key[row] = id;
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
  readWantedKeyValue(columns, table, reader.delimited(end));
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
