// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { urgentFastLeak } from '../../../../src/analysis/leaks/fast-leaks.ts';
import type { RecentMemory } from '../../../../src/analysis/leaks/pace.ts';
import { steadyRises } from '../../../../src/analysis/leaks/steady-rise.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { gaugeOf } from '../view-of.ts';
import { LIMIT, memoryOf } from './recent-memory.ts';

const STEP_MS = 10_000;
const POINTS = 60;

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

const PROVEN = { isProven: true, usualHighBytes: () => 0.6 * LIMIT };

describe('is a steady rise a leak?', () => {
  it('finds when a proven leak reaches the limit, however far away that is', async () => {
    await fc.assert(
      fc.property(
        fc.double({ min: 0.3, max: 3.5, noNaN: true }),
        fc.double({ min: 0.012, max: 0.1, noNaN: true }),
        (minutesLeft, perMinute) => {
          const gauge = endingAt(1 - minutesLeft * perMinute, perMinute);
          const [found] = steadyRises(memoryOf(gauge, PROVEN));
          const missedMs = (found?.leftMs ?? Number.NaN) - minutesLeft * 60_000;
          expect(Math.abs(missedMs)).toBeLessThan(20_000);
        },
      ),
    );
  });

  it('needs no proof for a small rise just below the limit, and nowhere else', () => {
    expect(steadyRises(memoryOf(endingAt(0.97, 0.03)))).toHaveLength(1);
    expect(steadyRises(memoryOf(endingAt(0.95, 0.03)))).toEqual([]);
  });

  const jump = (timeMs: number) => (timeMs > POINTS * STEP_MS - 120_000 ? 0.95 : 0.7);

  it.each([
    ['level', endingAt(0.97, 0), {}],
    ['after a jump', gaugeFrom(jump), {}],
    ['no higher than before', endingAt(0.97, 0.03), { usualHighBytes: () => 0.99 * LIMIT }],
    ['early in a run', endingAt(0.97, 0.03), { startedAtMs: (POINTS - 15) * STEP_MS }],
  ])('finds none: %s', (_, gauge, changes) => {
    expect(steadyRises(memoryOf(gauge, { ...PROVEN, ...changes }))).toEqual([]);
  });
});

describe('is it urgent?', () => {
  const known = { subject: { container: 'web', pod: { uid: 'own' } }, measures: {} } as Evidence;
  const context = { killedRun: null, horizonMs: 180_000, leastBytesPerMs: 0 };
  const fires = (memory: RecentMemory) => urgentFastLeak(known, memory, context) !== null;

  it('respects the minimum growth, also after an OOM kill', () => {
    const killedRun = { bytesPerMs: (0.04 * LIMIT) / 60_000, podUid: 'other', killedMs: 0 };
    const firesAbove = (factor: number) =>
      urgentFastLeak(known, memoryOf(endingAt(0.92, 0.04)), {
        ...context,
        killedRun,
        leastBytesPerMs: factor * killedRun.bytesPerMs,
      }) !== null;
    expect([0.9, 1.1].map(firesAbove)).toEqual([true, false]);
  });

  it.each([
    [2, true],
    [3, false],
  ])('with %i minutes left, and 90 s for a replacement: %s', (minutesLeft, isUrgent) => {
    const memory = memoryOf(endingAt(1 - 0.04 * minutesLeft, 0.04), PROVEN);
    expect(steadyRises(memory)).not.toEqual([]);
    expect(fires(memory)).toBe(isUrgent);
  });
});
