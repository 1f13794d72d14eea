// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** Time to settle: two metric exports at the default interval after the first trace, and at most ten minutes. */
const SETTLE_MS = { afterTrace: 120_000, max: 600_000 } as const;

/**
 * The period after signals were restored. Each signal must detect its shift again, and some are slower than others, so
 * a caller may look like the cause of its callee's fault.
 */
export class Resumption {
  /** 0: nothing was restored. */
  restoredMs: UnixMs = 0;
  #settledMs: UnixMs = 0;

  begin(nowMs: UnixMs): void {
    [this.restoredMs, this.#settledMs] = [nowMs, nowMs + SETTLE_MS.max];
  }

  noteTraces(nowMs: UnixMs): void {
    if (this.isSettling(nowMs))
      this.#settledMs = Math.min(this.#settledMs, nowMs + SETTLE_MS.afterTrace);
  }

  isSettling(nowMs: UnixMs): boolean {
    return nowMs >= this.restoredMs && nowMs < this.#settledMs;
  }
}
