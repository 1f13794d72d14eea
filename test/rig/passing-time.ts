// SPDX-License-Identifier: Apache-2.0
import type { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';

/** Turns of the event loop that running code gets before time moves on: enough for chains of promises. */
const TURNS = 6;

/** Lets everything run that can run without time passing. */
export async function settle(turns: number = TURNS): Promise<void> {
  for (let turn = 0; turn < turns; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/**
 * Lets time pass until a condition holds.
 *
 * @throws Error when it does not hold within `limitMs` of the clock
 */
export async function reach(
  clock: VirtualClock,
  condition: () => boolean,
  limitMs = 3_600_000,
): Promise<void> {
  if (await clock.until(condition, limitMs)) return;
  throw new Error(`the condition does not hold after ${limitMs} ms, at ${clock.monoMs()} ms`);
}
