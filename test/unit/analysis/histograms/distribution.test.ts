// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { merge, subtract } from '../../../../src/analysis/histograms/distribution.ts';
import {
  boundAt,
  compact,
  MAX_BUCKETS,
} from '../../../../src/analysis/histograms/exponential-buckets.ts';
import { Histogram } from '../../../../src/analysis/histograms/histogram.ts';
import type {
  Distribution,
  ExplicitBuckets,
  ExponentialBuckets,
} from '../../../../src/base/domain/telemetry/metrics.ts';

const quantileOf = (parts: readonly Distribution[], share: number) =>
  Histogram.of(parts).percentile(share);

/** Counts raw values into given bounds, by the definition of the data model. */
const explicit = (values: readonly number[], bounds: readonly number[]): Distribution => {
  const counts = new Float64Array(bounds.length + 1);
  for (const value of values) {
    const index = bounds.findIndex((bound) => value <= bound);
    counts[index === -1 ? bounds.length : index]! += 1;
  }
  return {
    count: values.length,
    sum: values.reduce((sum, value) => sum + value, 0),
    min: null,
    max: null,
    buckets: { kind: 'explicit', bounds: Float64Array.from(bounds), counts },
  };
};

/** Index of a value by search over the bounds, no logarithm: the definition (base^i, base^(i+1)]. */
const indexOf = (scale: number, value: number): number => {
  let low = -(2 ** 32);
  let high = 2 ** 32;
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (boundAt(scale, middle) < value) low = middle;
    else high = middle;
  }
  return low;
};

const side = (scale: number, values: readonly number[]): ExponentialBuckets['positive'] => {
  if (values.length === 0) return { offset: 0, counts: new Float64Array(0) };
  const indexes = values.map((value) => indexOf(scale, value));
  const offset = Math.min(...indexes);
  const counts = new Float64Array(Math.max(...indexes) - offset + 1);
  for (const index of indexes) counts[index - offset]! += 1;
  return { offset, counts };
};

const exponential = (
  values: readonly number[],
  scale: number,
  zeroThreshold = 0,
): ExponentialBuckets => {
  const outside = values.filter((value) => Math.abs(value) > zeroThreshold);
  return {
    kind: 'exponential',
    scale,
    factor: 1,
    zeroThreshold,
    zeroCount: values.length - outside.length,
    positive: side(
      scale,
      outside.filter((value) => value > 0),
    ),
    negative: side(scale, outside.filter((value) => value < 0).map(Math.abs)),
  };
};

const distributionOf = (buckets: ExponentialBuckets, count: number): Distribution => ({
  count,
  sum: null,
  min: null,
  max: null,
  buckets: compact(buckets),
});

/** Buckets as a list of index and count, without zeros. */
const listed = ({ offset, counts }: ExponentialBuckets['positive']): [number, number][] =>
  [...counts]
    .map((count, index): [number, number] => [offset + index, count])
    .filter(([, count]) => count !== 0);

const value = fc.double({ min: 1e-6, max: 1e6, noNaN: true });
const values = fc.array(value, { maxLength: 40 });
const bounds = fc
  .uniqueArray(fc.constantFrom(0.005, 0.01, 0.1, 0.5, 1, 5, 10, 100, 1_000), { maxLength: 6 })
  .map((some) => some.sort((a, b) => a - b));

describe('explicit histograms', () => {
  it('merge over the bounds that both have, as if the raw values had been counted there', async () => {
    await fc.assert(
      fc.property(values, bounds, values, bounds, (left, leftBounds, right, rightBounds) => {
        const common = leftBounds.filter((bound) => rightBounds.includes(bound));
        expect(merge(explicit(left, leftBounds), explicit(right, rightBounds)).buckets).toEqual(
          explicit([...left, ...right], common).buckets,
        );
      }),
      { seed: 11 },
    );
  });

  it('differ by what came in between, also when the bounds changed', async () => {
    await fc.assert(
      fc.property(values, bounds, values, bounds, (before, oldBounds, more, newBounds) => {
        const common = oldBounds.filter((bound) => newBounds.includes(bound));
        const difference = subtract(
          explicit([...before, ...more], newBounds),
          explicit(before, oldBounds),
        );
        expect(difference).toMatchObject({ count: more.length, min: null, max: null });
        expect(difference?.buckets).toEqual(explicit(more, common).buckets);
      }),
      { seed: 12 },
    );
  });

  it('have begun anew when a bucket or the count fell', () => {
    const old = explicit([0.2, 3], [1]);
    expect(subtract(explicit([0.2], [1]), old)).toBeNull();
    expect(subtract(explicit([3, 3, 3], [1]), old)).toBeNull();
  });
});

