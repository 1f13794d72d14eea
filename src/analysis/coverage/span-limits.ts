// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { SpanLimit } from '../../base/domain/coverage.ts';

/** Load comes in bursts, and each change of a condition is a write to every policy. */
const REPORTED_MS = 300_000;

/** Remembers when spans last arrived faster than they could be paired or followed. */
export class SpanLimits {
  #early = 0;
  #pairingMs: UnixMs = Number.NEGATIVE_INFINITY;
  #followingMs: UnixMs = Number.NEGATIVE_INFINITY;

  /**
   * @param early the running total of spans that could not wait for their counterpart
   * @param followedShare the share of traces that the diagnosis follows now
   */
  note(early: number, followedShare: number, nowMs: UnixMs): void {
    if (early > this.#early) this.#pairingMs = nowMs;
    if (followedShare < 1) this.#followingMs = nowMs;
    this.#early = early;
  }

  /** Returns the more serious limit that was exceeded in the last five minutes; `null`: neither. */
  exceeded(nowMs: UnixMs): SpanLimit | null {
    if (Math.abs(nowMs - this.#pairingMs) < REPORTED_MS) return 'pairing';
    return Math.abs(nowMs - this.#followingMs) < REPORTED_MS ? 'following' : null;
  }
}
