// SPDX-License-Identifier: Apache-2.0
import type { Columns } from './columns.ts';
import { readAttributes } from './decode-attributes.ts';
import { readSpanId, readTraceId } from './decode-envelope.ts';
import { type CountTable, NUMBER, PRESENT } from './metric-columns.ts';
import { WireError, type WireReader } from './wire.ts';

const readStart = ({ reader, points }: Columns, end: number, row: number): void => {
  reader.fixed64(end);
  points.startLo[row] = reader.lo;
  points.startHi[row] = reader.hi;
};

const readTime = ({ reader, points }: Columns, end: number, row: number): void => {
  reader.fixed64(end);
  points.timeLo[row] = reader.lo;
  points.timeHi[row] = reader.hi;
};

const readCount = ({ reader, points }: Columns, end: number, row: number): void => {
  reader.fixed64(end);
  points.countLo[row] = reader.lo;
  points.countHi[row] = reader.hi;
};

const readSum = ({ reader, points }: Columns, end: number, row: number): void => {
  points.sum[row] = reader.double(end);
  points.presence[row] = points.presence[row]! | PRESENT.sum;
};

const readMin = ({ reader, points }: Columns, end: number, row: number): void => {
  points.min[row] = reader.double(end);
  points.presence[row] = points.presence[row]! | PRESENT.min;
};

const readMax = ({ reader, points }: Columns, end: number, row: number): void => {
  points.max[row] = reader.double(end);
  points.presence[row] = points.presence[row]! | PRESENT.max;
};

/** Reads a point of a gauge or a sum. */
export const readNumberPoint = (columns: Columns, end: number, row: number): void => {
  const { reader, points } = columns;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 17:
        readStart(columns, end, row);
        break;
      case 25:
        readTime(columns, end, row);
        break;
      case 33:
        points.value[row] = reader.double(end);
        points.valueKind[row] = NUMBER.double;
        break;
      case 42:
        readExemplar(columns, reader.delimited(end), row);
        break;
      case 49:
        reader.fixed64(end);
        points.intLo[row] = reader.lo;
        points.intHi[row] = reader.hi;
        points.valueKind[row] = NUMBER.int;
        break;
      case 58:
        readAttributes(columns, columns.attributes, tag, end);
        break;
      case 64:
        points.flags[row] = reader.uint32(end);
        break;
      default:
        reader.skip(tag, end);
    }
  }
};

/** Reads a point of a histogram with explicit bounds. */
export const readHistogramPoint = (columns: Columns, end: number, row: number): void => {
  const { reader, points, bucketCounts, bounds } = columns;
  points.firstBucket[row] = bucketCounts.rows;
  points.firstBound[row] = bounds.rows;
  while (reader.pos < end) readHistogramField(columns, end, row);
  points.bucketCount[row] = bucketCounts.rows - points.firstBucket[row]!;
  points.boundCount[row] = bounds.rows - points.firstBound[row]!;
};

const readHistogramField = (columns: Columns, end: number, row: number): void => {
  const { reader, points } = columns;
  const tag = reader.tag(end);
  switch (tag) {
    case 17:
      readStart(columns, end, row);
      break;
    case 25:
      readTime(columns, end, row);
      break;
    case 33:
      readCount(columns, end, row);
      break;
    case 41:
      readSum(columns, end, row);
      break;
    case 49:
      readFixedCounts(columns, end, reader.pos + 8);
      break;
    case 50:
      readFixedCounts(columns, end, reader.delimited(end));
      break;
    case 57:
      readBounds(columns, end, reader.pos + 8);
      break;
    case 58:
      readBounds(columns, end, reader.delimited(end));
      break;
    case 66:
      readExemplar(columns, reader.delimited(end), row);
      break;
    case 74:
      readAttributes(columns, columns.attributes, tag, end);
      break;
    case 80:
      points.flags[row] = reader.uint32(end);
      break;
    case 89:
      readMin(columns, end, row);
      break;
    case 97:
      readMax(columns, end, row);
      break;
    default:
      reader.skip(tag, end);
  }
};

/** Reads 64-bit counts of eight bytes each up to `stop`: one, or a packed list. */
const readFixedCounts = (columns: Columns, end: number, stop: number): void => {
  const { reader, bucketCounts } = columns;
  let row = bucketCounts.claim(wholeNumber(reader, end, stop));
  const { lo, hi } = bucketCounts;
  const { view } = reader;
  for (let { pos } = reader; pos < stop; pos += 8) {
    lo[row] = view.getUint32(pos, true);
    hi[row] = view.getUint32(pos + 4, true);
    row += 1;
  }
  reader.pos = stop;
};

/** Reads doubles up to `stop`: one, or a packed list. */
const readBounds = (columns: Columns, end: number, stop: number): void => {
  const { reader, bounds } = columns;
  let row = bounds.claim(wholeNumber(reader, end, stop));
  const { value } = bounds;
  const { view } = reader;
  for (let { pos } = reader; pos < stop; pos += 8) {
    value[row] = view.getFloat64(pos, true);
    row += 1;
  }
  reader.pos = stop;
};

/** Gives the number of values of eight bytes up to `stop`. */
const wholeNumber = (reader: WireReader, end: number, stop: number): number => {
  const bytes = stop - reader.pos;
  if (stop > end || bytes % 8 !== 0) throw new WireError('a list is truncated', reader.pos);
  return bytes / 8;
};

