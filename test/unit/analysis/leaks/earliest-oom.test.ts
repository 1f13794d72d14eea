// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { earliestOomMs } from '../../../../src/analysis/leaks/ladder.ts';
import { factsOf, gaugeOf, type Samples } from '../view-of.ts';

const STEP_MS = 10_000;
const LIMIT = 1_000;

/** A life with one figure at the start of each bucket, and when it ends by a glance. */
const glance = (values: readonly number[], former: readonly number[] = []): number => {
  const startedAtMs = former.length * STEP_MS;
  const all = [...former, ...values];
  const samples: Samples = { timeMs: all.map((_, i) => i * STEP_MS), value: all };
  const nowMs = (all.length - 1) * STEP_MS;
  const gauge = gaugeOf(samples, {
    resolutionMs: STEP_MS,
    windowBuckets: all.length,
    nowMs: nowMs + 1,
  });
  return earliestOomMs(gauge, factsOf({ startedAtMs, memoryLimitBytes: LIMIT }), nowMs);
};

const life = fc.array(fc.double({ min: 0, max: LIMIT, noNaN: true }), {
  minLength: 8,
  maxLength: 60,
});

describe('earliestOomMs', () => {
  it('is the end of a straight line', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 8, max: 100 }),
        fc.double({ min: 1, max: 9, noNaN: true }),
        (n, slope) => {
          const values = Array.from({ length: n }, (_, i) => 50 + slope * i);
          const left = LIMIT - (values.at(-1) as number);
          expect(glance(values) / ((left / slope) * STEP_MS)).toBeCloseTo(1, 9);
        },
      ),
    );
  });

  it('is never later than the pace of the whole life says', async () => {
    await fc.assert(
      fc.property(life, (values) => {
        const [first, newest] = [values[0] as number, values.at(-1) as number];
        const tookMs = (values.length - 1) * STEP_MS;
        const byWhole = newest > first ? ((LIMIT - newest) * tookMs) / (newest - first) : Infinity;
        expect(glance(values)).toBeLessThanOrEqual(byWhole * (1 + 1e-9));
      }),
    );
  });

  it('does not look at a former life', async () => {
    await fc.assert(
      fc.property(life, life, (values, former) => {
        expect(glance(values, former)).toBe(glance(values));
      }),
    );
  });

  it('never comes while memory falls', () => {
    expect(glance(Array.from({ length: 30 }, (_, i) => 900 - i))).toBe(Number.POSITIVE_INFINITY);
  });
});
