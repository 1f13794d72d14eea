// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { hiddenPeaks } from '../../../../src/analysis/leaks/hidden-peaks.ts';
import { gaugeOf } from '../view-of.ts';
import { LIMIT, memoryOf } from './recent-memory.ts';

const FLAT = 0.3;
const TOOTH = 0.12;
/** Memory begins to grow after a day. */
const ONSET_S = 86_400;
const RUNS = { seed: 1, numRuns: 25 };

type Course = (seconds: number) => number;

/** Returns the seconds after the onset at which the rule first fires; Infinity if it does not before `endS`. */
const firesAfter = (
  grown: Course,
  endS: number,
  { everyS = 30, isYoung = false, hasLeaked = false } = {},
): number => {
  const startedAtMs = isYoung ? 1_000 * ONSET_S : 0;
  for (let nowS = 6 * everyS; nowS < endS; nowS += everyS) {
    const seconds = Array.from({ length: 900 / everyS }, (_, i) => nowS - 900 + (i + 1) * everyS);
    const timeMs = seconds.map((each) => 1_000 * (ONSET_S + each));
    const value = seconds.map((each) => LIMIT * (FLAT + grown(Math.max(0, each))));
    const nowMs = 1_000 * (ONSET_S + nowS + 10);
    const gauge = gaugeOf({ timeMs, value }, { resolutionMs: 10_000, nowMs, windowBuckets: 120 });
    const usualHighBytes = () => FLAT * LIMIT;
    const found = hiddenPeaks(memoryOf(gauge, { startedAtMs, hasLeaked, usualHighBytes }));
    if (found !== null && found.leftMs < 200_000) return nowS;
  }
  return Number.POSITIVE_INFINITY;
};

/** A leak whose peaks reach the limit after `killS`, with a collection every `periodS`. */
const collected =
  (killS: number, periodS: number): Course =>
  (seconds) => {
    const live = ((1 - FLAT - TOOTH) * seconds) / killS;
    return live + Math.min(TOOTH, live) * ((seconds / periodS) % 1);
  };

describe('hiddenPeaks', () => {
  it('finds a leak in time whose collections are nearly in step with the samples', async () => {
    const periods = fc.constantFrom(27, 28, 32, 33);
    await fc.assert(
      fc.property(fc.integer({ min: 600, max: 1_000 }), periods, (killS, periodS) => {
        const leftS = killS - firesAfter(collected(killS, periodS), killS);
        expect(leftS).toBeGreaterThan(60);
        expect(leftS).toBeLessThan(360);
      }),
      RUNS,
    );
  });

  it('takes that for a warm-up in a young container, unless its template has leaked', () => {
    const young = (hasLeaked: boolean) =>
      firesAfter(collected(600, 32), 600, { isYoung: true, hasLeaked });
    expect(young(false)).toBe(Number.POSITIVE_INFINITY);
    expect(young(true)).toBeLessThanOrEqual(540);
  });

  it('leaves alone a cache that fills evenly, along a curve or in bursts', async () => {
    const shapes: readonly Course[] = [
      (part) => Math.min(1, part),
      (part) => 1 - Math.exp(-3 * part),
      (part) => Math.min(1, Math.floor(5 * part) / 5),
    ];
    await fc.assert(
      fc.property(
        fc.constantFrom(...shapes),
        fc.integer({ min: 600, max: 900 }),
        fc.constantFrom(10, 30, 60),
        (shape, fullS, everyS) => {
          const grown: Course = (seconds) => 0.64 * shape(seconds / fullS);
          const found = firesAfter(grown, 1.2 * fullS, { everyS, hasLeaked: true });
          expect(found).toBe(Number.POSITIVE_INFINITY);
        },
      ),
      RUNS,
    );
  });
});