/** The row comes last: adding it may replace the columns. */
const addVarintCount = (reader: WireReader, table: CountTable, end: number): void => {
  reader.varint(end);
  const row = table.rows < table.capacity ? table.rows++ : table.add();
  table.lo[row] = reader.lo;
  table.hi[row] = reader.hi;
};

/** Reads a point of an exponential histogram. */
export const readExponentialPoint = (columns: Columns, end: number, row: number): void => {
  const { reader, points, bucketCounts, negativeCounts } = columns;
  points.firstBucket[row] = bucketCounts.rows;
  points.firstNegative[row] = negativeCounts.rows;
  while (reader.pos < end) readExponentialField(columns, end, row);
  points.bucketCount[row] = bucketCounts.rows - points.firstBucket[row]!;
  points.negativeCount[row] = negativeCounts.rows - points.firstNegative[row]!;
};

const readExponentialField = (columns: Columns, end: number, row: number): void => {
  const { reader, points } = columns;
  const tag = reader.tag(end);
  switch (tag) {
    case 10:
      readAttributes(columns, columns.attributes, tag, end);
      break;
    case 17:
      readStart(columns, end, row);
      break;
    case 25:
      readTime(columns, end, row);
      break;
    case 33:
      readCount(columns, end, row);
      break;
    case 41:
      readSum(columns, end, row);
      break;
    case 48:
      points.scale[row] = reader.sint32(end);
      break;
    case 57:
      reader.fixed64(end);
      points.zeroCountLo[row] = reader.lo;
      points.zeroCountHi[row] = reader.hi;
      break;
    case 66:
      points.positiveOffset[row] = readBuckets(columns, columns.bucketCounts, {
        end: reader.delimited(end),
        offset: points.positiveOffset[row]!,
      });
      break;
    case 74:
      points.negativeOffset[row] = readBuckets(columns, columns.negativeCounts, {
        end: reader.delimited(end),
        offset: points.negativeOffset[row]!,
      });
      break;
    case 80:
      points.flags[row] = reader.uint32(end);
      break;
    case 90:
      readExemplar(columns, reader.delimited(end), row);
      break;
    case 97:
      readMin(columns, end, row);
      break;
    case 105:
      readMax(columns, end, row);
      break;
    case 113:
      points.zeroThreshold[row] = reader.double(end);
      break;
    default:
      reader.skip(tag, end);
  }
};

/** Reads (a part of) one side of buckets. @returns the offset, as it was if the part does not say */
const readBuckets = (
  { reader }: Columns,
  table: CountTable,
  { end, offset }: { end: number; offset: number },
): number => {
  let found = offset;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 8) found = reader.sint32(end);
    else if (tag === 16) addVarintCount(reader, table, end);
    else if (tag === 18) {
      const stop = reader.delimited(end);
      while (reader.pos < stop) addVarintCount(reader, table, stop);
    } else reader.skip(tag, end);
  }
  return found;
};

/** Reads a point of a summary. */
export const readSummaryPoint = (columns: Columns, end: number, row: number): void => {
  const { reader, points, quantiles } = columns;
  points.firstQuantile[row] = quantiles.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 17:
        readStart(columns, end, row);
        break;
      case 25:
        readTime(columns, end, row);
        break;
      case 33:
        readCount(columns, end, row);
        break;
      case 41:
        readSum(columns, end, row);
        break;
      case 50:
        readQuantile(columns, reader.delimited(end));
        break;
      case 58:
        readAttributes(columns, columns.attributes, tag, end);
        break;
      case 64:
        points.flags[row] = reader.uint32(end);
        break;
      default:
        reader.skip(tag, end);
    }
  }
  points.presence[row] = points.presence[row]! | PRESENT.sum;
  points.quantileCount[row] = quantiles.rows - points.firstQuantile[row]!;
};

const readQuantile = (columns: Columns, end: number): void => {
  const { reader, quantiles } = columns;
  const row = quantiles.add();
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 9) quantiles.quantile[row] = reader.double(end);
    else if (tag === 17) quantiles.value[row] = reader.double(end);
    else reader.skip(tag, end);
  }
};

const readExemplar = (columns: Columns, end: number, point: number): void => {
  const { reader, exemplars, detailAttributes } = columns;
  const row = exemplars.add();
  exemplars.point[row] = point;
  exemplars.firstAttribute[row] = detailAttributes.rows;
  while (reader.pos < end) readExemplarField(columns, end, row);
  exemplars.attributeCount[row] = detailAttributes.rows - exemplars.firstAttribute[row]!;
};

const readExemplarField = (columns: Columns, end: number, row: number): void => {
  const { reader, exemplars } = columns;
  const tag = reader.tag(end);
  switch (tag) {
    case 17:
      reader.fixed64(end);
      exemplars.timeLo[row] = reader.lo;
      exemplars.timeHi[row] = reader.hi;
      break;
    case 25:
      exemplars.value[row] = reader.double(end);
      exemplars.valueKind[row] = NUMBER.double;
      break;
    case 34:
      exemplars.spanIdLength[row] = readSpanId(columns, exemplars.spanId, row, end);
      break;
    case 42:
      exemplars.traceIdLength[row] = readTraceId(columns, exemplars.traceId, row, end);
      break;
    case 49:
      reader.fixed64(end);
      exemplars.intLo[row] = reader.lo;
      exemplars.intHi[row] = reader.hi;
      exemplars.valueKind[row] = NUMBER.int;
      break;
    case 58:
      readAttributes(columns, columns.detailAttributes, tag, end);
      break;
    default:
      reader.skip(tag, end);
  }
};
