// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  BUCKETS,
  bucketOf,
  lowerBoundNs,
  quantileNs,
} from '../../../../src/analysis/histograms/log-linear.ts';

const MIN_NS = 1_024;
const HOUR_NS = 3.6e12;

describe('bucketOf', () => {
  it('puts a duration between the bounds of its bucket', async () => {
    await fc.assert(
      fc.property(fc.double({ min: MIN_NS, max: HOUR_NS, noNaN: true }), (ns) => {
        const bucket = bucketOf(ns);
        expect(lowerBoundNs(bucket)).toBeLessThanOrEqual(ns);
        expect(ns).toBeLessThan(lowerBoundNs(bucket + 1));
      }),
      { seed: 11, numRuns: 2_000 },
    );
  });

  it('puts every bound into the bucket that begins there', () => {
    for (let bucket = 1; bucket < BUCKETS; bucket += 1) {
      expect(bucketOf(lowerBoundNs(bucket))).toBe(bucket);
    }
  });

  it.each([
    ['nothing', 0],
    ['less than nothing', -1],
    ['no number', Number.NaN],
    ['a microsecond', 1_000],
  ])('puts %s into the first bucket', (_, ns) => {
    expect(bucketOf(ns)).toBe(0);
  });

  it('puts days, and the infinite, into the last bucket', () => {
    expect(bucketOf(1e15)).toBe(BUCKETS - 1);
    expect(bucketOf(Number.POSITIVE_INFINITY)).toBe(BUCKETS - 1);
  });
});

describe('quantileNs', () => {
  it('differs from the exact quantile by no more than the stated part', async () => {
    const durations = fc.array(fc.double({ min: MIN_NS, max: HOUR_NS, noNaN: true }), {
      minLength: 1,
      maxLength: 200,
    });
    await fc.assert(
      fc.property(durations, fc.double({ min: 0, max: 1, noNaN: true }), (values, quantile) => {
        const weights = new Float64Array(BUCKETS);
        for (const ns of values) weights[bucketOf(ns)]! += 1;
        const sorted = [...values].sort((a, b) => a - b);
        const exact = sorted[Math.max(0, Math.ceil(quantile * sorted.length) - 1)]!;
        const found = quantileNs(weights, quantile)!;
        expect(Math.abs(found - exact) / exact).toBeLessThanOrEqual(1 / 17 + 1e-9);
      }),
      { seed: 12, numRuns: 500 },
    );
  });

  it('is unknown of nothing', () => {
    expect(quantileNs(new Float64Array(BUCKETS), 0.5)).toBeNull();
  });
});
