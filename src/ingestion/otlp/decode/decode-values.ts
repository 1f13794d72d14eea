// SPDX-License-Identifier: Apache-2.0
import { type AttributeTable, type Columns, VALUE } from './columns.ts';
import { WireError } from './wire.ts';

/** Deepest nesting of `AnyValue`. */
const MAX_VALUE_DEPTH = 64;

/** Reads (a part of) an `AnyValue` that ends at `end` into a row; a second part merges with the first. */
export const readAnyValue = (
  columns: Columns,
  table: AttributeTable,
  row: number,
  end: number,
): void => {
  const { reader } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 10:
      case 58: {
        const stop = reader.delimited(end);
        table.kind[row] = tag >>> 3;
        table.offset[row] = reader.pos;
        table.length[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 16:
        setScalar(table, row, VALUE.bool);
        table.number[row] = reader.bool(end) ? 1 : 0;
        break;
      case 24:
        setScalar(table, row, VALUE.int);
        reader.varint(end);
        table.intLo[row] = reader.lo;
        table.intHi[row] = reader.hi;
        break;
      case 33:
        setScalar(table, row, VALUE.double);
        table.number[row] = reader.double(end);
        break;
      case 42:
      case 50:
        readNested(columns, table, row, { end: reader.delimited(end), kind: tag >>> 3 });
        break;
      default:
        skipValueField(columns, tag, end);
    }
  }
};

/** A later member of the oneof takes the place of a text. */
const setScalar = (table: AttributeTable, row: number, kind: number): void => {
  table.kind[row] = kind;
  table.offset[row] = 0;
  table.length[row] = 0;
};

/** Keeps a nested list encoded, after a look at every byte of it. */
const readNested = (
  columns: Columns,
  table: AttributeTable,
  row: number,
  { end, kind }: { end: number; kind: number },
): void => {
  const start = columns.reader.pos;
  if (kind === VALUE.array) checkArray(columns, end, 1);
  else checkKeyValueList(columns, end, 1);
  const length = end - start;
  if (table.kind[row] === kind && table.length[row]! > 0) {
    const first = columns.slice(table.offset[row]!, table.length[row]!);
    table.offset[row] = columns.join(first, columns.bytes.subarray(start, end));
    table.length[row] = first.length + length;
    return;
  }
  table.kind[row] = kind;
  table.offset[row] = start;
  table.length[row] = length;
};

const skipValueField = (columns: Columns, tag: number, end: number): void => {
  const { reader } = columns;
  if (tag === 64) {
    reader.varint(end);
    columns.stringIndexes += 1;
  } else reader.skip(tag, end);
};

const checkArray = (columns: Columns, end: number, depth: number): void => {
  const { reader } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) checkValue(columns, reader.delimited(end), depth);
    else reader.skip(tag, end);
  }
};

const checkKeyValueList = (columns: Columns, end: number, depth: number): void => {
  const { reader } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag !== 10) {
      reader.skip(tag, end);
      continue;
    }
    const stop = reader.delimited(end);
    while (reader.pos < stop) {
      const inner = reader.tag(stop);
      if (inner === 10) reader.pos = reader.delimited(stop);
      else if (inner === 18) checkValue(columns, reader.delimited(stop), depth);
      else reader.skip(inner, stop);
    }
  }
};

const checkValue = (columns: Columns, end: number, depth: number): void => {
  const { reader } = columns;
  if (depth >= MAX_VALUE_DEPTH) {
    throw new WireError(`values are nested deeper than ${MAX_VALUE_DEPTH}`, reader.pos);
  }
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10 || tag === 58) reader.pos = reader.delimited(end);
    else if (tag === 42) checkArray(columns, reader.delimited(end), depth + 1);
    else if (tag === 50) checkKeyValueList(columns, reader.delimited(end), depth + 1);
    else skipValueField(columns, tag, end);
  }
};
