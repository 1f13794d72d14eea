// SPDX-License-Identifier: Apache-2.0
import type { Columns } from './columns.ts';
import { readAttributes } from './decode-attributes.ts';
import { readSpanId, readTraceId } from './decode-envelope.ts';

/** A tag, and the length that is right. */
const TRACE_ID = 0x0a10;
const SPAN_ID = 0x1208;
const PARENT_ID = 0x2208;
/** Tags, with zeros in place of a length or a value. */
const NAME = 0x2a00;
const KIND_AND_START = 0x300039;
const END = 0x41;
const START = 0x39;
const KIND_AND_NAME = 0x30002a00;
const FLAGS = 0x8501;

/** Reads one span that ends at `end`. */
export const readSpan = (columns: Columns, end: number, scope: number): void => {
  const { reader, spans, attributes } = columns;
  const row = spans.rows < spans.capacity ? spans.rows++ : spans.add();
  spans.scope[row] = scope;
  spans.firstAttribute[row] = attributes.rows;
  spans.firstEvent[row] = columns.events.rows;
  spans.firstLink[row] = columns.links.rows;
  readIds(columns, end, row);
  readNameAndTimes(columns, end, row);
  while (reader.pos < end) readSpanField(columns, end, row);
  spans.attributeCount[row] = attributes.rows - spans.firstAttribute[row]!;
  spans.eventCount[row] = columns.events.rows - spans.firstEvent[row]!;
  spans.linkCount[row] = columns.links.rows - spans.firstLink[row]!;
  spans.nameSymbol[row] = columns.symbols.id(spans.nameOffset[row]!, spans.nameLength[row]!, 0);
  // The halves first: their differences are exact, and so is the sum below 2^53.
  const high = spans.endHi[row]! - spans.startHi[row]!;
  spans.durationNs[row] = high * 2 ** 32 + (spans.endLo[row]! - spans.startLo[row]!);
};

/** Reads the ids at once if they begin the span, in order and of the right lengths, as nearly always. */
const readIds = (columns: Columns, end: number, row: number): void => {
  const { reader } = columns;
  const { view } = reader;
  let { pos } = reader;
  if (pos + 28 > end || view.getUint16(pos) !== TRACE_ID || view.getUint16(pos + 18) !== SPAN_ID) {
    return;
  }
  copyIds(columns, row, pos + 2, pos + 20);
  pos += 28;
  reader.pos = readParent(columns, row, pos, end);
};

const copyIds = (
  { reader: { view }, spans }: Columns,
  row: number,
  trace: number,
  span: number,
): void => {
  const { traceId, spanId } = spans;
  traceId[row * 4] = view.getUint32(trace);
  traceId[row * 4 + 1] = view.getUint32(trace + 4);
  traceId[row * 4 + 2] = view.getUint32(trace + 8);
  traceId[row * 4 + 3] = view.getUint32(trace + 12);
  spanId[row * 2] = view.getUint32(span);
  spanId[row * 2 + 1] = view.getUint32(span + 4);
  spans.traceIdLength[row] = 16;
  spans.spanIdLength[row] = 8;
};

/** @returns the position after the parent's id, or `pos` if none is there */
const readParent = (
  { reader: { view }, spans }: Columns,
  row: number,
  pos: number,
  end: number,
): number => {
  if (pos + 10 > end || view.getUint16(pos) !== PARENT_ID) return pos;
  spans.parentId[row * 2] = view.getUint32(pos + 2);
  spans.parentId[row * 2 + 1] = view.getUint32(pos + 6);
  spans.parentIdLength[row] = 8;
  return pos + 10;
};

/** Like {@link readIds}, for a short name, the kind and both times, which come next. */
const readNameAndTimes = ({ reader, spans }: Columns, end: number, row: number): void => {
  const { view, pos } = reader;
  if (pos + 2 > end) return;
  const name = view.getUint16(pos);
  const at = pos + 2 + (name & 0x7f);
  if ((name & 0xff80) !== NAME || at + 20 > end) return;
  const kind = view.getInt32(at) >> 8;
  if ((kind & 0xff80ff) !== KIND_AND_START || view.getUint8(at + 11) !== END) return;
  spans.nameOffset[row] = pos + 2;
  spans.nameLength[row] = name & 0x7f;
  spans.kind[row] = (kind >> 8) & 0x7f;
  spans.startLo[row] = view.getInt32(at + 3, true);
  spans.startHi[row] = view.getInt32(at + 7, true);
  spans.endLo[row] = view.getInt32(at + 12, true);
  spans.endHi[row] = view.getInt32(at + 16, true);
  reader.pos = at + 20;
};

