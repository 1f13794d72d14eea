// SPDX-License-Identifier: Apache-2.0

import { Tally } from '../histograms/tally.ts';
import type { Slice } from '../requests/traffic/slices.ts';

/** The minimum data behind one value of a baseline. */
export const BLOCK = { samples: 30, lengthMs: 15_000 } as const;

/** Joins slices until there is enough to learn from. */
export class Blocks {
  #tally = new Tally();
  #lengthMs = 0;
  #isOrdinary = true;

  /** Returns the block that these calls complete, or `null`. A block is ordinary if all its slices were. */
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
