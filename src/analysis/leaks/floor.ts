// SPDX-License-Identifier: Apache-2.0
/** Extracts the memory baseline (the "floor") from buckets. A leak is a rising baseline, never just rising peaks. */

import { at, mean, tabulate } from '../../theory/series/element.ts';
import { findFalls, removeSaw } from '../../theory/series/sawtooth.ts';
import type { BucketSeries, BucketValues } from '../core/gauge-view.ts';
import type { Segment } from './segment.ts';

/** The baseline of one container run as points of equal weight; x counts buckets from the segment's start. */
export interface Floor {
  readonly x: Float64Array;
  /** In bytes. */
  readonly y: Float64Array;
  /** `null` if requests are not reported, or too rarely. */
  readonly requests: Requests | null;
  /** How far the highest sample of each point is above the baseline, in bytes. */
  readonly peak: Float64Array;
  /** Buckets in a point. */
  readonly width: number;
}

/** Requests per bucket at each point. */
export interface Requests {
  readonly now: Float64Array;
  /** Mean over the bucket and the two before: memory that follows the load with a lag. */
  readonly lately: Float64Array;
}

/** More points cost time and add no information, because neighbours are correlated. */
const MAX_POINTS = 72;
/** A fall must exceed this share of the limit to be a garbage collection. */
const FALL_SHARE = 0.035;

/** One exbibyte. Telemetry is untrusted: larger values are invalid and would overflow sums. */
const MAX_BYTES = 2 ** 60;

/** The filled buckets of a segment, gaps left out. */
interface Rows {
  readonly x: Float64Array;
  readonly low: Float64Array;
  readonly p30: Float64Array;
  readonly median: Float64Array;
  readonly max: Float64Array;
  readonly index: Int32Array;
}

const filledRows = (buckets: BucketSeries, segment: Segment): Rows => {
  const kept: number[] = [];
  for (let i = segment.from; i < segment.to; i += 1) {
    if (at(buckets.count, i) > 0 && at(buckets.max, i) < MAX_BYTES) kept.push(i);
  }
  const index = Int32Array.from(kept);
  const pick = (values: BucketValues): Float64Array =>
    tabulate(index.length, (k) => at(values, at(index, k)));
  const offset = (buckets.startMs - segment.startMs) / buckets.stepMs + 0.5;
  return {
    x: tabulate(index.length, (k) => at(index, k) + offset),
    low: pick(buckets.min),
    p30: pick(buckets.p30),
    median: pick(buckets.median),
    max: pick(buckets.max),
    index,
  };
};

/** The baseline of each row: its p30, or the troughs if garbage collection produces a sawtooth. */
const floorOfRows = (rows: Rows, limitBytes: number): Float64Array => {
  const falls = findFalls(rows.x, rows.median, FALL_SHARE * limitBytes);
  if (falls.length === 0) return rows.p30;
  const saw = removeSaw(rows.x, rows.median, falls);
  if (saw === null) return rows.p30;
  if (saw.period >= 2) return saw.floor;
  // With a period below two buckets, any three consecutive buckets contain a trough.
  return rows.low.map((value, i) =>
    Math.min(
      value,
      at(rows.low, Math.max(0, i - 1)),
      at(rows.low, Math.min(rows.low.length - 1, i + 1)),
    ),
  );
};

/** Mean requests of the `span` buckets up to each of the given ones; NaN where not reported. */
const requestsAt = (
  requests: { readonly count: Float64Array; readonly shift: number },
  index: Int32Array,
  span: number,
): Float64Array =>
  tabulate(index.length, (k) => {
    const i = at(index, k);
    let sum = 0;
    let known = 0;
    for (let j = i + requests.shift - span + 1; j <= i + requests.shift; j += 1) {
      const count = at(requests.count, j);
      if (!Number.isFinite(count)) continue;
      sum += count;
      known += 1;
    }
    return known > 0 ? sum / known : Number.NaN;
  });

/** Reduces each group of `width` rows to one value. */
const group = (
  values: Float64Array,
  width: number,
  reduce: (run: Float64Array) => number,
): Float64Array =>
  tabulate(Math.floor(values.length / width), (k) => {
    // Drop the oldest rows of an incomplete group, not the newest.
    const from = (values.length % width) + k * width;
    return reduce(values.subarray(from, from + width));
  });

/** The requests at each point, or `null` when more than a tenth of them is unknown. */
const groupRequests = (values: Float64Array, width: number): Float64Array | null => {
  const known = values.filter((value) => !Number.isNaN(value));
  if (known.length < 0.9 * values.length) return null;
  const filler = mean(known);
  return group(
    values.map((value) => (Number.isNaN(value) ? filler : value)),
    width,
    mean,
  );
};

/** Skips the first `cutBuckets` of the run as warm-up, and returns at most {@link MAX_POINTS} points. */
export const measureFloor = (input: {
  readonly buckets: BucketSeries;
  readonly segment: Segment;
  readonly limitBytes: number;
  readonly requests: { readonly startMs: number; readonly count: Float64Array } | null;
  readonly cutBuckets: number;
}): Floor => {
  const { buckets, segment, limitBytes, requests, cutBuckets } = input;
  const rows = filledRows(buckets, segment);
  const floor = floorOfRows(rows, limitBytes);
  const born = (segment.bornMs - segment.startMs) / buckets.stepMs;
  const first = rows.x.findIndex((x) => x >= born + cutBuckets);
  const from = first < 0 ? rows.x.length : first;
  const width = Math.max(1, Math.ceil((rows.x.length - from) / MAX_POINTS));
  const index = rows.index.subarray(from);
  const load = (span: number): Float64Array | null => {
    if (requests === null) return null;
    const shift = Math.round((buckets.startMs - requests.startMs) / buckets.stepMs);
    return groupRequests(requestsAt({ count: requests.count, shift }, index, span), width);
  };
  const now = load(1);
  const lately = load(3);
  return {
    x: group(rows.x.subarray(from), width, mean),
    y: group(floor.subarray(from), width, mean),
    requests: now === null || lately === null ? null : { now, lately },
    peak: group(rows.max.map((max, i) => max - at(floor, i)).subarray(from), width, (run) =>
      Math.max(...run),
    ),
    width,
  };
};
