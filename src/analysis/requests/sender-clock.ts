// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** Export intervals and queues explain a lag of this much. */
const TOLERANCE_MS = 10_000;
/** A backlog shrinks from batch to batch; a lag that stays the same for this long is the sender's clock. */
const STEADY_MS = 15_000;
/** SDKs export spans every five seconds. */
const LEAST_DELAY_MS = 6_000;
/** A delay is expected again for this long. */
const DELAY_MEMORY_MS = 65_000;

/** Relates the timestamps of one sender to our clock. */
export class SenderClock {
  /** What to add to its timestamps. */
  offsetMs = 0;
  /** Start of the time that its corrected timestamps cover without a gap. */
  sinceMs: UnixMs = 0;
  /** It fell silent and then went on where it had stopped: that may as well be a queue on the way. */
  hasStalled = false;
  #newestMs: UnixMs | null = null;
  #lag: { readonly ms: number; readonly sinceMs: UnixMs } | null = null;
  #delayMs = 0;
  #delayedMs: UnixMs = 0;

  /** Notes the newest timestamp of a batch. */
  hear(newestMs: UnixMs, nowMs: UnixMs): void {
    const lagMs = nowMs - newestMs;
    // Nothing arrives before it happens.
    if (lagMs < this.offsetMs) this.offsetMs = settled(lagMs);
    if (lagMs - this.offsetMs <= TOLERANCE_MS) this.#lag = null;
    else if (this.#lag === null || Math.abs(lagMs - this.#lag.ms) > TOLERANCE_MS) {
      this.#lag = { ms: lagMs, sinceMs: nowMs };
      this.hasStalled = this.#newestMs !== null && newestMs >= this.#newestMs;
    } else if (nowMs - this.#lag.sinceMs >= STEADY_MS) {
      this.offsetMs = settled(Math.min(lagMs, this.#lag.ms));
      this.sinceMs = nowMs - LEAST_DELAY_MS;
      this.#delayMs = 0;
      this.#lag = null;
    }
    this.#newestMs = newestMs;
  }

  /** Returns a timestamp by our clock. */
  correct(timeMs: UnixMs, nowMs: UnixMs): UnixMs {
    return Math.min(nowMs, timeMs + this.offsetMs);
  }

  /** Notes how long a request took to be reported. */
  noteDelay(delayMs: number, nowMs: UnixMs): void {
    const expectedMs = this.delayMs(nowMs, 0);
    if (delayMs < 0.8 * expectedMs) return;
    this.#delayMs = Math.max(expectedMs, delayMs);
    this.#delayedMs = nowMs;
  }

  /** How long it takes until all requests of a moment have been reported. */
  delayMs(nowMs: UnixMs, leastMs = LEAST_DELAY_MS): number {
    const isRecent = Math.abs(nowMs - this.#delayedMs) <= DELAY_MEMORY_MS;
    return Math.max(leastMs, isRecent ? this.#delayMs : 0);
  }
}

const settled = (lagMs: number): number => (lagMs > -1_000 && lagMs <= TOLERANCE_MS ? 0 : lagMs);
