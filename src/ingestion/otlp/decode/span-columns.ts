// SPDX-License-Identifier: Apache-2.0
import { float64, int32, Table, uint8, uint32 } from './table.ts';

/** The spans. An id has its words only when its length is right, and its length up to 255 always. */
export class SpanTable extends Table {
  scope = uint32();
  traceId = uint32(4);
  traceIdLength = uint8();
  spanId = uint32(2);
  spanIdLength = uint8();
  parentId = uint32(2);
  parentIdLength = uint8();
  traceStateOffset = uint32();
  traceStateLength = uint32();
  nameOffset = uint32();
  nameLength = uint32();
  /** Symbol of the name; 0: too long, or no room. */
  nameSymbol = uint32();
  /** See `SPAN_KIND`; any other number a sender wrote is kept. */
  kind = int32();
  /** Nanoseconds since the epoch. */
  startLo = uint32();
  startHi = uint32();
  endLo = uint32();
  endHi = uint32();
  /** End minus start, exact below 2^53; negative when the span ends before it starts. */
  durationNs = float64();
  flags = uint32();
  statusCode = int32();
  statusMessageOffset = uint32();
  statusMessageLength = uint32();
  firstAttribute = uint32();
  attributeCount = uint32();
  droppedAttributes = uint32();
  firstEvent = uint32();
  eventCount = uint32();
  droppedEvents = uint32();
  firstLink = uint32();
  linkCount = uint32();
  droppedLinks = uint32();
}

/** Events of spans; their attributes are in the table of details. */
export class EventTable extends Table {
  span = uint32();
  timeLo = uint32();
  timeHi = uint32();
  nameOffset = uint32();
  nameLength = uint32();
  firstAttribute = uint32();
  attributeCount = uint32();
}

/** Links of spans; their attributes are in the table of details. */
export class LinkTable extends Table {
  span = uint32();
  traceId = uint32(4);
  traceIdLength = uint8();
  spanId = uint32(2);
  spanIdLength = uint8();
  flags = uint32();
  firstAttribute = uint32();
  attributeCount = uint32();
}
