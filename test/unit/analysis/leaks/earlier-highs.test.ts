// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { usualHigh } from '../../../../src/analysis/leaks/earlier-highs.ts';
import { factsOf, gaugeOf, viewOf } from '../view-of.ts';

const STEP_MS = 300_000;
const QUANTITY = 'container.memory.working_set';

const viewAfter = (values: readonly number[], startedAtMs = 0) => {
  const samples = { timeMs: values.map((_, i) => i * STEP_MS), value: values };
  const gauge = gaugeOf(samples, {
    resolutionMs: STEP_MS,
    windowBuckets: values.length,
    nowMs: values.length * STEP_MS,
  });
  const facts = factsOf({ startedAtMs });
  return viewOf(STEP_MS, [{ facts, gauges: { [QUANTITY]: gauge } }]).containers()[0];
};

describe('usualHigh', () => {
  it('is the third highest figure of this life before the moment', async () => {
    const anyLife = fc.array(fc.oneof(fc.integer({ min: 0, max: 9 }), fc.constant(Number.NaN)), {
      minLength: 1,
      maxLength: 40,
    });
    await fc.assert(
      fc.property(anyLife, fc.nat(40), fc.nat(40), (values, born, until) => {
        const before = values.slice(born, until).filter((value) => !Number.isNaN(value));
        const expected = before.sort((a, b) => b - a)[2] ?? Number.NEGATIVE_INFINITY;
        const found = usualHigh(viewAfter(values, born * STEP_MS), QUANTITY, until * STEP_MS);
        expect(found).toBe(expected);
      }),
    );
  });

  it('is nowhere without a figure', () => {
    const view = viewAfter([5, 5, 5, 5]);
    expect(usualHigh(view, 'container.memory.rss', STEP_MS)).toBe(Number.NEGATIVE_INFINITY);
    expect(usualHigh(undefined, QUANTITY, STEP_MS)).toBe(Number.NEGATIVE_INFINITY);
  });
});
