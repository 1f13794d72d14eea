// SPDX-License-Identifier: Apache-2.0
/**
 * Exponential histograms: scale changes, merging and differences.
 * Source: OpenTelemetry metrics data model, "ExponentialHistogram".
 */
import type { ExponentialBuckets, ExponentialSide } from '../../base/domain/telemetry/metrics.ts';

/** Above this scale, neighbouring doubles fall into different buckets over most of the range. */
const MAX_SCALE = 20;
/** At this scale bucket 0 holds every double above 1, and bucket -1 every other positive one. */
const MIN_SCALE = -11;
/** Buckets kept on each side, as SDKs do by default. */
export const MAX_BUCKETS = 160;
/** Shifting a 33-bit index any further has no effect. */
const MAX_SHIFT = 64;

export const NO_BUCKETS: ExponentialSide = { offset: 0, counts: new Float64Array(0) };

/** Arithmetic right shift, for indexes that may not fit in 32 bits. */
const shifted = (index: number, by: number): number => Math.floor(index / 2 ** by);

/** Lower bound of an index; the upper one is that of the next index. */
export const boundAt = (scale: number, index: number): number => 2 ** (index / 2 ** scale);

const trimmed = ({ offset, counts }: ExponentialSide): ExponentialSide => {
  let first = 0;
  let end = counts.length;
  while (first < end && counts[first] === 0) first += 1;
  while (end > first && counts[end - 1] === 0) end -= 1;
  if (first === end) return NO_BUCKETS;
  return first === 0 && end === counts.length
    ? { offset, counts }
    : { offset: offset + first, counts: counts.slice(first, end) };
};

/** The shift that fits a range of indexes into {@link MAX_BUCKETS}. */
const shiftFor = (first: number, last: number): number => {
  let by = 0;
  while (shifted(last, by) - shifted(first, by) >= MAX_BUCKETS) by += 1;
  return by;
};

const shiftSide = (side: ExponentialSide, by: number): ExponentialSide => {
  if (by === 0 || side.counts.length === 0) return side;
  const offset = shifted(side.offset, by);
  const last = shifted(side.offset + side.counts.length - 1, by);
  const counts = new Float64Array(last - offset + 1);
  side.counts.forEach((count, index) => {
    const target = shifted(side.offset + index, by) - offset;
    counts[target] = counts[target]! + count;
  });
  return { offset, counts };
};

const downscale = (buckets: ExponentialBuckets, by: number): ExponentialBuckets =>
  by === 0
    ? buckets
    : {
        ...buckets,
        scale: buckets.scale - by,
        positive: shiftSide(buckets.positive, Math.min(by, MAX_SHIFT)),
        negative: shiftSide(buckets.negative, Math.min(by, MAX_SHIFT)),
      };

/** All doubles fall into the indexes -1 and 0 at the lowest scale, and at each below it. */
const coarsest = (side: ExponentialSide): ExponentialSide => {
  const counts = new Float64Array(2);
  side.counts.forEach((count, index) => {
    const target = side.offset + index < 0 ? 0 : 1;
    counts[target] = counts[target]! + count;
  });
  return trimmed({ offset: -1, counts });
};

const lastOf = ({ offset, counts }: ExponentialSide): number => offset + counts.length - 1;

/** Clamps the scale, trims empty ends, and downscales to at most {@link MAX_BUCKETS}. */
export const compact = (buckets: ExponentialBuckets): ExponentialBuckets => {
  const bare: ExponentialBuckets = {
    ...buckets,
    positive: trimmed(buckets.positive),
    negative: trimmed(buckets.negative),
  };
  if (bare.scale <= MIN_SCALE) {
    return {
      ...bare,
      scale: MIN_SCALE,
      positive: coarsest(bare.positive),
      negative: coarsest(bare.negative),
    };
  }
  const clamped = downscale(bare, Math.max(0, bare.scale - MAX_SCALE));
  const by = Math.max(
    shiftFor(clamped.positive.offset, lastOf(clamped.positive)),
    shiftFor(clamped.negative.offset, lastOf(clamped.negative)),
  );
  const small = downscale(clamped, by);
  return small.scale < MIN_SCALE ? compact(small) : small;
};

/** If a threshold falls inside a non-empty bucket, raises it to that bucket's upper bound. */
const raisedToBound = (threshold: number, scale: number, side: ExponentialSide): number => {
  for (let index = 0; index < side.counts.length; index += 1) {
    if (boundAt(scale, side.offset + index) >= threshold) break;
    const upper = boundAt(scale, side.offset + index + 1);
    if (upper > threshold && side.counts[index]! > 0) return upper;
  }
  return threshold;
};

