// SPDX-License-Identifier: Apache-2.0
/** Memory that moves in bursts of seconds to minutes at irregular times, in real time: leaks, and what looks like one. */
import { Random, seedOf } from '../../../src/theory/series/random.ts';

/** Leaks: with each request of a bursty load, with each run of a job, and the same on top of a steady leak. */
export const BURSTY_LEAKS = ['P_traffic', 'P_jobs', 'P_mixed'] as const;
/** No leaks: bursts that are given back, an allocator that keeps its highest demand, and a cache that fills in bursts. */
export const BURSTY_HEALTHY = ['N_returned', 'N_highWater', 'N_burstCache'] as const;

/** Name of a bursty family. */
export type BurstyFamily = (typeof BURSTY_LEAKS)[number] | (typeof BURSTY_HEALTHY)[number];

/** Returns whether a family is one of these. */
export const isBursty = (family: string): family is BurstyFamily =>
  [...BURSTY_LEAKS, ...BURSTY_HEALTHY].some((name) => name === family);

interface Burst {
  readonly atMs: number;
  readonly lengthMs: number;
  /** All bursts of a life add up to 1. */
  readonly size: number;
}

const MINUTE_MS = 60_000;

const logBetween = (random: Random, low: number, high: number): number =>
  Math.exp(random.between(Math.log(low), Math.log(high)));

const drawBursts = (family: BurstyFamily, random: Random): Burst[] => {
  const count = Math.round(logBetween(random, 6, 40));
  const gapMs = MINUTE_MS * logBetween(random, 2, family === 'P_traffic' ? 10 : 60);
  const usualMs = MINUTE_MS * logBetween(random, family === 'P_traffic' ? 1 : 0.3, 4);
  let endMs = 0;
  const drawn = Array.from({ length: count }, () => {
    const atMs = endMs + gapMs * (0.2 - 0.8 * Math.log(1 - random.uniform()));
    const lengthMs = usualMs * random.between(0.5, 1.5);
    endMs = atMs + lengthMs;
    return { atMs, lengthMs, size: Math.exp(0.4 * random.normal()) };
  });
  const sum = drawn.reduce((all, { size }) => all + size, 0);
  return drawn.map((burst) => ({ ...burst, size: burst.size / sum }));
};

const doneOf = ({ atMs, lengthMs }: Burst, ageMs: number): number =>
  Math.min(1, Math.max(0, (ageMs - atMs) / lengthMs));

/** Growth by age, between 0 and 1. */
const growthOf = (
  family: BurstyFamily,
  bursts: readonly Burst[],
  endMs: number,
  random: Random,
) => {
  const kept = (ageMs: number): number =>
    bursts.reduce((sum, burst) => sum + burst.size * doneOf(burst, ageMs), 0);
  const largest = Math.max(...bursts.map(({ size }) => size));
  const highest = (ageMs: number, keeps: (burst: Burst) => number): number =>
    Math.max(
      ...bursts.map((burst) => (burst.size / largest) * doneOf(burst, ageMs) * keeps(burst)),
    );
  const [full, returnMs] = [random.between(0.3, 0.8), MINUTE_MS * logBetween(random, 1, 20)];
  return (ageMs: number): number => {
    switch (family) {
      case 'P_mixed':
        return 0.6 * kept(ageMs) + (0.4 * ageMs) / endMs;
      case 'N_returned':
        return highest(ageMs, ({ atMs, lengthMs }) =>
          Math.exp(-Math.max(0, ageMs - atMs - lengthMs) / returnMs),
        );
      case 'N_highWater':
        return highest(ageMs, () => 1);
      case 'N_burstCache':
        return Math.min(1, kept(ageMs) / full);
      default:
        return kept(ageMs);
    }
  };
};

/** Draws one life of a bursty family. */
export const drawBurstyCourse = (family: BurstyFamily, seed: number) => {
  const random = new Random(seedOf(`bursty/${family}/${seed}`));
  const bursts = drawBursts(family, random);
  const last = bursts.at(-1) as Burst;
  const endMs = last.atMs + last.lengthMs;
  const growth = growthOf(family, bursts, endMs, random);
  const leaks = family.startsWith('P_');
  // A leak ends somewhere in its last bursts. What does not leak uses between 40 % and 95 % of its limit.
  const top = leaks ? random.between(1.01, 1.1) : random.between(0.4, 0.95);
  const base = Math.min(1, top) * random.between(0.15, 0.6);
  const exact = (ageMs: number): number => base + (top - base) * growth(ageMs);
  const firstAt = (share: number, fromMs = 0): number => {
    let ageMs = fromMs;
    while (ageMs < endMs && exact(ageMs) < share) ageMs += 1_000;
    return ageMs;
  };
  const noise = random.between(0.0005, 0.003);
  return {
    family,
    leaks,
    sampleMs: [10_000, 15_000, 30_000, 60_000][Math.floor(4 * random.uniform())] as number,
    lengthMs: leaks ? firstAt(1) : endMs,
    // One burst is a single jump.
    visibleMs: leaks ? firstAt(base + 0.05, bursts[1]?.atMs) : Number.POSITIVE_INFINITY,
    readyAfterMs: logBetween(random, 1_000, 60_000),
    memory: (ageMs: number) => exact(ageMs) + noise * random.normal(),
    requests: (fromMs: number, toMs: number) => {
      const inBursts = family === 'P_traffic' ? growth(toMs) - growth(fromMs) : 0;
      return Math.round(((toMs - fromMs) / 1_000) * random.between(0.8, 1.2) + 200_000 * inBursts);
    },
  };
};
