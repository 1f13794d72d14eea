// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { SeasonalBaseline } from '../../../../src/theory/series/seasonal-baseline.ts';

const HOUR = 3_600_000;

/** What is usual at an hour of day 15, after a value at 3 o'clock of some days and 10 at all other times. */
const usualAfter = (days: readonly number[], value: number, hour: number) => {
  const baseline = new SeasonalBaseline();
  for (let ms = 0; ms < (15 * 24 + hour) * HOUR; ms += HOUR / 6) {
    const isOdd = days.some((day) => Math.floor(ms / HOUR) === 24 * day + 3);
    baseline.add(ms, isOdd ? value : 10, !isOdd);
  }
  return baseline.usual;
};

describe('SeasonalBaseline', () => {
  it('learns a new level only after a test has had time to find it', () => {
    const baseline = new SeasonalBaseline();
    const highs = Array.from({ length: 20 }, (_, at) => {
      baseline.add(15_000 * at, at < 6 ? 10 : 30, true);
      return baseline.usual?.high;
    });
    expect([highs[1], highs[2], highs[13], highs[19]]).toEqual([undefined, 10, 10, 30]);
  });

  it.each([
    ['a nightly peak', [12, 13, 14], 90, 3, { low: 10, high: 90 }],
    ['a nightly lull', [10, 12, 14], 1, 3, { low: 1, high: 10 }],
    ['a weekly peak', [1, 8], 90, 3, { low: 10, high: 90 }],
    ['no peak at another hour', [12, 13, 14], 90, 9, { low: 10, high: 10 }],
    ['no repetition of two bad nights', [8, 14], 90, 3, { low: 10, high: 10 }],
  ])('expects %s', (_, days, value, hour, usual) => {
    expect(usualAfter(days, value, hour)).toEqual(usual);
  });
});