/** The Collector writes the fields in reverse. Reads those after the end time at once, as far as they are as usual. */
const readReversed = (columns: Columns, end: number, row: number): void => {
  const { reader, spans } = columns;
  const { view } = reader;
  let { pos } = reader;
  if (pos + 13 > end || view.getUint8(pos) !== START) return;
  const head = view.getInt32(pos + 9);
  if ((head & 0xff80ff80) !== KIND_AND_NAME || pos + 13 + (head & 0x7f) > end) return;
  spans.startLo[row] = view.getInt32(pos + 1, true);
  spans.startHi[row] = view.getInt32(pos + 5, true);
  spans.kind[row] = (head >> 16) & 0x7f;
  spans.nameOffset[row] = pos + 13;
  spans.nameLength[row] = head & 0x7f;
  pos += 13 + (head & 0x7f);
  if (pos + 6 <= end && view.getUint16(pos) === FLAGS) {
    spans.flags[row] = view.getInt32(pos + 2, true);
    pos += 6;
  }
  pos = readParent(columns, row, pos, end);
  if (pos + 28 <= end && view.getUint16(pos) === SPAN_ID && view.getUint16(pos + 10) === TRACE_ID) {
    copyIds(columns, row, pos + 12, pos + 2);
    pos += 28;
  }
  reader.pos = pos;
};

const readSpanField = (columns: Columns, end: number, row: number): void => {
  const { reader, spans } = columns;
  const tag = reader.tag(end);
  switch (tag) {
    case 10:
      spans.traceIdLength[row] = readTraceId(columns, spans.traceId, row, end);
      break;
    case 18:
      spans.spanIdLength[row] = readSpanId(columns, spans.spanId, row, end);
      break;
    case 26: {
      const stop = reader.delimited(end);
      spans.traceStateOffset[row] = reader.pos;
      spans.traceStateLength[row] = stop - reader.pos;
      reader.pos = stop;
      break;
    }
    case 34:
      spans.parentIdLength[row] = readSpanId(columns, spans.parentId, row, end);
      break;
    case 42: {
      const stop = reader.delimited(end);
      spans.nameOffset[row] = reader.pos;
      spans.nameLength[row] = stop - reader.pos;
      reader.pos = stop;
      break;
    }
    case 48:
      spans.kind[row] = reader.int32(end);
      break;
    case 57:
      reader.fixed64(end);
      spans.startLo[row] = reader.lo;
      spans.startHi[row] = reader.hi;
      break;
    case 65:
      reader.fixed64(end);
      spans.endLo[row] = reader.lo;
      spans.endHi[row] = reader.hi;
      readReversed(columns, end, row);
      break;
    case 74:
      readAttributes(columns, columns.attributes, tag, end);
      break;
    case 80:
      spans.droppedAttributes[row] = reader.uint32(end);
      break;
    case 90:
      readEvent(columns, reader.delimited(end), row);
      break;
    case 96:
      spans.droppedEvents[row] = reader.uint32(end);
      break;
    case 106:
      readLink(columns, reader.delimited(end), row);
      break;
    case 112:
      spans.droppedLinks[row] = reader.uint32(end);
      break;
    case 122:
      readStatus(columns, reader.delimited(end), row);
      break;
    case 133:
      spans.flags[row] = reader.fixed32(end);
      break;
    default:
      reader.skip(tag, end);
  }
};

const readStatus = (columns: Columns, end: number, row: number): void => {
  const { reader, spans } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 18) {
      const stop = reader.delimited(end);
      spans.statusMessageOffset[row] = reader.pos;
      spans.statusMessageLength[row] = stop - reader.pos;
      reader.pos = stop;
    } else if (tag === 24) spans.statusCode[row] = reader.int32(end);
    else reader.skip(tag, end);
  }
};

const readEvent = (columns: Columns, end: number, span: number): void => {
  const { reader, events, detailAttributes } = columns;
  const row = events.add();
  events.span[row] = span;
  events.firstAttribute[row] = detailAttributes.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 9) {
      reader.fixed64(end);
      events.timeLo[row] = reader.lo;
      events.timeHi[row] = reader.hi;
    } else if (tag === 18) {
      const stop = reader.delimited(end);
      events.nameOffset[row] = reader.pos;
      events.nameLength[row] = stop - reader.pos;
      reader.pos = stop;
    } else if (tag === 26) {
      readAttributes(columns, detailAttributes, tag, end);
    } else reader.skip(tag, end);
  }
  events.attributeCount[row] = detailAttributes.rows - events.firstAttribute[row]!;
};

const readLink = (columns: Columns, end: number, span: number): void => {
  const { reader, links, detailAttributes } = columns;
  const row = links.add();
  links.span[row] = span;
  links.firstAttribute[row] = detailAttributes.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) {
      links.traceIdLength[row] = readTraceId(columns, links.traceId, row, end);
    } else if (tag === 18) {
      links.spanIdLength[row] = readSpanId(columns, links.spanId, row, end);
    } else if (tag === 34) {
      readAttributes(columns, detailAttributes, tag, end);
    } else if (tag === 53) links.flags[row] = reader.fixed32(end);
    else reader.skip(tag, end);
  }
  links.attributeCount[row] = detailAttributes.rows - links.firstAttribute[row]!;
};
