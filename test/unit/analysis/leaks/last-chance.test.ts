// SPDX-License-Identifier: Apache-2.0
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type LastChanceContext, lastChance } from '../../../../src/analysis/leaks/last-chance.ts';
import { factsOf, gaugeOf } from '../view-of.ts';

const STEP_MS = 10_000;
const POINTS = 60;
const LIMIT = 1_000_000;
const FACTS = factsOf({ startedAtMs: 0, memoryLimitBytes: LIMIT });

const gaugeFrom = (share: (timeMs: number) => number) => {
  const timeMs = Array.from({ length: POINTS }, (_, i) => i * STEP_MS);
  // A little unrest, the same in every run.
  const value = timeMs.map((time, i) => LIMIT * (share(time) + 0.0005 * Math.sin(i * 7)));
  const nowMs = POINTS * STEP_MS;
  return gaugeOf({ timeMs, value }, { resolutionMs: STEP_MS, nowMs, windowBuckets: POINTS });
};

/** Memory that ends at a share of the limit, after growing by so much of it in each minute. */
const endingAt = (share: number, perMinute: number) =>
  gaugeFrom((timeMs) => share - (perMinute * (POINTS * STEP_MS - timeMs)) / 60_000);

const OCCASION: LastChanceContext = {
  nowMs: POINTS * STEP_MS,
  neededMs: 180_000,
  withinMs: 180_000,
  isProven: true,
  highBytes: () => 0.6 * LIMIT,
};

describe('lastChance', () => {
  it('finds the present pace of what ends before its replacement is there', () => {
    fc.assert(
      fc.property(
        fc.double({ min: 0.3, max: 2.5, noNaN: true }),
        fc.double({ min: 0.012, max: 0.1, noNaN: true }),
        (minutesLeft, perMinute) => {
          const found = lastChance(
            endingAt(1 - minutesLeft * perMinute, perMinute),
            FACTS,
            OCCASION,
          );
          const missedMs = (found?.leftMs ?? Number.NaN) - minutesLeft * 60_000;
          expect(Math.abs(missedMs)).toBeLessThan(20_000);
        },
      ),
    );
  });

  it('needs no proof of a leak just below the limit, and nowhere else', () => {
    const unproven = { ...OCCASION, isProven: false };
    expect(lastChance(endingAt(0.97, 0.03), FACTS, unproven)).not.toBeNull();
    expect(lastChance(endingAt(0.95, 0.03), FACTS, unproven)).toBeNull();
  });

  const jump = (minutesAgo: number) => (timeMs: number) =>
    timeMs > POINTS * STEP_MS - minutesAgo * 60_000 ? 0.95 : 0.7;

  it.each([
    ['with more time left', endingAt(0.9, 0.02), OCCASION],
    ['level', endingAt(0.97, 0), OCCASION],
    ['after a jump', gaugeFrom(jump(2)), OCCASION],
    ['no higher than before', endingAt(0.97, 0.03), { ...OCCASION, highBytes: () => 0.99 * LIMIT }],
    ['in the first minutes of a life', endingAt(0.97, 0.03), OCCASION, (POINTS - 15) * STEP_MS],
  ])('finds none: %s', (_, gauge, occasion, startedAtMs = 0) => {
    expect(lastChance(gauge, { ...FACTS, startedAtMs }, occasion)).toBeNull();
  });
});
