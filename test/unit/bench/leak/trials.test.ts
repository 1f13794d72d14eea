// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { drawCourse } from '../../../bench/leak/course.ts';
import {
  drawTrials,
  FAMILIES,
  isDetectable,
  isInTime,
  isTouched,
  type Result,
  wilson,
} from '../../../bench/leak/trials.ts';

describe('wilson', () => {
  it('ends where the observed share is 1.96 deviations from the true one', async () => {
    const counts = fc
      .tuple(fc.integer({ min: 1, max: 2_000 }), fc.nat(2_000))
      .map(([trials, hits]) => [Math.min(hits, trials), trials] as const);
    await fc.assert(
      fc.property(counts, ([hits, trials]) => {
        const share = hits / trials;
        const [low, high] = wilson(hits, trials);
        for (const rate of [low, high]) {
          const deviation = Math.sqrt((rate * (1 - rate)) / trials);
          expect(Math.abs(share - rate)).toBeCloseTo(1.959964 * deviation, 6);
        }
        expect(low).toBeLessThanOrEqual(share + 1e-12);
        expect(high).toBeGreaterThanOrEqual(share - 1e-12);
      }),
    );
    expect(wilson(0, 0)).toEqual([0, 1]);
  });
});

describe('the trials of the bench', () => {
  it('are as many as asked for, the same each time, of all families, and can be won', () => {
    const draw = () => [...drawTrials(FAMILIES.leaks, { count: 20, first: 50 })];
    const trials = draw();
    expect(trials).toHaveLength(20);
    expect(draw()).toEqual(trials);
    expect(new Set(trials.map(({ family }) => family))).toEqual(new Set(FAMILIES.leaks));
    for (const { family, seed } of trials)
      expect(isDetectable(drawCourse(family, seed))).toBe(true);
  });

  it('are won when the replacement is there before the end', () => {
    const end = (plannedMs: number): Result => ({
      ...({ family: 'P_lin', seed: 1, leaks: true, classification: '' } as const),
      lengthMs: 1_000,
      neededMs: 200,
      plannedMs,
    });
    expect([880, 900, 901, Infinity].map((ms) => isInTime(end(ms)))).toEqual([
      true,
      true,
      false,
      false,
    ]);
    expect([901, Infinity].map((ms) => isTouched(end(ms)))).toEqual([true, false]);
  });
});
