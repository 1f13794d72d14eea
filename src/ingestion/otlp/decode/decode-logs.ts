// SPDX-License-Identifier: Apache-2.0
import type { Columns } from './columns.ts';
import { readAttributes } from './decode-attributes.ts';
import { readSpanId, readTraceId } from './decode-envelope.ts';
import { readAnyValue } from './decode-values.ts';

/** Reads one log record that ends at `end`. */
export const readLogRecord = (columns: Columns, end: number, scope: number): void => {
  const { reader, logs, attributes } = columns;
  const row = logs.rows < logs.capacity ? logs.rows++ : logs.add();
  logs.scope[row] = scope;
  logs.firstAttribute[row] = attributes.rows;
  while (reader.pos < end) readLogField(columns, end, row);
  logs.attributeCount[row] = attributes.rows - logs.firstAttribute[row]!;
};

const readLogField = (columns: Columns, end: number, row: number): void => {
  const { reader, logs, bodies } = columns;
  const tag = reader.tag(end);
  switch (tag) {
    case 9:
      reader.fixed64(end);
      logs.timeLo[row] = reader.lo;
      logs.timeHi[row] = reader.hi;
      break;
    case 16:
      logs.severity[row] = reader.int32(end);
      break;
    case 26: {
      const stop = reader.delimited(end);
      logs.severityTextOffset[row] = reader.pos;
      logs.severityTextLength[row] = stop - reader.pos;
      reader.pos = stop;
      break;
    }
    case 42:
      if (logs.body[row] === 0) logs.body[row] = 1 + bodies.add();
      readAnyValue(columns, bodies, logs.body[row]! - 1, reader.delimited(end));
      break;
    case 50:
      readAttributes(columns, columns.attributes, tag, end);
      break;
    case 69:
      logs.flags[row] = reader.fixed32(end);
      break;
    case 74:
      logs.traceIdLength[row] = readTraceId(columns, logs.traceId, row, end);
      break;
    case 82:
      logs.spanIdLength[row] = readSpanId(columns, logs.spanId, row, end);
      break;
    case 89:
      reader.fixed64(end);
      logs.observedLo[row] = reader.lo;
      logs.observedHi[row] = reader.hi;
      break;
    case 98: {
      const stop = reader.delimited(end);
      logs.eventNameOffset[row] = reader.pos;
      logs.eventNameLength[row] = stop - reader.pos;
      reader.pos = stop;
      break;
    }
    default:
      reader.skip(tag, end);
  }
};
