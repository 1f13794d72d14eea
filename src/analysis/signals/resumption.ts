// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** Two exports of metrics at the default interval; and the longest wait for the first trace. */
const SETTLE_MS = { heard: 120_000, most: 600_000 } as const;

/**
 * The time after signals were restored. Each must show its change again, and some are slower than others, so a caller
 * may look like the cause of its callee's fault.
 */
export class Resumption {
  /** 0: nothing was restored. */
  restoredMs: UnixMs = 0;
  #settledMs: UnixMs = 0;

  begin(nowMs: UnixMs): void {
    [this.restoredMs, this.#settledMs] = [nowMs, nowMs + SETTLE_MS.most];
  }

  /** Notes that traces arrive. */
  hear(nowMs: UnixMs): void {
    if (this.isSettling(nowMs))
      this.#settledMs = Math.min(this.#settledMs, nowMs + SETTLE_MS.heard);
  }

  isSettling(nowMs: UnixMs): boolean {
    return nowMs >= this.restoredMs && nowMs < this.#settledMs;
  }
}
