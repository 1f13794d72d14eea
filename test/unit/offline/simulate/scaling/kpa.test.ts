// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Kpa } from '../../../../../src/offline/simulate/scaling/kpa.ts';

/** Feeds one figure a second and decides every other one. */
const fed = (kpa: Kpa, seconds: number, inFlight: number, ready: number, from = 0): number => {
  let wanted = ready;
  for (let now = from + 1; now <= from + seconds; now += 1) {
    kpa.observe(inFlight);
    if (now % 2 === 0) wanted = kpa.decide(ready, now);
  }
  return wanted;
};

describe('Kpa', () => {
  it('divides what is in flight by the target, rounded up', () => {
    expect(fed(new Kpa(7, 1, 0), 60, 13, 1)).toBe(2);
    expect(fed(new Kpa(7, 1, 0), 60, 14.1, 2)).toBe(3);
  });

  it('panics when six seconds ask for twice the pods, and then does not go down for a minute', () => {
    const kpa = new Kpa(10, 1, 0);
    fed(kpa, 60, 20, 2);
    expect(fed(kpa, 6, 80, 2, 60)).toBe(8);
    expect(fed(kpa, 54, 20, 8, 66)).toBe(8);
    expect(fed(kpa, 70, 20, 8, 120)).toBe(4);
  });

  it('halves the pods at most', () => {
    expect(fed(new Kpa(10, 1, 0), 60, 1, 9)).toBe(4);
  });

  it('begins as in panic, since a restart has lost its history', () => {
    const kpa = new Kpa(10, 6, 0);
    expect(fed(kpa, 30, 1, 6)).toBe(6);
    expect(fed(kpa, 60, 1, 6, 30)).toBe(3);
  });

  it('decides nothing without a figure', () => {
    expect(new Kpa(10, 1, 0).decide(3, 2)).toBe(3);
  });
});