describe('exponential histograms', () => {
  const scale = fc.integer({ min: -4, max: 6 });

  it('are at a smaller scale what the raw values give there', async () => {
    await fc.assert(
      fc.property(values, scale, fc.integer({ min: 0, max: 10 }), (raw, from, by) => {
        const fine = exponential(raw, from);
        const coarse = { ...exponential([1], from - by), zeroCount: 0 };
        const merged = merge(distributionOf(fine, raw.length), distributionOf(coarse, 1));
        const found = merged.buckets as ExponentialBuckets;
        const expected = exponential([...raw, 1], found.scale);
        expect(listed(found.positive)).toEqual(listed(expected.positive));
        expect(found.scale).toBeLessThanOrEqual(Math.max(from - by, -11));
      }),
      { seed: 13 },
    );
  });

  it('merge and differ as the raw values do, on both sides and with a zero bucket', async () => {
    const signed = fc.array(
      fc.oneof(
        value,
        value.map((each) => -each),
        fc.constant(0),
      ),
      { maxLength: 30 },
    );
    const threshold = fc.constantFrom(0, 0.001, 0.5);
    await fc.assert(
      fc.property(signed, scale, threshold, signed, scale, (a, scaleA, zero, b, scaleB) => {
        const left = distributionOf(exponential(a, scaleA, zero), a.length);
        const right = distributionOf(exponential(b, scaleB), b.length);
        const all = merge(left, right);
        const found = all.buckets as ExponentialBuckets;
        const expected = exponential([...a, ...b], found.scale, found.zeroThreshold);
        expect(found.zeroThreshold).toBeGreaterThanOrEqual(zero);
        expect(found.zeroCount).toBe(expected.zeroCount);
        expect(listed(found.positive)).toEqual(listed(expected.positive));
        expect(listed(found.negative)).toEqual(listed(expected.negative));
        const rest = subtract(all, left)?.buckets as ExponentialBuckets;
        const restExpected = exponential(b, rest.scale, rest.zeroThreshold);
        expect([rest.zeroCount, listed(rest.positive), listed(rest.negative)]).toEqual([
          restExpected.zeroCount,
          listed(restExpected.positive),
          listed(restExpected.negative),
        ]);
      }),
      { seed: 14 },
    );
  });

  it('stay small and keep their counts, whatever scale and offsets a sender writes', async () => {
    const int32 = fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 });
    const anySide = fc.record({
      offset: int32,
      counts: fc
        .array(fc.nat({ max: 5 }), { maxLength: 400 })
        .map((counts) => Float64Array.from(counts)),
    });
    const total = ({ zeroCount, positive, negative }: ExponentialBuckets): number =>
      [zeroCount, ...positive.counts, ...negative.counts].reduce((sum, n) => sum + n, 0);
    const any = fc.record({
      kind: fc.constant('exponential' as const),
      scale: fc.oneof(int32, fc.integer({ min: -15, max: 25 })),
      factor: fc.constant(1),
      zeroCount: fc.nat({ max: 5 }),
      zeroThreshold: fc.constantFrom(0, 1e-3, 1e300),
      positive: anySide,
      negative: anySide,
    });
    await fc.assert(
      fc.property(any, any, (left, right) => {
        const merged = merge(distributionOf(left, 0), distributionOf(right, 0));
        const buckets = merged.buckets as ExponentialBuckets;
        expect(total(buckets)).toBe(total(left) + total(right));
        expect(buckets.positive.counts.length).toBeLessThanOrEqual(MAX_BUCKETS);
        expect(buckets.negative.counts.length).toBeLessThanOrEqual(MAX_BUCKETS);
        expect(buckets.scale).toBeGreaterThanOrEqual(-11);
        expect(buckets.scale).toBeLessThanOrEqual(20);
      }),
      { seed: 15 },
    );
  });

  it('have the bounds of the specification', () => {
    // Source: the table of the data model: at scale 3 the base is 2^(1/8), at scale -1 it is 4.
    expect(boundAt(3, 1)).toBeCloseTo(1.090_507_7, 6);
    expect(boundAt(3, 8)).toBe(2);
    expect([boundAt(0, 3), boundAt(-1, 1), boundAt(-1, -1)]).toEqual([8, 4, 0.25]);
    expect([indexOf(0, 4), indexOf(0, 4.000_001), indexOf(-1, 4), indexOf(-1, 17)]).toEqual([
      1, 2, 0, 2,
    ]);
  });
});

