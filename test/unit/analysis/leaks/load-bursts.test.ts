// SPDX-License-Identifier: Apache-2.0
// Few requests a second, which come as chance or a busy machine has it, and memory that follows their mean.
import { describe, expect, it } from 'vitest';
import { Random } from '../../../../src/theory/series/random.ts';
import { firings, MIB, play } from './simulate.ts';

const UNTIL = 110;
const PARTS = 5;
const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

/** Requests per part of a bucket: three times as many after 65 buckets as before 25. */
const wantedAt = (part: number): number =>
  1 + 2 * Math.min(1, Math.max(0, (part / PARTS - 25) / 40));

/** Draws a number of requests by Poisson's law. */
const arrivals = (random: Random, expected: number): number => {
  let left = random.uniform();
  let [count, share] = [0, Math.exp(-expected)];
  while (left > share && count < 50) {
    left -= share;
    count += 1;
    share *= expected / count;
  }
  return count;
};

/** First firing of a program that holds 18 MiB for each request a second, and loses `leak` MiB in each bucket. */
const firstFiring = (seed: number, leak: number): number | undefined => {
  const random = new Random(seed);
  const served = Float64Array.from({ length: UNTIL * PARTS }, (_, part) =>
    arrivals(random, wantedAt(part)),
  );
  let rate = PARTS;
  const held = served.map((count) => {
    rate += (count * PARTS - rate) * (1 - Math.exp(-1 / (2 * PARTS)));
    return rate;
  });
  const said = play({
    seed,
    resolutionMs: 1_000,
    horizonMs: 30_000,
    limitBytes: 512 * MIB,
    until: UNTIL,
    memory: (age, noise) =>
      (100 + 18 * held[Math.floor(age * PARTS)]! + leak * age + 4 * noise.uniform()) * MIB,
    load: (age) => {
      const from = Math.floor(age) * PARTS;
      return served.subarray(from, from + PARTS).reduce((sum, count) => sum + count, 0);
    },
  });
  return firings(said)[0];
};

describe('what looks like stairs', () => {
  const plant = { resolutionMs: 1_000, horizonMs: 30_000, limitBytes: 512 * MIB, until: UNTIL };
  const firingSeeds = (load: (age: number) => number, mib: (age: number) => number) =>
    SEEDS.slice(0, 5).filter((seed) => {
      const memory = (age: number, noise: Random) => (mib(age) + 4 * noise.uniform()) * MIB;
      return firings(play({ ...plant, seed, load, memory })).length > 0;
    });
  /** As a canary gets its traffic. */
  const stepwise = (age: number) => 100 * Math.min(6, Math.ceil(age / 14));

  it('is no leak where the load rises in the same steps', () => {
    expect(firingSeeds(stepwise, (age) => 100 + 0.4 * stepwise(age))).toEqual([]);
  });

  it('is one beside an evenly rising load, if it outgrows the load or nears the limit', () => {
    const [slow, fast] = [(age: number) => 100 + age / 2, (age: number) => 100 + 6 * age];
    const ending = (age: number) => 100 + 0.4 * stepwise(age);
    expect(firingSeeds(slow, ending)).toHaveLength(5);
    expect(firingSeeds(fast, (age) => 140 + 40 * Math.ceil(age / 14))).toHaveLength(5);
    expect(firingSeeds(fast, ending)).toEqual([]);
  });

  it('is none where an allocator follows an evenly rising load in small steps', () => {
    const load = (age: number) => 100 + 5 * Math.min(Math.max(0, age - 20), 60);
    expect(firingSeeds(load, (age) => 20 * Math.ceil(load(age) / 20))).toEqual([]);
  });

  it('is none where a stalled program only catches up', () => {
    const load = (age: number) => 10 * wantedAt(age * PARTS);
    const dip = (age: number) => (age > 25 && age % 10 < 1 ? 45 : 0);
    expect(firingSeeds(load, (age) => 100 + 9 * load(age) - dip(age))).toEqual([]);
  });
});

describe('memory that follows a load of few requests', () => {
  it('is no leak, however unevenly they come', () => {
    expect(SEEDS.filter((seed) => firstFiring(seed, 0) !== undefined)).toEqual([]);
  });

  it('hides no leak beside it', () => {
    const found = SEEDS.filter((seed) => (firstFiring(seed, 1.5) ?? UNTIL) < UNTIL);
    expect(found.length).toBeGreaterThanOrEqual(18);
  });
});
