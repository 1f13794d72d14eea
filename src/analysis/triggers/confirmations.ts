// SPDX-License-Identifier: Apache-2.0

/** Evaluations that must agree before evidence fires. */
export const CONFIRMATIONS = 3;
/** The counter is capped, so that it is back at 0 this many evaluations after a leak ends. */
const MAX_COUNT = 4;

interface Count {
  /** End of the last window that counted, in buckets since the epoch. */
  readonly windowEnd: number;
  readonly value: number;
}

/**
 * Counts confirmations per container run: +1 when an evaluation passes, -1 when it does not. An evaluation of the same
 * or barely newer data does not count, so repeating one confirms nothing.
 */
export class Confirmations {
  readonly #counts = new Map<string, Count>();

  /**
   * Counts one evaluation and returns the counter, 0..4.
   * @param windowEnd end of the evaluated window, in buckets since the epoch
   */
  count(run: string, passes: boolean, windowEnd: number): number {
    const before = this.#counts.get(run);
    if (before !== undefined && windowEnd - before.windowEnd < 2) return before.value;
    const value = Math.min(MAX_COUNT, Math.max(0, (before?.value ?? 0) + (passes ? 1 : -1)));
    this.#counts.set(run, { windowEnd, value });
    return value;
  }

  /** Drops all other runs, so that the state is bounded by the view. */
  keepOnly(runs: ReadonlySet<string>): void {
    for (const run of this.#counts.keys()) if (!runs.has(run)) this.#counts.delete(run);
  }
}