describe('quantiles', () => {
  const exact = (raw: readonly number[], quantile: number): number =>
    [...raw].sort((a, b) => a - b)[Math.max(1, Math.ceil(quantile * raw.length)) - 1]!;
  const some = fc.array(value, { minLength: 1, maxLength: 40 });
  const share = fc.constantFrom(0, 0.01, 0.5, 0.9, 0.99, 1);

  it('have the true one between their bounds, over parts of different kinds and bounds', async () => {
    await fc.assert(
      fc.property(some, bounds, some, fc.integer({ min: -2, max: 5 }), share, (a, at, b, s, q) => {
        const parts = [explicit(a, at), distributionOf(exponential(b, s), b.length)];
        const found = quantileOf(parts, q)!;
        const truth = exact([...a, ...b], q);
        expect(found.low).toBeLessThanOrEqual(truth);
        expect(found.high).toBeGreaterThanOrEqual(truth);
      }),
      { seed: 16 },
    );
  });

  it('lie within what sum and count allow, and have a value only near the true one', async () => {
    await fc.assert(
      fc.property(
        fc.array(some, { minLength: 1, maxLength: 4 }),
        fc.option(bounds),
        share,
        (groups, at, q) => {
          const parts = groups.map((raw) =>
            at === null ? { ...explicit(raw, []), buckets: null } : explicit(raw, at),
          );
          const all = groups.flat();
          const [{ low, high, value: guess }, truth] = [quantileOf(parts, q)!, exact(all, q)];
          const sum = all.reduce((total, each) => total + each, 0);
          expect(low).toBeLessThanOrEqual(truth);
          expect(high).toBeGreaterThanOrEqual(truth);
          expect(high).toBeLessThanOrEqual((1.001 * sum) / Math.max(1, (1 - q) * all.length));
          if (guess === null) return;
          expect(guess).toBeLessThanOrEqual(Math.max(3.01 * truth, truth + 0.0051));
          expect(truth).toBeLessThanOrEqual(Math.max(3.01 * guess, guess + 0.0051));
        },
      ),
      { seed: 17, numRuns: 300 },
    );
    // Ten values in (1, 3] of each of four minutes: the median lies in the middle.
    const minute = explicit(new Array<number>(10).fill(2), [1, 3]);
    expect(quantileOf([minute, minute, minute, minute], 0.5)?.value).toBeCloseTo(2, 9);
  });

  it('are no wider than the bucket', () => {
    const of = (at: readonly number[]) => ({ ...explicit([0.2, 0.3, 0.4, 2, 3], at), sum: null });
    expect(quantileOf([of([0.1, 1, 5])], 0.5)).toEqual({ low: 0.1, high: 1, value: null });
    expect(quantileOf([of([0.1, 1, 5])], 0.99)).toMatchObject({ low: 1, high: 5 });
    const narrowed = { ...of([0.1, 1]), min: 0.2, max: 3 };
    expect(quantileOf([narrowed], 0.99)).toMatchObject({ low: 1, high: 3 });
    expect(quantileOf([of([0.1, 1])], 0.99)).toMatchObject({ low: 1, high: Infinity });
  });

  it('are unknown without a value, or when most values have no bucket', () => {
    const bare: Distribution = { count: 3, sum: null, min: null, max: null, buckets: null };
    expect(quantileOf([], 0.5)).toBeNull();
    expect(quantileOf([explicit([], [1])], 0.5)).toBeNull();
    expect(quantileOf([explicit([1], [1]), bare], 0.5)?.value).toBeNull();
  });
});

describe('merge', () => {
  it('knows only what both know', () => {
    const left = { ...explicit([1, 2], [1]), min: 1, max: 2 };
    const right: Distribution = { ...explicit([3], [1]), sum: null };
    expect(merge(left, right)).toMatchObject({ count: 3, sum: null, min: null, max: null });
    const other = { ...explicit([3], [1]), min: 3, max: 3 };
    expect(merge(left, other)).toMatchObject({ count: 3, sum: 6, min: 1, max: 3 });
  });

  it('does not mix kinds or factors of buckets', () => {
    const scaled = distributionOf({ ...exponential([1], 0), factor: 1e-3 }, 1);
    const plain = distributionOf(exponential([1], 0), 1);
    expect(merge(scaled, plain).buckets).toBeNull();
    expect(merge(explicit([1], [1]), plain).buckets).toBeNull();
    expect((merge(scaled, scaled).buckets as ExponentialBuckets).factor).toBe(1e-3);
    expect((explicit([], []).buckets as ExplicitBuckets).counts).toHaveLength(1);
  });
});
