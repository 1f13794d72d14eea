// SPDX-License-Identifier: Apache-2.0
import { nextBackoffMs } from '../../../base/domain/backoff.ts';
import type { Clock, MonoMs } from '../../../base/domain/clock.ts';

/** As in client-go's reflector (tools/cache/reflector.go). Jitter up to doubles each pause: 30 to 60 s at the cap. */
const BACKOFF = { firstMs: 800, maxMs: 30_000 };
/** After this time without failures, the next pause is the first again. */
const RESET_AFTER_MS = 120_000;

/** Gives growing pauses between the failures of one watch. */
export class WatchBackoff {
  readonly #clock: Clock;
  readonly #random: () => number;
  #baseMs = 0;
  #lastAt: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, random: () => number) {
    this.#clock = clock;
    this.#random = random;
  }

  /** Counts a failure and waits, at least `minimumMs`; ends early when `signal` aborts. */
  async wait(signal: AbortSignal, minimumMs = 0): Promise<void> {
    const now = this.#clock.monoMs();
    this.#baseMs = nextBackoffMs(BACKOFF, now - this.#lastAt > RESET_AFTER_MS ? 0 : this.#baseMs);
    const pauseMs = this.#baseMs * (1 + this.#random());
    // The pause itself is no healthy time.
    this.#lastAt = now + pauseMs;
    await this.#clock.sleep(Math.max(pauseMs, minimumMs), signal);
  }
}
