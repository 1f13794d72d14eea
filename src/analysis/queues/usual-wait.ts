// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Shorter waits are ignored: export delays alone cause them. */
export const SHORT_WAIT_MS = 15_000;
const KEPT_WAITS = 8;
/** A wait is remembered for ten times its length, and for at least a day. */
const WAIT_MEMORY = { times: 10, leastMs: 86_400_000 } as const;

/** Learns for how long a consumer lets messages wait, as one that works in batches does. */
export class UsualWait {
  #waits: readonly { readonly ms: number; readonly untilMs: UnixMs }[] = [];

  /** The longest normal wait. It is the second longest observed, so that a single outage does not count. */
  ms(nowMs: UnixMs): number {
    return this.#waits.filter(({ untilMs }) => untilMs > nowMs)[1]?.ms ?? 0;
  }

  /** @param isNormal it counts at once */
  add(ms: number, nowMs: UnixMs, isNormal = false): void {
    if (ms <= SHORT_WAIT_MS) return;
    const wait = { ms, untilMs: nowMs + Math.max(WAIT_MEMORY.leastMs, WAIT_MEMORY.times * ms) };
    this.#waits = [...this.#waits, wait, ...(isNormal ? [wait] : [])]
      .filter(({ untilMs }) => untilMs > nowMs)
      .sort((a, b) => b.ms - a.ms)
      .slice(0, KEPT_WAITS);
  }
}
