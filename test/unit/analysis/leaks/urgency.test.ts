// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Assessment } from '../../../../src/analysis/leaks/assess.ts';
import {
  asLateAsSafe,
  neededMs,
  usualReplacementMs,
  within,
} from '../../../../src/analysis/leaks/urgency.ts';

const LIMIT = 1e9;
const RESOLUTION_MS = 10_000;

/** A leak with so many buckets left, give or take a third. */
const found = (bucketsLeft: number, slope = 1e6, reserveBytes = 0): Assessment => ({
  classification: 'leak',
  risk: 'soon',
  trendStart: 0,
  trendAge: 100,
  age: 1_000,
  byLoad: false,
  floorBytes: 0,
  headroomBytes: LIMIT,
  lowestBytes: 0,
  highBytes: 0,
  reserveBytes,
  trend: { slope } as Assessment['trend'],
  time: {
    median: bucketsLeft,
    lower80: bucketsLeft / 1.5,
    upper80: bucketsLeft * 1.5,
    lower95: bucketsLeft / 2,
    upper95: bucketsLeft * 2,
  },
});

describe('asLateAsSafe', () => {
  const needed = fc.integer({ min: 60_000, max: 1_200_000 });
  const left = fc.double({ min: 0, max: 1_000, noNaN: true });

  it('wants fewer looks to agree near the end, and at least two', async () => {
    await fc.assert(
      fc.property(needed, left, left, (neededTime, one, other) => {
        const { confirmations } = asLateAsSafe(neededTime, LIMIT);
        const [sooner, later] = [Math.min(one, other), Math.max(one, other)].map((buckets) =>
          confirmations(found(buckets), RESOLUTION_MS),
        ) as [number, number];
        expect(sooner).toBeGreaterThanOrEqual(2);
        expect(sooner).toBeLessThanOrEqual(later);
      }),
    );
    const { confirmations } = asLateAsSafe(300_000, LIMIT);
    expect([3, 20, 400].map((buckets) => confirmations(found(buckets), RESOLUTION_MS))).toEqual([
      2, 2, 3,
    ]);
  });

  /** Whether a leak with so many milliseconds left is to be acted on. */
  const acts = (neededTime: number, leftMs: number, slope = 1e7, reserveBytes = 0): boolean => {
    const leak = found(leftMs / RESOLUTION_MS, slope, reserveBytes);
    const { horizonMs } = asLateAsSafe(neededTime, LIMIT);
    return leak.time.lower80 * RESOLUTION_MS < horizonMs(leak, RESOLUTION_MS);
  };

  it('acts when about the needed time is left, and not long before', async () => {
    await fc.assert(
      fc.property(needed, (neededTime) => {
        expect(acts(neededTime, neededTime)).toBe(true);
        expect(acts(neededTime, neededTime + 3 * RESOLUTION_MS)).toBe(false);
      }),
    );
  });

  it('waits longer for a young life, but never into the time of the replacement', () => {
    const { horizonMs } = asLateAsSafe(300_000, LIMIT);
    const sure = { ...found(20, 1e8), time: { ...found(20).time, lower80: 20 } };
    const horizons = [0, 75, 120, 999].map((age) => horizonMs({ ...sure, age }, RESOLUTION_MS));
    expect(horizons).toEqual([197_500, 235_000, 310_000, 310_000]);
  });

  it('gives steady growth no more lead because its model includes the load', () => {
    const { horizonMs } = asLateAsSafe(300_000, LIMIT, 250_000);
    const steady = { ...found(30, 1e8), time: { ...found(30).time, lower80: 27 } };
    expect(horizonMs({ ...steady, byLoad: true }, RESOLUTION_MS)).toBe(
      horizonMs(steady, RESOLUTION_MS),
    );
  });

  it('acts earlier where peaks were seen, and where growth is slow', () => {
    expect(acts(300_000, 400_000)).toBe(false);
    expect(acts(300_000, 400_000, 1e7, 0.15 * LIMIT)).toBe(true);
    expect(acts(300_000, 400_000, 1e6)).toBe(true);
  });

  it('acts when one time in ten a replacement would come too late', () => {
    const { horizonMs } = asLateAsSafe(300_000, LIMIT);
    const unsure = found(100, 1e7);
    const leak = { ...unsure, time: { ...unsure.time, lower80: 14 } };
    expect(14 * RESOLUTION_MS).toBeLessThan(horizonMs(leak, RESOLUTION_MS));
    const never = found(Number.POSITIVE_INFINITY, 0);
    expect(horizonMs(never, RESOLUTION_MS)).toBe(150_000);
  });
});

describe('within', () => {
  it('keeps to the time that a person has set, however near the end is', () => {
    const { leastMs, horizonMs, confirmations } = within(1_800_000, 60_000);
    for (const buckets of [0, 3, 400]) {
      expect(horizonMs(found(buckets), RESOLUTION_MS)).toBe(leastMs);
      expect(confirmations(found(buckets), RESOLUTION_MS)).toBe(3);
    }
  });
});

describe('the time that a replacement needs', () => {
  const replica = fc.record(
    { readyAfterMs: fc.nat(500_000), graceMs: fc.nat(500_000) },
    { requiredKeys: ['readyAfterMs', 'graceMs'] },
  );

  it('is that of the quickest replica: the others were hindered', async () => {
    await fc.assert(
      fc.property(fc.array(replica, { minLength: 1, maxLength: 9 }), (replicas) => {
        const least = (name: keyof (typeof replicas)[number]): number =>
          Math.min(...replicas.map((each) => each[name]));
        expect(usualReplacementMs(replicas)).toBe(least('readyAfterMs') + least('graceMs'));
      }),
    );
  });

  it('is a minute while no replica has told, and never takes an odd one at its word', () => {
    expect(usualReplacementMs([{}])).toBe(60_000);
    expect(usualReplacementMs([{ readyAfterMs: 5_000 }, {}])).toBe(35_000);
    expect(usualReplacementMs([{ readyAfterMs: 1_800_000, graceMs: 0 }])).toBe(600_000);
    expect(usualReplacementMs([{ readyAfterMs: 86_400_000, graceMs: 0 }])).toBe(30_000);
  });

  it('leaves out the former lives of a pod that has restarted, and prefers one that has not', () => {
    const restarted = {
      podCreatedAtMs: 1_000,
      restartCount: 1,
      graceMs: 0,
      startedAtMs: 3_601_000,
      readyAfterMs: 3_608_000,
    };
    const beside = { ...restarted, restartCount: 0, startedAtMs: 2_000 };
    expect(usualReplacementMs([restarted])).toBe(8_000);
    expect(usualReplacementMs([beside, restarted])).toBe(8_000);
    expect(usualReplacementMs([{ ...beside, readyAfterMs: 50_000 }, restarted])).toBe(50_000);
    // It stayed Ready, as when a sidecar without a probe starts again.
    expect(usualReplacementMs([{ ...restarted, readyAfterMs: 50_000 }])).toBe(50_000);
  });

  it('grows by two intervals of the figures for each interval', () => {
    expect(neededMs(60_000, 45_000) - neededMs(60_000, Number.NaN)).toBe(90_000);
  });
});
