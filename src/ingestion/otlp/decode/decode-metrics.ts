// SPDX-License-Identifier: Apache-2.0
import type { Columns } from './columns.ts';
import {
  readExponentialPoint,
  readHistogramPoint,
  readNumberPoint,
  readSummaryPoint,
} from './decode-points.ts';
import { METRIC } from './metric-columns.ts';

/** Reads one metric that ends at `end`, with its points. */
export const readMetric = (columns: Columns, end: number, scope: number): void => {
  const { reader, metrics } = columns;
  const row = metrics.add();
  metrics.scope[row] = scope;
  metrics.firstPoint[row] = columns.points.rows;
  const first = columns.attributes.rows;
  const firstBucket = columns.bucketCounts.rows;
  const firstNegative = columns.negativeCounts.rows;
  const firstBound = columns.bounds.rows;
  const firstQuantile = columns.quantiles.rows;
  const firstExemplar = columns.exemplars.rows;
  const firstDetail = columns.detailAttributes.rows;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    switch (tag) {
      case 10: {
        const stop = reader.delimited(end);
        metrics.nameOffset[row] = reader.pos;
        metrics.nameLength[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 26: {
        const stop = reader.delimited(end);
        metrics.unitOffset[row] = reader.pos;
        metrics.unitLength[row] = stop - reader.pos;
        reader.pos = stop;
        break;
      }
      case 42:
      case 58:
      case 74:
      case 82:
      case 90:
        if (metrics.kind[row] !== METRIC.none && metrics.kind[row] !== tag >>> 3) {
          columns.countKindChange();
          // Another member of the oneof takes the place of what was read: the last one wins.
          columns.points.truncate(metrics.firstPoint[row]!);
          columns.attributes.truncate(first);
          columns.bucketCounts.truncate(firstBucket);
          columns.negativeCounts.truncate(firstNegative);
          columns.bounds.truncate(firstBound);
          columns.quantiles.truncate(firstQuantile);
          columns.exemplars.truncate(firstExemplar);
          columns.detailAttributes.truncate(firstDetail);
          metrics.temporality[row] = 0;
          metrics.isMonotonic[row] = 0;
        }
        metrics.kind[row] = tag >>> 3;
        readData(columns, reader.delimited(end), row);
        break;
      default:
        reader.skip(tag, end);
    }
  }
  metrics.pointCount[row] = columns.points.rows - metrics.firstPoint[row]!;
};

const readData = (columns: Columns, end: number, row: number): void => {
  const { reader, metrics } = columns;
  const kind = metrics.kind[row]!;
  const hasTemporality =
    kind === METRIC.sum || kind === METRIC.histogram || kind === METRIC.exponential;
  while (reader.pos < end) {
    const tag = reader.tag(end);
    if (tag === 10) readPoint(columns, reader.delimited(end), row);
    else if (tag === 16 && hasTemporality) metrics.temporality[row] = reader.int32(end);
    else if (tag === 24 && kind === METRIC.sum) metrics.isMonotonic[row] = reader.bool(end) ? 1 : 0;
    else reader.skip(tag, end);
  }
};

const readPoint = (columns: Columns, end: number, metric: number): void => {
  const { points, metrics, attributes, exemplars } = columns;
  const row = points.rows < points.capacity ? points.rows++ : points.add();
  points.metric[row] = metric;
  points.firstAttribute[row] = attributes.rows;
  points.firstExemplar[row] = exemplars.rows;
  const kind = metrics.kind[metric]!;
  if (kind === METRIC.histogram) readHistogramPoint(columns, end, row);
  else if (kind === METRIC.exponential) readExponentialPoint(columns, end, row);
  else if (kind === METRIC.summary) readSummaryPoint(columns, end, row);
  else readNumberPoint(columns, end, row);
  points.attributeCount[row] = attributes.rows - points.firstAttribute[row]!;
  points.exemplarCount[row] = exemplars.rows - points.firstExemplar[row]!;
};
