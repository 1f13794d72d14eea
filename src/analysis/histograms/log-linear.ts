// SPDX-License-Identifier: Apache-2.0
/**
 * Duration buckets with a relative error of at most 1/17: each power of two is divided into eight equal parts. The
 * bucket is read from the bits of the duration, so finding it needs no logarithm.
 *
 * Bucket 0 holds durations below 1.024 µs, and the last bucket those above about an hour.
 * Histograms merge by adding counts.
 *
 * Source: HdrHistogram (Tene); Masson, Rim, Lee, "DDSketch" (VLDB 2019), section 2, for the error.
 */

export const BUCKETS = 256;

const PARTS = 8;
const PART_BITS = 3;
const LOWEST_EXPONENT = 10;
/** Mantissa bits in the upper half of a double. */
const UPPER_MANTISSA_BITS = 20;
const EXPONENT_BIAS = 1_023;
const BASE = ((EXPONENT_BIAS + LOWEST_EXPONENT) << PART_BITS) - 1;
const LOWEST_NS = 2 ** LOWEST_EXPONENT;

const cell = new Float64Array(1);
const halves = new Uint32Array(cell.buffer);
/** Where the upper half of a double is on this machine. */
const UPPER = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1 ? 1 : 0;

/** Anything but a positive number goes to bucket 0. */
export const bucketOf = (durationNs: number): number => {
  if (!(durationNs >= LOWEST_NS)) return 0;
  cell[0] = durationNs;
  const bucket = (halves[UPPER]! >>> (UPPER_MANTISSA_BITS - PART_BITS)) - BASE;
  return Math.min(bucket, BUCKETS - 1);
};

export const lowerBoundNs = (bucket: number): number => {
  if (bucket === 0) return 0;
  const index = bucket - 1;
  return 2 ** (LOWEST_EXPONENT + Math.floor(index / PARTS)) * (1 + (index % PARTS) / PARTS);
};

/**
 * Finds a quantile of a histogram of {@link BUCKETS} weights: the value whose relative distance to
 * both ends of its bucket is the same.
 * @param quantile 0 to 1
 * @returns `null` when the histogram is empty
 */
export const quantileNs = (weights: Float64Array, quantile: number): number | null => {
  let total = 0;
  for (let bucket = 0; bucket < BUCKETS; bucket += 1) total += weights[bucket]!;
  if (!(total > 0)) return null;
  const rank = quantile * total;
  let below = 0;
  let last = 0;
  for (let bucket = 0; bucket < BUCKETS; bucket += 1) {
    if (weights[bucket]! <= 0) continue;
    last = bucket;
    below += weights[bucket]!;
    if (below >= rank) break;
  }
  const low = lowerBoundNs(last);
  if (last === 0 || last === BUCKETS - 1) return low;
  const high = lowerBoundNs(last + 1);
  return (2 * low * high) / (low + high);
};

/** The mean of such a histogram, with each duration in the middle of its bucket; `null` when it is empty. */
export const meanNs = (weights: Float64Array): number | null => {
  let [total, sum] = [0, 0];
  for (let bucket = 0; bucket < BUCKETS; bucket += 1) {
    const weight = weights[bucket]!;
    if (weight <= 0) continue;
    total += weight;
    sum += (weight * (lowerBoundNs(bucket) + lowerBoundNs(bucket + 1))) / 2;
  }
  return total > 0 ? sum / total : null;
};
