// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  matchingPace,
  PreviousRuns,
  RunGrowth,
} from '../../../../src/analysis/leaks/previous-runs.ts';
import { factsOf, gaugeOf } from '../view-of.ts';
import { LIMIT, memoryOf } from './recent-memory.ts';

const STEP_MS = 10_000;
const FACTS = factsOf({ startedAtMs: 0, memoryLimitBytes: LIMIT });

/** The gauge of a life that grows by so many bytes per ms, with one figure every 10 s. */
const growing = (bytesPerMs: number, points: number, startBytes = 100_000) => {
  const timeMs = Array.from({ length: points }, (_, i) => i * STEP_MS);
  const value = timeMs.map((time) => startBytes + bytesPerMs * time);
  const nowMs = points * STEP_MS;
  return gaugeOf({ timeMs, value }, { resolutionMs: STEP_MS, nowMs, windowBuckets: points });
};

const pace = fc.double({ min: 0.1, max: 5, noNaN: true });

describe('likeness', () => {
  it('finds a life that grows as fast as the former one, and when it ends', async () => {
    await fc.assert(
      fc.property(pace, fc.double({ min: 0.55, max: 2.4, noNaN: true }), (former, factor) => {
        const lesson = { bytesPerMs: former, podUid: 'other', killedMs: 0 };
        const gauge = growing(former * factor, 5);
        const found = matchingPace(memoryOf(gauge), lesson);
        expect((found?.bytesPerMs ?? 0) / (former * factor)).toBeCloseTo(1, 6);
        const leftMs = (LIMIT - gauge.newestValue) / (former * factor);
        expect((found?.leftMs ?? 0) / leftMs).toBeCloseTo(1, 6);
      }),
    );
  });

  it('finds none at another pace, in a jump, or with too few figures', () => {
    const lesson = { bytesPerMs: 1, podUid: 'other', killedMs: 0 };
    for (const other of [growing(0.4, 8), growing(3, 8), growing(-1, 8), growing(1, 3)]) {
      expect(matchingPace(memoryOf(other), lesson)).toBeNull();
    }
    const timeMs = Array.from({ length: 8 }, (_, i) => i * STEP_MS);
    const value = timeMs.map((time) => (time < 4 * STEP_MS ? 0 : 70_000));
    const jump = gaugeOf(
      { timeMs, value },
      { resolutionMs: STEP_MS, nowMs: 8 * STEP_MS, windowBuckets: 8 },
    );
    expect(matchingPace(memoryOf(jump), lesson)).toBeNull();
  });
});

describe('PreviousRuns', () => {
  it('teaches containers of the same name and template only, and no life that did not grow', () => {
    const former = new PreviousRuns();
    former.learn(FACTS, -1, 5);
    former.learn(FACTS, Number.NaN, 5);
    expect(former.of(FACTS)).toBeNull();
    former.learn(FACTS, 2, 5);
    const sister = factsOf({ ref: { ...FACTS.ref, pod: { ...FACTS.ref.pod, uid: 'sister' } } });
    expect(former.of(sister)).toMatchObject({ bytesPerMs: 2, podUid: FACTS.ref.pod.uid });
    expect(former.of(factsOf({ templateHash: 'next' }))).toBeNull();
    expect(former.of(factsOf({ ref: { ...FACTS.ref, container: 'sidecar' } }))).toBeNull();
  });
});

describe('Growth', () => {
  it('is the pace between the first and the newest figure', () => {
    const growth = new RunGrowth();
    expect(growth.bytesPerMs).toBeNaN();
    for (const points of [1, 4, 9]) growth.add(growing(2, points));
    expect(growth.bytesPerMs).toBeCloseTo(2, 9);
  });
});
