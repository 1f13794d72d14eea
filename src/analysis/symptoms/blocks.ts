// SPDX-License-Identifier: Apache-2.0

import { Tally } from '../histograms/tally.ts';
import type { Slice } from '../requests/traffic/slices.ts';

/** What one value of a baseline rests on, at least. */
export const BLOCK = { samples: 30, lengthMs: 15_000 } as const;

/** Joins slices until there is enough to learn from. */
export class Blocks {
  #tally = new Tally();
  #lengthMs = 0;
  #isOrdinary = true;

  /** Gives the block that these calls complete, ordinary if all of it was; else `null`. */
  add(
    calls: Tally,
    { lengthMs }: Slice,
    isOrdinary: boolean,
  ): { readonly tally: Tally; readonly isOrdinary: boolean } | null {
    this.#tally.merge(calls);
    this.#lengthMs += lengthMs;
    this.#isOrdinary &&= isOrdinary;
    if (this.#tally.samples < BLOCK.samples || this.#lengthMs < BLOCK.lengthMs) return null;
    const block = { tally: this.#tally, isOrdinary: this.#isOrdinary };
    this.#tally = new Tally();
    this.#lengthMs = 0;
    this.#isOrdinary = true;
    return block;
  }
}
