// SPDX-License-Identifier: Apache-2.0

import { compact } from '../../../../analysis/histograms/exponential-buckets.ts';
import type {
  Distribution,
  ExplicitBuckets,
  ExponentialBuckets,
  ExponentialSide,
} from '../../../../base/domain/telemetry/metrics.ts';
import type { Columns } from '../../decode/columns.ts';
import { type CountTable, METRIC, PRESENT } from '../../decode/metric-columns.ts';
import { convert } from './units.ts';

const TWO_32 = 4_294_967_296;
/** Beyond what any SDK writes; the count is used, the shape is not. */
const MAX_EXPLICIT = 512;

const readCounts = (table: CountTable, first: number, count: number): Float64Array => {
  const counts = new Float64Array(count);
  for (let index = 0; index < count; index += 1) {
    counts[index] = table.hi[first + index]! * TWO_32 + table.lo[first + index]!;
  }
  return counts;
};

const total = (counts: Float64Array): number => {
  let sum = 0;
  for (const count of counts) sum += count;
  return sum;
};

const readExplicit = (columns: Columns, point: number, factor: number): ExplicitBuckets | null => {
  const { points, bounds: table } = columns;
  const first = points.firstBound[point]!;
  const count = points.boundCount[point]!;
  if (points.bucketCount[point] === 0 || count > MAX_EXPLICIT) return null;
  const bounds = new Float64Array(count);
  for (let index = 0; index < count; index += 1) {
    const bound = convert(table.value[first + index]!, factor);
    // Also false when one of them is not a number.
    const isAscending = index === 0 || bound > bounds[index - 1]!;
    if (!Number.isFinite(bound) || !isAscending) return null;
    bounds[index] = bound;
  }
  const counts = readCounts(columns.bucketCounts, points.firstBucket[point]!, count + 1);
  return { kind: 'explicit', bounds, counts };
};

const readSide = (table: CountTable, first: number, count: number, offset: number) =>
  ({ offset, counts: readCounts(table, first, count) }) satisfies ExponentialSide;

const readExponential = (columns: Columns, point: number, factor: number): ExponentialBuckets => {
  const { points } = columns;
  const threshold = points.zeroThreshold[point]!;
  return {
    kind: 'exponential',
    scale: points.scale[point]!,
    factor,
    zeroCount: points.zeroCountHi[point]! * TWO_32 + points.zeroCountLo[point]!,
    zeroThreshold: threshold > 0 && Number.isFinite(threshold) ? threshold : 0,
    positive: readSide(
      columns.bucketCounts,
      points.firstBucket[point]!,
      points.bucketCount[point]!,
      points.positiveOffset[point]!,
    ),
    negative: readSide(
      columns.negativeCounts,
      points.firstNegative[point]!,
      points.negativeCount[point]!,
      points.negativeOffset[point]!,
    ),
  };
};

const finite = (value: number, factor: number): number | null => {
  const converted = convert(value, factor);
  return Number.isFinite(converted) ? converted : null;
};

/** A distribution as its point says, and whether its parts agree with each other. */
export interface ReadDistribution {
  readonly distribution: Distribution;
  readonly isConsistent: boolean;
}

/**
 * Reads the distribution of a point, in the canonical unit. Buckets that do not add up to the count,
 * or whose bounds do not ascend, are left out: how many there were is still known.
 * @param factor `undefined`: the unit is not known, so only the count is
 */
export const readDistribution = (
  columns: Columns,
  point: number,
  kind: number,
  factor: number | undefined,
): ReadDistribution => {
  const { points } = columns;
  const count = points.countHi[point]! * TWO_32 + points.countLo[point]!;
  const bare: Distribution = { count, sum: null, min: null, max: null, buckets: null };
  if (factor === undefined) return { distribution: bare, isConsistent: false };
  const presence = points.presence[point]!;
  const has = (bit: number): boolean => (presence & bit) !== 0;
  const known: Distribution = {
    ...bare,
    sum: has(PRESENT.sum) ? finite(points.sum[point]!, factor) : null,
    min: has(PRESENT.min) ? finite(points.min[point]!, factor) : null,
    max: has(PRESENT.max) ? finite(points.max[point]!, factor) : null,
  };
  if (kind === METRIC.histogram) {
    const buckets = readExplicit(columns, point, factor);
    const isConsistent =
      buckets === null ? points.bucketCount[point] === 0 : total(buckets.counts) === count;
    return { distribution: isConsistent ? { ...known, buckets } : known, isConsistent };
  }
  if (kind !== METRIC.exponential) return { distribution: known, isConsistent: true };
  const buckets = readExponential(columns, point, factor);
  const held = buckets.zeroCount + total(buckets.positive.counts) + total(buckets.negative.counts);
  if (held === count) {
    return { distribution: { ...known, buckets: compact(buckets) }, isConsistent: true };
  }
  // No bucket at all is how a sender says that it has only the count.
  return { distribution: known, isConsistent: held === 0 };
};
