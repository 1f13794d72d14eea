// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Level } from '../../../../src/theory/series/level.ts';
import { Random } from '../../../../src/theory/series/random.ts';

const STEP_MS = 15_000;

/** Adds stretches of values with 3 % of noise, and returns the step at their end. */
const stepOf = (stretches: readonly (readonly [slots: number, value: number])[], seed = 1) => {
  const [level, random] = [new Level(1e-6), new Random(seed)];
  const values = stretches.flatMap(([length, value]) => Array.from({ length }, () => value));
  for (const [at, value] of values.entries())
    level.add(at * STEP_MS, value * random.between(0.97, 1.03));
  return { level, step: level.step(values.length * STEP_MS) };
};

describe('a level', () => {
  it('finds the onset and the factor of a step, however long it has lasted', async () => {
    const slots = fc.integer({ min: 8, max: 200 });
    await fc.assert(
      fc.property(slots, slots, fc.integer({ min: 13, max: 999 }), (before, since, value) => {
        const { step } = stepOf(
          [
            [before, 10],
            [since, value],
          ],
          value,
        );
        expect(step?.onsetMs).toBe(before * STEP_MS);
        expect(step?.height).toBeCloseTo(Math.log(value / 10), 1);
        expect(step?.certainty).toBeGreaterThan(0.7);
      }),
      { seed: 1, numRuns: 40 },
    );
  });

  it('has no step if it fell, came down again, rose an hour ago or has ended', () => {
    expect(
      stepOf([
        [20, 10],
        [20, 5],
      ]).step,
    ).toBeNull();
    expect(
      stepOf([
        [20, 10],
        [20, 50],
        [3, 10],
      ]).step,
    ).toBeNull();
    expect(
      stepOf([
        [20, 10],
        [300, 50],
      ]).step?.height ?? 0,
    ).toBeLessThan(0.05);
    expect(
      stepOf([
        [20, 10],
        [20, 50],
      ]).level.step(60 * STEP_MS),
    ).toBeNull();
  });

  it('does not take the end of an old dip for a step', () => {
    const { step } = stepOf([
      [60, 200],
      [4, 5],
      [46, 200],
    ]);
    expect(step?.height ?? 0).toBeLessThan(0.3);
  });

  it('ignores values that are negative or no numbers', () => {
    const { level, step } = stepOf([
      [20, 10],
      [20, 50],
    ]);
    for (const value of [Number.NaN, -1, Number.POSITIVE_INFINITY]) level.add(40 * STEP_MS, value);
    expect(level.step(40 * STEP_MS)).toEqual(step);
  });
});