/** Moves the buckets that lie below a threshold out of a side. */
const splitAt = (
  threshold: number,
  scale: number,
  side: ExponentialSide,
): { moved: number; rest: ExponentialSide } => {
  let moved = 0;
  let first = 0;
  while (first < side.counts.length && boundAt(scale, side.offset + first + 1) <= threshold) {
    moved += side.counts[first]!;
    first += 1;
  }
  const rest = { offset: side.offset + first, counts: side.counts.slice(first) };
  return { moved, rest: trimmed(rest) };
};

const widenZero = (buckets: ExponentialBuckets, threshold: number): ExponentialBuckets => {
  if (threshold <= 0) return buckets;
  const positive = splitAt(threshold, buckets.scale, buckets.positive);
  const negative = splitAt(threshold, buckets.scale, buckets.negative);
  return {
    ...buckets,
    zeroThreshold: threshold,
    zeroCount: buckets.zeroCount + positive.moved + negative.moved,
    positive: positive.rest,
    negative: negative.rest,
  };
};

/** Brings two histograms to one scale and one zero bucket. */
const aligned = (
  left: ExponentialBuckets,
  right: ExponentialBuckets,
): readonly [ExponentialBuckets, ExponentialBuckets] => {
  const scale = Math.min(left.scale, right.scale);
  const pair = [downscale(left, left.scale - scale), downscale(right, right.scale - scale)];
  const sides = pair.flatMap(({ positive, negative }) => [positive, negative]);
  let threshold = Math.max(left.zeroThreshold, right.zeroThreshold);
  if (threshold > 0) {
    for (let before = Number.NaN; before !== threshold;) {
      before = threshold;
      for (const side of sides) threshold = raisedToBound(threshold, scale, side);
    }
  }
  return [widenZero(pair[0]!, threshold), widenZero(pair[1]!, threshold)];
};

const combineSides = (
  left: ExponentialSide,
  right: ExponentialSide,
  sign: 1 | -1,
): ExponentialSide => {
  if (right.counts.length === 0) return left;
  const empty = left.counts.length === 0;
  const offset = empty ? right.offset : Math.min(left.offset, right.offset);
  const last = empty ? lastOf(right) : Math.max(lastOf(left), lastOf(right));
  const counts = new Float64Array(last - offset + 1);
  if (!empty) counts.set(left.counts, left.offset - offset);
  right.counts.forEach((count, index) => {
    const target = right.offset - offset + index;
    counts[target] = counts[target]! + sign * count;
  });
  return { offset, counts };
};

/** The shift that fits the union of two sides into {@link MAX_BUCKETS}. */
const shiftForUnion = (left: ExponentialSide, right: ExponentialSide): number =>
  left.counts.length === 0 || right.counts.length === 0
    ? 0
    : shiftFor(Math.min(left.offset, right.offset), Math.max(lastOf(left), lastOf(right)));

const combine = (
  left: ExponentialBuckets,
  right: ExponentialBuckets,
  sign: 1 | -1,
): ExponentialBuckets => {
  const [mine, other] = aligned(left, right);
  const by = Math.max(
    shiftForUnion(mine.positive, other.positive),
    shiftForUnion(mine.negative, other.negative),
  );
  const [a, b] = [downscale(mine, by), downscale(other, by)];
  return {
    ...a,
    zeroCount: a.zeroCount + sign * b.zeroCount,
    positive: combineSides(a.positive, b.positive, sign),
    negative: combineSides(a.negative, b.negative, sign),
  };
};

/** Merges two histograms of one factor, at the smaller scale. Both are {@link compact}. */
export const mergeExponential = (
  left: ExponentialBuckets,
  right: ExponentialBuckets,
): ExponentialBuckets => compact(combine(left, right, 1));

/** Returns the difference of two states of a histogram; `null`: it was reset. */
export const subtractExponential = (
  now: ExponentialBuckets,
  before: ExponentialBuckets,
): ExponentialBuckets | null => {
  const difference = combine(now, before, -1);
  const isValid =
    difference.zeroCount >= 0 &&
    difference.positive.counts.every((count) => count >= 0) &&
    difference.negative.counts.every((count) => count >= 0);
  return isValid ? compact(difference) : null;
};
