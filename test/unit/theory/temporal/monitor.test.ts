// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  atMost,
  condition,
  eventually,
  type Formula,
  implies,
  reachOf,
} from '../../../../src/theory/temporal/formula.ts';
import { Monitor, type Observation, type Truth } from '../../../../src/theory/temporal/monitor.ts';
import type { Times } from '../../../../src/theory/temporal/times.ts';
import { ofLength } from '../../../length.ts';
import { direct } from './direct.ts';
import { formulas } from './formulas.ts';

const OPTIONS = { maxGap: 4, maxChanges: 1_000 };
const START = 1_800_000_000;

interface Step {
  readonly after: number;
  readonly values: readonly Truth[];
}

const steps = (truth: fc.Arbitrary<Truth>, longest: number) =>
  fc.array(
    fc.record({
      after: fc.integer({ min: 1, max: longest }),
      values: fc.tuple(truth, truth, truth),
    }),
    { minLength: 1, maxLength: 16, size: 'max' },
  );
const mostlyKnown = fc.oneof(
  { weight: 8, arbitrary: fc.boolean() },
  { weight: 1, arbitrary: fc.constant(null) },
);
const traces = fc.oneof(
  steps(fc.boolean(), OPTIONS.maxGap),
  steps(mostlyKnown, OPTIONS.maxGap + 2),
);

const valueIn = ({ holds, fails }: Observation, time: number): number => {
  const has = (times: Times) => times.some(([start, end]) => start <= time && time < end);
  return has(holds) ? 1 : has(fails) ? 0 : 0.5;
};

/** Each sample's observation, with what the definition says from the same samples. */
const compared = function* (formula: Formula, trace: readonly Step[], maxChanges: number) {
  const monitor = new Monitor(formula, { ...OPTIONS, maxChanges });
  const { past, future } = reachOf(formula);
  const seen = new Map<number, readonly Truth[]>();
  const input = (index: number, time: number): number => Number(seen.get(time)?.[index] ?? 0.5);
  let now = START;
  for (const { after, values } of trace) {
    const held = seen.get(now);
    const previous = held === undefined ? now + after - 1 : now;
    for (let step = 1; held && after <= OPTIONS.maxGap && step < after; step += 1)
      seen.set(now + step, held);
    now += after;
    seen.set(now, values);
    const observation = monitor.observe(now, values);
    const open = Array.from({ length: now - previous + future }, (_, back) => now - back);
    const expected = open.map(direct(formula, input));
    const window = Array.from({ length: past + future + 1 }, (_, back) => seen.get(now - back));
    const isSeen = window.every((each) => each?.includes(null) === false);
    const found = open.map((time) => valueIn(observation, time));
    yield {
      observation,
      found,
      expected,
      isSeen,
      decidedNow: expected[future],
      size: monitor.size,
    };
  }
};

describe('a monitor', () => {
  const seeds = Array.from({ length: ofLength(1, 50) }, (_, index) => 100 + index);
  it.each(seeds)('agrees with the definition after every sample: seed %i', async (seed) => {
    const verdicts = new Set<Truth>();
    await fc.assert(
      fc.property(formulas(4, true), traces, (formula, trace) =>
        [...compared(formula, trace, OPTIONS.maxChanges)].every((each) => {
          const { observation, found, expected, isSeen, decidedNow } = each;
          verdicts.add(observation.verdict);
          const verdict = expected.includes(0) ? false : isSeen ? true : null;
          const isComplete = !isSeen || decidedNow !== 0.5;
          return found.join() === expected.join() && observation.verdict === verdict && isComplete;
        }),
      ),
      { seed, numRuns: ofLength(1_000, 2_000) },
    );
    expect(verdicts.size).toBe(3);
  });

  it('only loses results when it drops changes, and never gives a wrong one', async () => {
    await fc.assert(
      fc.property(
        formulas(3, true),
        traces,
        fc.integer({ min: 1, max: 4 }),
        (formula, trace, most) =>
          [...compared(formula, trace, most)].every(
            ({ observation, found, expected, size }) =>
              size <= most &&
              found.every((value, at) => value === 0.5 || value === expected[at]) &&
              (observation.verdict !== true || !observation.isTruncated),
          ),
      ),
      { seed: 37, numRuns: ofLength(500, 5_000) },
    );
  });

  it('keeps only the changes within its window', () => {
    const monitor = new Monitor(atMost(100, condition(0), 60), OPTIONS);
    for (let time = 0; time < 3_000; time += 1) monitor.observe(time, [time % 20 < 10]);
    expect(monitor.size).toBeLessThanOrEqual(7);
    expect(() => monitor.observe(2_999, [true])).toThrow(RangeError);
  });

  const response = implies(condition(0), eventually({ from: 0, to: 2 }, condition(1)));
  /** One sample a second: `t` is the trigger, `r` the response. */
  const verdictsOf = (trace: string, wasViolated = false): string => {
    const monitor = new Monitor(response, { ...OPTIONS, clearedBy: 1, wasViolated });
    return [...trace]
      .map((sign, time) => monitor.observe(time, [sign === 't', sign === 'r']).verdict)
      .map((verdict) => (verdict === null ? '?' : verdict ? '+' : '!'))
      .join('');
  };

  it('stays violated until the response comes, also one that was violated before it started', () => {
    expect(verdictsOf('...t.r..t....r.')).toBe('??++++++++!!!++');
    expect(verdictsOf('.....r.', true)).toBe('??!!!++');
  });
});
