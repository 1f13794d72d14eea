// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { GOOD_START } from '../../../../src/analysis/diagnosis/pod-contrast.ts';
import { probabilitiesOf } from '../../../../src/theory/inference/choice.ts';
import { GoodStart } from '../../../../src/theory/inference/good-start.ts';
import { ESTABLISHED, ShiftWatch } from '../../../../src/theory/inference/shift.ts';
import { Random } from '../../../../src/theory/series/random.ts';

describe('a watch for a shift', () => {
  /** Five durations a second, healthy for two minutes. */
  const stream = () => {
    const random = new Random(1);
    const watch = new ShiftWatch<null>({ leastRise: 10, adoptMs: 3_600_000 });
    let nowMs = 0;
    const run = (seconds: number, delayMs = 0) => {
      let wasShifted = false;
      for (const endMs = nowMs + 1_000 * seconds; nowMs < endMs; nowMs += 200) {
        watch.observe(nowMs, delayMs + 20 * Math.exp(0.7 * random.normal()), null);
        wasShifted ||= watch.isShifted;
      }
      return { wasShifted, isShifted: watch.isShifted, ...watch.shift(nowMs) };
    };
    run(120);
    return { run, watch };
  };

  it('takes neither a long tail nor a pause of ten seconds for one', () => {
    const { run } = stream();
    expect([run(7_200), run(10, 5_000), run(60)].map(({ wasShifted }) => wasShifted)).toEqual([
      false,
      false,
      false,
    ]);
  });

  it('finds none in durations with two peaks, whose quartile jumps between them', () => {
    const random = new Random(1);
    const watch = new ShiftWatch<null>({ leastRise: 10, adoptMs: 3_600_000 });
    let wasShifted = false;
    for (let nowMs = 0; nowMs < 43_200_000; nowMs += 500) {
      watch.observe(nowMs, random.between(5, 10) * (random.uniform() < 0.25 ? 10 : 1), null);
      wasShifted ||= watch.isShifted;
    }
    expect(wasShifted).toBe(false);
  });

  it('keeps its onset and its baseline while it lasts, fades, and ends', () => {
    const { run } = stream();
    const long = run(3_000, 200);
    expect(long).toMatchObject({ isShifted: true, isFading: false, onsetMs: 120_000 });
    expect(long.usualValue).toBeLessThan(30);
    expect(run(5).isFading).toBe(true);
    expect(run(15).isShifted).toBe(false);
  });

  it('finds a few very long durations among a tail that is as frequent', () => {
    const { run } = stream();
    for (let round = 0; round < 15; round += 1) {
      run(0.2, 2_000);
      run(3.8);
    }
    const found = run(0);
    expect(found.evidence).toBeGreaterThanOrEqual(ESTABLISHED);
    expect(found.value).toBeGreaterThan(1_500);
    expect(run(90).evidence ?? 0).toBeLessThan(ESTABLISHED);
  });

  it('takes it for usual in the end, and finds the next', () => {
    const { run } = stream();
    expect(run(3_800, 200).isShifted).toBe(false);
    expect(run(30, 900).isShifted).toBe(true);
  });

  it('tells of none when nothing has come for long', () => {
    const { run, watch } = stream();
    run(60, 200);
    expect(watch.shift(300_000)).toBeNull();
  });
});

describe('the end of a shift', () => {
  it.each([
    [15_000, 1],
    [4_000, 0.3],
    [200, 0.1],
  ])(
    'shows within three minutes with a request every %i ms, of which %f were slow',
    (everyMs, share) => {
      for (let seed = 1; seed <= 20; seed += 1) {
        const random = new Random(seed);
        const watch = new ShiftWatch<null>({ leastRise: 10, adoptMs: 3_600_000 });
        for (let nowMs = 0; nowMs < 1_080_000; nowMs += everyMs) {
          const isHit = nowMs >= 600_000 && nowMs < 900_000 && random.uniform() < share;
          watch.observe(nowMs, (isHit ? 2_000 : 0) + 20 * Math.exp(0.7 * random.normal()), null);
        }
        const { evidence = 0, isFading = true } = watch.shift(1_080_000) ?? {};
        expect(isFading || evidence < ESTABLISHED, `seed ${seed}`).toBe(true);
      }
    },
  );
});

describe('a good start', () => {
  const evidenceOf = (seed: number, shareAt: (seconds: number) => number): number => {
    const [random, start] = [new Random(seed), new GoodStart()];
    for (let ms = 0; ms < 120_000; ms += 500)
      start.observe(ms, random.uniform() < shareAt(ms / 1_000));
    return start.evidence;
  };
  const cleared = (shareAt: (seconds: number) => number): number =>
    Array.from({ length: 300 }, (_, seed) => evidenceOf(seed, shareAt)).filter(
      (each) => each >= GOOD_START,
    ).length;

  it.each([0.1, 0.3, 1])('is seldom seen where %f have been odd all along', (share) => {
    expect(cleared(() => share)).toBeLessThan(15);
  });

  it('is seen where the trouble begins after 40 seconds', () => {
    expect(cleared((seconds) => (seconds < 40 ? 0.01 : 0.4))).toBe(300);
  });
});

describe('a choice among candidates', () => {
  it('gives the odds of the scores, and leaves the rest to "none of these"', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.double({ min: -20, max: 20, noNaN: true }), { minLength: 1 }),
        (scores) => {
          const all = 1 + scores.reduce((sum, score) => sum + Math.exp(score), 0);
          for (const [at, probability] of probabilitiesOf(scores).entries())
            expect(probability).toBeCloseTo(Math.exp(scores[at]!) / all);
        },
      ),
    );
    expect(probabilitiesOf([1_000, 1_000])).toEqual([0.5, 0.5]);
  });
});
