// SPDX-License-Identifier: Apache-2.0
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { accountOf } from '../../../../src/theory/inference/network.ts';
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

describe('the network', () => {
  it('gives the sum over who is affected, also with a circle', () => {
    const chance = fc.double({ min: 0.05, max: 0.95, noNaN: true });
    const ratio = fc.double({ min: 0.01, max: 1e4, noNaN: true });
    fc.assert(
      fc.property(fc.tuple(chance, chance), fc.tuple(ratio, ratio, ratio), ([p, q], ratios) => {
        const links = new Map(
          [p, q, 0.5].map((each, at) => [at, new Map([[(at + 1) % 3, [each]]])]),
        );
        const clues = ratios.map((each, at) => ({
          at,
          weight: Math.log(each),
          channel: 0,
          ofVictim: 1,
          ofOthers: new Map(),
        }));
        const [a, b, c] = ratios;
        const sum = a * (1 - p + p * (1 - q) * (1 + b) + p * q * (1 + b) * (1 + c));
        expect(accountOf(0, clues, links, () => 1).score).toBeCloseTo(Math.log(sum));
      }),
    );
  });
});
