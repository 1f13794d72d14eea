// SPDX-License-Identifier: Apache-2.0
/** Seeded demand that comes in bursts of minutes, which nothing announces. */
import { Random, seedOf } from '../../../src/theory/series/random.ts';
import { type Demand, inSizes } from './demands.ts';

const SECONDS = 4 * 3_600;

interface Bursts {
  /** Demand between the bursts, as a share of a median burst. */
  readonly base: number;
  /** Ranges in seconds. */
  readonly gap: readonly [number, number];
  readonly length: readonly [number, number];
  /** Standard deviation of the logarithm of a burst's height. */
  readonly spread: number;
}

/** Each burst rises and falls within 20 to 60 s. */
const bursts =
  ({ base, gap, length, spread }: Bursts) =>
  (random: Random): Float64Array => {
    const rates = new Float64Array(SECONDS).fill(base);
    for (let at = random.between(0, gap[0]); at < SECONDS; at += random.between(...gap)) {
      const [seconds, edge] = [random.between(...length), random.between(20, 60)];
      const height = Math.exp(spread * random.normal());
      for (let i = Math.ceil(at); i < Math.min(SECONDS, at + seconds); i += 1) {
        rates[i]! += height * Math.min(1, (i - at) / edge, (at + seconds - i) / edge);
      }
      at += seconds;
    }
    return rates;
  };

const FAMILIES = {
  'frequent bursts': bursts({ base: 0, gap: [10, 240], length: [60, 200], spread: 0.5 }),
  'bursts on a base': bursts({ base: 0.4, gap: [60, 600], length: [60, 300], spread: 0.5 }),
  'rare bursts': bursts({ base: 0.2, gap: [900, 2_400], length: [90, 400], spread: 0.4 }),
  'long bursts': bursts({ base: 0.1, gap: [300, 1_500], length: [400, 1_200], spread: 0.4 }),
  'uneven bursts': bursts({ base: 0.3, gap: [30, 400], length: [60, 240], spread: 1 }),
  'rough demand': (random: Random): Float64Array => {
    const memory = Math.exp(-1 / random.between(90, 300));
    let noise = 0;
    return new Float64Array(SECONDS).map(() => {
      noise = memory * noise + Math.sqrt(1 - memory ** 2) * random.normal();
      return Math.exp(0.7 * noise);
    });
  },
} as const;

/** Draws four hours of each family, in each size. */
export const burstyDemands = (seed: number): Demand[] =>
  Object.entries(FAMILIES).flatMap(([name, draw]) =>
    inSizes(`${name} ${seed}`, draw(new Random(seedOf(`${name}/${seed}`)))),
  );
