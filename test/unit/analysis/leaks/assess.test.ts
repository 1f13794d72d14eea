// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { MIB, play, programNoise } from './simulate.ts';

const LIMIT = 256 * MIB;

/** What is said at each age of a memory in shares of the limit. */
const said = (share: (age: number) => number): ReadonlyMap<number, Evidence> =>
  new Map(
    play({
      seed: 1,
      resolutionMs: 300_000,
      horizonMs: 1_800_000,
      limitBytes: LIMIT,
      until: 94,
      memory: (age, random) => LIMIT * share(age) + programNoise(random, 0.3 * MIB),
    }).map(({ age, evidence }) => [age, evidence]),
  );

/** Memory that rises by so much every 24 buckets. */
const stairs = (height: number) => (age: number) => 0.1 + height * Math.floor(age / 24);

describe('a staircase', () => {
  const [high, low] = [said(stairs(0.29)), said(stairs(0.12))];

  it('is proven by two jumps when the next one would be the last, else by three', () => {
    const classes = (found: typeof high, ages: readonly number[]) =>
      ages.map((age) => found.get(age)?.classification);
    expect(classes(high, [44, 60])).toEqual([expect.not.stringMatching('staircase'), 'staircase']);
    expect(classes(low, [60, 84])).toEqual([expect.not.stringMatching('staircase'), 'staircase']);
  });

  it('is as high as its last step, and ends with the next one that reaches the limit', () => {
    const { floorBytes = 0, ttoMedianTimeToOomMs = 0 } = high.get(68)?.measures ?? {};
    expect(Math.abs(floorBytes / LIMIT - 0.68)).toBeLessThan(0.02);
    expect(Math.abs(ttoMedianTimeToOomMs / 300_000 - 4)).toBeLessThan(5);
  });

  it('is none when memory comes down from its last step', () => {
    const spike = said((age) => (age < 24 ? 0.1 : age < 50 ? 0.39 : age < 51 ? 0.9 : 0.65));
    expect(spike.get(52)?.classification).not.toBe('staircase');
  });
});
