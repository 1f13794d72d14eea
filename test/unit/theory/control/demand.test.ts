// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type DemandState,
  EMPTY_DEMAND,
  forecastDemand,
  observeDemand,
  withYesterday,
} from '../../../../src/theory/control/demand.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { coverageOn } from '../../../bench/autoscale/band.ts';
import { burstyDemands } from '../../../bench/autoscale/bursts.ts';

const settings = { stepSeconds: 10, horizonSeconds: 100, coverage: 0.95 };
const DAY = 86_400;

const seen = (
  seconds: number,
  rateAt: (second: number) => number,
  from: DemandState = EMPTY_DEMAND,
  start = 0,
): DemandState => {
  let state = from;
  for (let at = start + 10; at <= start + seconds; at += 10) {
    state = observeDemand(state, at, rateAt(at), settings);
  }
  return state;
};

describe('forecastDemand', () => {
  it('says nothing before the first figure', () => {
    expect(forecastDemand(EMPTY_DEMAND, settings)).toBeNull();
  });

  it('expects what is there when nothing ever changes, with a margin that closes', () => {
    const found = forecastDemand(
      seen(7_200 * 10, () => 300),
      settings,
    );
    expect(found?.expected).toBeCloseTo(300, 6);
    expect(found?.upper).toBeLessThan(306);
  });

  it('follows a rise that goes on', () => {
    const state = seen(3_600, (at) => 200 + at / 2);
    const found = forecastDemand(state, settings);
    expect(found?.voice).toBe('trend');
    expect(found?.expected).toBeGreaterThan(2_000 + 0.5 * 50);
    expect(found?.expected).toBeLessThan(2_000 + 0.5 * 200);
  });

  it('expects at the same time of day what came yesterday, once it has come again', () => {
    const jump = 12 * 3_600;
    const rateAt = (at: number): number =>
      at % DAY > jump && at % DAY <= jump + 1_800 ? 900 : 300;
    const before = jump - 50;
    const first = forecastDemand(seen(before, rateAt), settings);
    expect(first?.expected).toBeCloseTo(300, 6);
    const fourth = forecastDemand(seen(3 * DAY + before, rateAt), settings);
    expect(fourth?.voice).toBe('yesterday');
    expect(fourth?.expected).toBeGreaterThan(700);
  });

  it('soon forgets a yesterday that does not come again', () => {
    const bursts = (at: number): number => (at < DAY && at % 3_600 < 600 ? 900 : 300);
    const calm = forecastDemand(seen(2 * DAY - 3_600, bursts), settings);
    const said = seen(2 * DAY - 3_600, bursts).trust.yesterday;
    expect(said.came / said.announced).toBeLessThan(0.6);
    expect(calm?.present).toBe(300);
  });

  it.each([1, 2, 3, 4, 5])(
    'stays below twice the highest rate of bursts from zero, seed %d',
    (seed) => {
      for (const { name, perSecond } of burstyDemands(seed).filter((each) =>
        each.name.startsWith('frequent'),
      )) {
        let [state, highest, upper] = [EMPTY_DEMAND, 0, 0];
        for (let at = 10; at < perSecond.length; at += 10) {
          const rate = perSecond[at] ?? 0;
          state = observeDemand(state, at, rate, settings);
          highest = Math.max(highest, rate);
          // The first half hour is for making errors.
          if (at > 1_800) upper = Math.max(upper, forecastDemand(state, settings)?.upper ?? 0);
        }
        expect(upper / highest, name).toBeLessThan(2);
      }
    },
  );

  it.each([0.01, 0.1, 0.4])(
    'keeps 95 of 100 outcomes below the upper bound, at noise of %d',
    (size) => {
      const random = new Random(3);
      let noise = 0;
      const perSecond = new Float64Array(2 * DAY).map(() => {
        noise = 0.998 * noise + Math.sqrt(1 - 0.998 ** 2) * random.normal();
        return 500 * Math.exp(size * noise);
      });
      const held = coverageOn({ perSecond, warmUpSeconds: DAY / 2 }, 0.95);
      expect(held).toBeGreaterThan(0.93);
      expect(held).toBeLessThan(0.97);
    },
  );
});

describe('withYesterday', () => {
  const rateAt = (second: number): number => (second % DAY >= 660 ? 500 : 100);
  const past = Array.from(
    { length: 1_440 },
    (_, minute) => [60 * minute + 30, rateAt(60 * minute)] as const,
  );

  it("announces yesterday's rise on the first day", () => {
    const expected = (from: DemandState) => forecastDemand(seen(600, rateAt, from, DAY), settings);
    expect(expected(EMPTY_DEMAND)?.expected).toBe(100);
    expect(expected(withYesterday(EMPTY_DEMAND, past))).toMatchObject({
      voice: 'yesterday',
      expected: 300,
    });
  });

  it('keeps what was seen', () => {
    const own = seen(300, () => 7);
    expect(withYesterday(own, past).day.slice(3, 6)).toEqual([7, 100, 100]);
  });
});

describe('observeDemand', () => {
  it('goes on after it was written out and read back as if nothing had happened', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.double({ min: 0, max: 1e5, noNaN: true }), { maxLength: 60 }),
        (rates) => {
          const rateAt = (at: number): number => rates[at / 10 - 1] ?? 0;
          const half = seen(10 * Math.floor(rates.length / 2), rateAt);
          if (half.rates.length === 0) return;
          const read = JSON.parse(JSON.stringify(half)) as DemandState;
          const rest = rates.length * 10 - half.at;
          expect(seen(rest, rateAt, read, half.at)).toEqual(seen(10 * rates.length, rateAt));
        },
      ),
    );
  });

  it('learns nothing from a figure that is late, double or none', () => {
    const state = seen(600, () => 50);
    for (const [at, rate] of [
      [600, 70],
      [590, 70],
      [610, Number.NaN],
      [610, -1],
      [610, Number.POSITIVE_INFINITY],
      [Number.NaN, 50],
    ] as const) {
      expect(observeDemand(state, at, rate, settings)).toBe(state);
    }
  });

  it('begins its last minute anew after a gap, and keeps what it has learned', () => {
    const before = seen(DAY, (at) => 100 + (at % 600));
    const state = observeDemand(before, DAY + 900, 40, settings);
    expect(state.rates).toEqual([40]);
    expect(state.trust).toEqual(before.trust);
    expect(state.day.filter((part) => part !== null).length).toBeGreaterThan(1_400);
  });

  it('keeps a state of bounded size', () => {
    const length = JSON.stringify(
      seen(3 * DAY, (at) => Math.round(500 + 300 * Math.sin(at))),
    ).length;
    expect(length).toBeLessThan(12_000);
  });
});
