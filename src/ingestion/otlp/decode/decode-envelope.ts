// SPDX-License-Identifier: Apache-2.0
import type { Columns } from './columns.ts';
import { readAttributes, setKeys } from './decode-attributes.ts';

/** Reads one span, metric or log record that ends at `end` and belongs to a scope row. */
export type ItemReader = (columns: Columns, end: number, scope: number) => void;

/**
 * Reads a whole export request; traces, metrics and logs differ only in their items.
 * @throws WireError or RowLimitError; the columns are then unusable
 */
export const readExportRequest = (columns: Columns, readItem: ItemReader): void => {
  const { reader } = columns;
  const end = columns.bytes.length;
  reader.load(columns.bytes);
  columns.symbols.load(columns.bytes);
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) readResourceItems(columns, reader.delimited(end), readItem);
    else reader.skip(tag, end);
  }
};

const readResourceItems = (columns: Columns, end: number, readItem: ItemReader): void => {
  const { reader, resources, resourceAttributes } = columns;
  const row = resources.add();
  resources.offset[row] = reader.pos;
  resources.length[row] = end - reader.pos;
  resources.firstAttribute[row] = resourceAttributes.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) {
      const stop = reader.delimited(end);
      while (reader.pos < stop) {
        const inner = reader.tag(stop);
        if (inner === 10) readAttributes(columns, resourceAttributes, inner, stop);
        else reader.skip(inner, stop);
      }
    } else if (tag === 18) {
      readScopeItems(columns, { end: reader.delimited(end), resource: row, readItem });
    } else if (tag === 26) {
      const stop = reader.delimited(end);
      resources.schemaUrlOffset[row] = reader.pos;
      resources.schemaUrlLength[row] = stop - reader.pos;
      reader.pos = stop;
    } else reader.skip(tag, end);
  }
  setKeys(columns, resourceAttributes, resources.firstAttribute[row]!);
  resources.attributeCount[row] = resourceAttributes.rows - resources.firstAttribute[row]!;
};

const readScopeItems = (
  columns: Columns,
  place: { end: number; resource: number; readItem: ItemReader },
): void => {
  const { reader, scopes, scopeAttributes } = columns;
  const { end } = place;
  const row = scopes.add();
  scopes.resource[row] = place.resource;
  scopes.firstAttribute[row] = scopeAttributes.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) readScope(columns, reader.delimited(end), row);
    else if (tag === 18) place.readItem(columns, reader.delimited(end), row);
    else if (tag === 26) {
      const stop = reader.delimited(end);
      scopes.schemaUrlOffset[row] = reader.pos;
      scopes.schemaUrlLength[row] = stop - reader.pos;
      reader.pos = stop;
    } else reader.skip(tag, end);
  }
  setKeys(columns, scopeAttributes, scopes.firstAttribute[row]!);
  scopes.attributeCount[row] = scopeAttributes.rows - scopes.firstAttribute[row]!;
};

const readScope = (columns: Columns, end: number, row: number): void => {
  const { reader, scopes } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 10: {
        const stop = reader.delimited(end);
        scopes.nameOffset[row] = reader.pos;
        scopes.nameLength[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 18: {
        const stop = reader.delimited(end);
        scopes.versionOffset[row] = reader.pos;
        scopes.versionLength[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 26:
        readAttributes(columns, columns.scopeAttributes, tag, end);
        break;
      default:
        reader.skip(tag, end);
    }
  }
};

/**
 * Reads a trace id into four words of `target` at `row`. An id of another length leaves them zero.
 * @returns its length, at most 255
 */
export const readTraceId = (
  columns: Columns,
  target: Uint32Array,
  row: number,
  end: number,
): number => {
  const { reader } = columns;
  const stop = reader.delimited(end);
  const { pos } = reader;
  reader.pos = stop;
  const first = row * 4;
  if (stop - pos !== 16) {
    target.fill(0, first, first + 4);
    return Math.min(stop - pos, 255);
  }
  const { view } = reader;
  target[first] = view.getUint32(pos);
  target[first + 1] = view.getUint32(pos + 4);
  target[first + 2] = view.getUint32(pos + 8);
  target[first + 3] = view.getUint32(pos + 12);
  return 16;
};

/** Reads a span id into two words of `target` at `row`, as {@link readTraceId} does. */
export const readSpanId = (
  columns: Columns,
  target: Uint32Array,
  row: number,
  end: number,
): number => {
  const { reader } = columns;
  const stop = reader.delimited(end);
  const { pos } = reader;
  reader.pos = stop;
  const first = row * 2;
  if (stop - pos !== 8) {
    // The Collector sends an empty parent id for every root, and `fill` is slow.
    target[first] = 0;
    target[first + 1] = 0;
    return Math.min(stop - pos, 255);
  }
  target[first] = reader.view.getUint32(pos);
  target[first + 1] = reader.view.getUint32(pos + 4);
  return 8;
};
