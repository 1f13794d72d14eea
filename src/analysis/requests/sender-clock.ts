// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** A lag this long is explained by export intervals and queues. */
const TOLERANCE_MS = 10_000;
/** A backlog shrinks from batch to batch; a lag that stays constant this long is clock skew. */
const STEADY_MS = 15_000;
/** SDKs export spans every five seconds. */
const MIN_DELAY_MS = 6_000;
/** How long an observed delay is expected to recur. */
const DELAY_MEMORY_MS = 65_000;

/** Estimates the clock skew and the reporting delay of one sender. */
export class SenderClock {
  /** Added to the sender's timestamps. */
  offsetMs = 0;
  /** Since this time, the corrected timestamps have no gap. */
  sinceMs: UnixMs = 0;
  /** The sender fell silent and then resumed where it had stopped, so the lag may be a queue rather than skew. */
  hasStalled = false;
  #newestMs: UnixMs | null = null;
  #lag: { readonly ms: number; readonly sinceMs: UnixMs } | null = null;
  #delayMs = 0;
  #delayedMs: UnixMs = 0;

  /** @param newestMs the newest timestamp of a batch */
  noteBatch(newestMs: UnixMs, nowMs: UnixMs): void {
    const lagMs = nowMs - newestMs;
    // Nothing arrives before it happens, so the offset cannot exceed the lag.
    if (lagMs < this.offsetMs) this.offsetMs = offsetOfLag(lagMs);
    if (lagMs - this.offsetMs <= TOLERANCE_MS) this.#lag = null;
    else if (this.#lag === null || Math.abs(lagMs - this.#lag.ms) > TOLERANCE_MS) {
      this.#lag = { ms: lagMs, sinceMs: nowMs };
      this.hasStalled = this.#newestMs !== null && newestMs >= this.#newestMs;
    } else if (nowMs - this.#lag.sinceMs >= STEADY_MS) {
      this.offsetMs = offsetOfLag(Math.min(lagMs, this.#lag.ms));
      this.sinceMs = nowMs - MIN_DELAY_MS;
      this.#delayMs = 0;
      this.#lag = null;
    }
    this.#newestMs = newestMs;
  }

  /** Converts a timestamp to our clock. */
  correct(timeMs: UnixMs, nowMs: UnixMs): UnixMs {
    return Math.min(nowMs, timeMs + this.offsetMs);
  }

  /** @param delayMs how long a request took to be reported */
  noteDelay(delayMs: number, nowMs: UnixMs): void {
    const expectedMs = this.delayMs(nowMs, 0);
    if (delayMs < 0.8 * expectedMs) return;
    this.#delayMs = Math.max(expectedMs, delayMs);
    this.#delayedMs = nowMs;
  }

  /** How long it takes until all requests of a moment have been reported. */
  delayMs(nowMs: UnixMs, minMs = MIN_DELAY_MS): number {
    const isRecent = Math.abs(nowMs - this.#delayedMs) <= DELAY_MEMORY_MS;
    return Math.max(minMs, isRecent ? this.#delayMs : 0);
  }
}

const offsetOfLag = (lagMs: number): number =>
  lagMs > -1_000 && lagMs <= TOLERANCE_MS ? 0 : lagMs;
