// SPDX-License-Identifier: Apache-2.0
/** With few traces, a rare call is seen once in hours, and not at all while it hangs. So edges outlast their signals. */
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { IDLE_MS, type KnownService } from './services.ts';

const KEPT_MS = 86_400_000;
const MAX_OF_CALLER = 64;

export class FormerCalls {
  /** When each caller last called each callee. */
  readonly #byCaller = new Map<KnownService, Map<KnownService, UnixMs>>();

  add(caller: KnownService, callees: readonly KnownService[], seenMs: UnixMs): void {
    const former = this.#byCaller.getOrInsert(caller, new Map());
    for (const callee of callees)
      if (callee !== caller) setNewest(former, callee, seenMs, MAX_OF_CALLER);
  }

  /** A copy. */
  calls(): Map<KnownService, Set<KnownService>> {
    return new Map([...this.#byCaller].map(([caller, former]) => [caller, new Set(former.keys())]));
  }

  /** An edge also ends with either of its services. */
  expire(nowMs: UnixMs): void {
    for (const [caller, former] of this.#byCaller) {
      for (const [callee, seenMs] of former) {
        const isGone = nowMs - Math.min(caller.seenMs, callee.seenMs) >= IDLE_MS;
        if (isGone || nowMs - seenMs >= KEPT_MS) former.delete(callee);
      }
      if (former.size === 0) this.#byCaller.delete(caller);
    }
  }
}
