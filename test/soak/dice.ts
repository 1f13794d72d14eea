// SPDX-License-Identifier: Apache-2.0
import { Random } from '../../src/theory/series/random.ts';

/** Draws the choices of an episode. Numbers are rounded, so that its JSON can be read. */
export class Dice {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  chance(probability: number): boolean {
    return this.#random.uniform() < probability;
  }

  /** Both ends are included. */
  whole(low: number, high: number): number {
    return Math.floor(this.#random.between(low, high + 1));
  }

  between(low: number, high: number): number {
    return Number(this.#random.between(low, high).toPrecision(2));
  }

  /** Each order of magnitude is as likely as any other. */
  scale(low: number, high: number): number {
    return Number((low * (high / low) ** this.#random.uniform()).toPrecision(2));
  }

  pick<const T>(from: readonly T[]): T {
    return from[this.whole(0, from.length - 1)]!;
  }

  weighted<T>(from: readonly T[], weightOf: (each: T) => number): T {
    let left = this.#random.uniform() * from.reduce((sum, each) => sum + weightOf(each), 0);
    for (const each of from) {
      left -= weightOf(each);
      if (left < 0) return each;
    }
    return from[0]!;
  }
}
