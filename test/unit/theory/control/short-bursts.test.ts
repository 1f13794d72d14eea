// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type Bursts,
  expectsBurst,
  NO_BURSTS,
  observeBursts,
} from '../../../../src/theory/control/short-bursts.ts';

/** @returns for each overload, the seconds until it got a surge; `null`: it got none */
const delaysOf = (lengths: readonly number[], period = 300): (number | null)[] => {
  let bursts: Bursts = NO_BURSTS;
  return lengths.map((length, index) => {
    let delay: number | null = null;
    for (let second = 0; second < period; second += 1) {
      const isOverloaded = second < length;
      // Pods start in 20 s.
      const served = isOverloaded && delay !== null && second > delay + 20 ? 160 : 40;
      const times = { now: index * period + second, passed: 1, horizonSeconds: 60 };
      bursts = observeBursts(bursts, {
        ...times,
        isOverloaded,
        isOver: second > length + 30,
        hasRisen: served > 40,
        served,
        capacity: 40,
      });
      if (isOverloaded && !expectsBurst(bursts)) delay ??= second;
    }
    return delay;
  });
};

describe('short bursts', () => {
  it('get two surges; a longer overload gets a late one, and ends the pattern', () => {
    expect(delaysOf([10, 10, 10, 10, 50, 10])).toEqual([0, 0, null, null, 16, 0]);
  });

  it('are no pattern if new pods serve them, or if they are rare', () => {
    expect(delaysOf([40, 40, 40])).toEqual([0, 0, 0]);
    expect(delaysOf([10, 10, 10], 3_600)).toEqual([0, 0, 0]);
  });
});

describe('frequent overloads', () => {
  /** Plays overloads, and a rise every five minutes until a time. Returns the last minute in which they count as frequent. */
  const frequentUntil = (overloads: readonly number[], risesUntil: number): number => {
    let [bursts, last] = [NO_BURSTS, 0];
    for (let minute = 0; minute < 600; minute += 1) {
      const isOverloaded = overloads.includes(minute);
      bursts = observeBursts(bursts, {
        now: 60 * minute,
        passed: 60,
        horizonSeconds: 60,
        isOverloaded,
        isOver: !isOverloaded,
        hasRisen: minute % 5 === 0 && minute <= risesUntil,
        served: 40,
        capacity: 40,
      });
      if (bursts.areFrequent) last = minute;
    }
    return last;
  };

  it('are remembered for half an hour, or while the pods absorb further rises', () => {
    expect(frequentUntil([0, 5], 0)).toBe(36);
    expect(frequentUntil([0, 5], 200)).toBe(214);
    expect(frequentUntil([0, 5, 100], 200)).toBe(214);
  });

  it('are not inferred from rises after a single one', () => {
    expect(frequentUntil([0], 200)).toBe(0);
  });
});
