// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findBursts } from '../../../../src/analysis/leaks/bursts.ts';
import { gaugeOf } from '../view-of.ts';

const STEP_MS = 10_000;
const ABOUT = { bornMs: 0, limitBytes: 1_000, neededMs: 200_000 };

/** Finds the bursts in a sample every 10 s, of which only the last 20 minutes are kept at that resolution. */
const burstsIn = (value: readonly number[]) => {
  const samples = { timeMs: value.map((_, i) => i * STEP_MS), value };
  const nowMs = value.length * STEP_MS;
  const windows = [STEP_MS, 60_000].map(
    (resolutionMs) => gaugeOf(samples, { resolutionMs, windowBuckets: 120, nowMs }).buckets,
  );
  return findBursts(windows, ABOUT);
};

/** Each jump comes after eight minutes without growth. */
const jumping = (sizes: readonly number[]): number[] => {
  let level = 100;
  return [0, ...sizes].flatMap((size) => {
    level += size;
    return new Array<number>(48).fill(level);
  });
};

describe('findBursts', () => {
  it('counts the bursts and finds the largest, in the fine window or before it', async () => {
    const sizes = fc.array(fc.integer({ min: 25, max: 80 }), { minLength: 2, maxLength: 10 });
    await fc.assert(
      fc.property(sizes, (each) => {
        const found = burstsIn(jumping(each));
        expect(found).toMatchObject({ count: each.length, fastestBytes: Math.max(...each) });
      }),
    );
  });

  it.each([10_000, 30_000, 60_000])(
    'finds none in even growth sampled every %i ms, even if expected',
    (everyMs) => {
      const timeMs = Array.from({ length: 7 }, (_, i) => i * everyMs);
      const samples = { timeMs, value: timeMs.map((_, i) => 200 + 55 * i) };
      const window = { resolutionMs: STEP_MS, windowBuckets: 120, nowMs: 7 * everyMs };
      expect(
        findBursts([gaugeOf(samples, window).buckets], { ...ABOUT, isExpected: true }),
      ).toBeNull();
    },
  );

  it('takes no gap in the samples for a burst', async () => {
    const gap = fc.record({
      from: fc.integer({ min: 40, max: 70 }),
      length: fc.integer({ min: 3, max: 40 }),
      after: fc.integer({ min: 1, max: 10 }),
    });
    await fc.assert(
      fc.property(gap, ({ from, length, after }) => {
        const steps = Array.from({ length: from + length + after }, (_, i) => i).filter(
          (i) => i < from || i >= from + length,
        );
        const samples = {
          timeMs: steps.map((i) => i * STEP_MS),
          value: steps.map((i) => 200 + 6 * Math.max(0, i - 25)),
        };
        const window = {
          resolutionMs: STEP_MS,
          windowBuckets: 120,
          nowMs: (from + length + after) * STEP_MS,
        };
        expect(findBursts([gaugeOf(samples, window).buckets], ABOUT)).toBeNull();
      }),
    );
  });

  it('notes bursts that shrink, as those of an allocator that keeps its highest demand', () => {
    expect(burstsIn(jumping([200, 120, 60, 30]))?.keepsUp).toBe(false);
    expect(burstsIn(jumping([60, 120, 80, 100]))?.keepsUp).toBe(true);
  });

  it.each<[string, (i: number) => number]>([
    ['even growth', (i) => 100 + 3 * i],
    ['a start-up', (i) => 700 * (1 - Math.exp(-i / 20))],
    ['a single jump', (i) => (i < 100 ? 300 : 700)],
    ['spikes that are given back', (i) => (i % 48 > 30 ? 300 + 2 * i : 300)],
    ['a collector of garbage on slow growth', (i) => 300 + i + 10 * (i % 30)],
  ])('finds none in %s', (_, memory) => {
    expect(burstsIn(Array.from({ length: 240 }, (_, i) => memory(i)))).toBeNull();
  });
});
