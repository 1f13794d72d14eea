// SPDX-License-Identifier: Apache-2.0
/**
 * Estimates each pod's clock offset from its callers. A server span cannot start before its client span, so the
 * smallest gap between their starts is the offset plus the shortest transit time. End times are no use: a server span
 * often ends after its caller has the response.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** Node.js reports start times in whole milliseconds. */
const RESOLUTION_MS = 1;
/** Covers the skew of synchronized clocks, and the shortest transit times to two pods. */
const TOLERANCE_MS = 2;
/** Clocks get adjusted, so only the current period and the previous one count. */
const PERIOD_MS = 150_000;
/** With fewer calls, all of them may have been delayed. */
const MIN_CALLS = 20;

export interface Period {
  readonly sinceMs: UnixMs;
  leastMs: number;
  calls: number;
}

export const addCall = (period: Period, gapMs: number): void => {
  period.leastMs = Math.min(period.leastMs, gapMs);
  period.calls += 1;
};

export class ClockOffsets {
  readonly #periods = new Map<string, Period[]>();

  /**
   * @param gapMs how long after the caller's span the pod's span started
   * @returns the period, for {@link addCall} with further calls of the same time
   */
  note(podUid: string, gapMs: number, nowMs: UnixMs): Period {
    const newest = this.#periods.get(podUid)?.[0];
    if (newest !== undefined && Math.abs(nowMs - newest.sinceMs) < PERIOD_MS) {
      addCall(newest, gapMs);
      return newest;
    }
    const period = { sinceMs: nowMs, leastMs: gapMs, calls: 1 };
    this.#periods.set(podUid, newest === undefined ? [period] : [period, newest]);
    return period;
  }

  /** Upper bound on how far a pod's clock is ahead of its callers'; negative if behind, `null` if unknown. */
  offsetMs(podUid: string, nowMs: UnixMs): number | null {
    const recent = (this.#periods.get(podUid) ?? []).filter(
      ({ sinceMs }) => nowMs - sinceMs < 2 * PERIOD_MS,
    );
    const leastMs = Math.min(...recent.map((period) => period.leastMs));
    const calls = recent.reduce((sum, period) => sum + period.calls, 0);
    return calls >= MIN_CALLS || leastMs < -TOLERANCE_MS ? leastMs : null;
  }

  /** Upper bound on the skew between two pods. A clock that was not measured is assumed to be synchronized. */
  skewMs(podUid: string, other: string, nowMs: UnixMs): number {
    if (podUid === other) return RESOLUTION_MS;
    const [own, others] = [this.offsetMs(podUid, nowMs), this.offsetMs(other, nowMs)];
    return TOLERANCE_MS + Math.abs((own ?? 0) - (others ?? 0));
  }

  forget(podUid: string): void {
    this.#periods.delete(podUid);
  }
}
