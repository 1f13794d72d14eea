// SPDX-License-Identifier: Apache-2.0
/** Decides whether the server errors among some requests are more than usual, and whether that has lasted. */

import type { FailingRoute } from '../../../base/domain/evidence/failing-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

export const WINDOW_MS = { short: 60_000, long: 300_000 } as const;
/** With fewer requests in the short window, the long one is used. */
const ENOUGH_REQUESTS = 30;
export const LEAST_ERRORS = 4;
/** Longer than a burst stays in the short window, and than `errorRate` takes to fire. */
export const LASTING_MS = 150_000;
/** The usual share is capped, so that an outage from before the operator's start does not become normal. */
const SHARE = { mostUsual: 0.02, increase: 0.03 } as const;

export interface Sum {
  readonly requests: number;
  readonly errors: number;
}

export class ErrorShare {
  failing: Pick<FailingRoute, 'share' | 'sinceMs' | 'failedMs' | 'hasLasted'> | undefined;
  #usual: number = SHARE.mostUsual;
  #untilMs: UnixMs = 0;

  /** @param sumOf adds up a window that ends at `untilMs` */
  assess(sumOf: (ms: number) => Sum, untilMs: UnixMs, failedMs: UnixMs): void {
    const passedMs = Math.min(WINDOW_MS.short, Math.abs(untilMs - this.#untilMs));
    this.#untilMs = untilMs;
    const recent = sumOf(WINDOW_MS.short);
    const { requests, errors } =
      recent.requests >= ENOUGH_REQUESTS ? recent : sumOf(WINDOW_MS.long);
    const share = requests > 0 ? Math.min(1, errors / requests) : 0;
    // Less keeps a fault alive, so that one near the limit does not come and go.
    const factor = this.failing?.hasLasted ? 0.5 : 1;
    const limit = 2 * this.#usual + SHARE.increase;
    if (
      errors >= factor * LEAST_ERRORS &&
      share > (this.failing ? (limit + this.#usual) / 2 : limit)
    ) {
      const sinceMs = this.failing?.sinceMs ?? failedMs;
      this.failing = { share, sinceMs, failedMs, hasLasted: failedMs - sinceMs >= LASTING_MS };
      return;
    }
    this.failing = undefined;
    if (requests > 0)
      this.#usual += ((Math.min(SHARE.mostUsual, share) - this.#usual) * passedMs) / WINDOW_MS.long;
  }
}
