// SPDX-License-Identifier: Apache-2.0
/**
 * How the clocks of pods differ from those of their callers. A server span cannot begin before its client span, so the
 * smallest gap between their starts is the offset plus the shortest time in transit. Ends prove nothing: a server span
 * often ends after its caller has the response.
 */
import type { UnixMs } from '../../../base/domain/clock.ts';

/** Node.js sends starts in whole milliseconds. */
const RESOLUTION_MS = 1;
/** What synchronized clocks differ by, and the shortest times in transit to two pods. */
const TOLERANCE_MS = 2;
/** Clocks are corrected, so only the current period and the previous one count. */
const PERIOD_MS = 150_000;
/** Fewer calls may all have waited for something. */
const MIN_CALLS = 20;

interface Period {
  readonly sinceMs: UnixMs;
  leastMs: number;
  calls: number;
}

export class ClockOffsets {
  readonly #periods = new Map<string, Period[]>();

  /** Notes how long after the caller's span that of a pod began. */
  note(podUid: string, gapMs: number, nowMs: UnixMs): void {
    const newest = this.#periods.get(podUid)?.[0];
    if (newest !== undefined && Math.abs(nowMs - newest.sinceMs) < PERIOD_MS) {
      newest.leastMs = Math.min(newest.leastMs, gapMs);
      newest.calls += 1;
    } else {
      const period = { sinceMs: nowMs, leastMs: gapMs, calls: 1 };
      this.#periods.set(podUid, newest === undefined ? [period] : [period, newest]);
    }
  }

  /** Returns by how much a pod's clock is ahead of its callers' at most; negative: behind. `null`: unknown. */
  offsetMs(podUid: string, nowMs: UnixMs): number | null {
    const recent = (this.#periods.get(podUid) ?? []).filter(
      ({ sinceMs }) => nowMs - sinceMs < 2 * PERIOD_MS,
    );
    const leastMs = Math.min(...recent.map((period) => period.leastMs));
    const calls = recent.reduce((sum, period) => sum + period.calls, 0);
    return calls >= MIN_CALLS || leastMs < -TOLERANCE_MS ? leastMs : null;
  }

  /** Returns by how much the clocks of two pods can differ. One that was not measured is taken to be synchronized. */
  skewMs(podUid: string, other: string, nowMs: UnixMs): number {
    if (podUid === other) return RESOLUTION_MS;
    const [own, others] = [this.offsetMs(podUid, nowMs), this.offsetMs(other, nowMs)];
    return TOLERANCE_MS + Math.abs((own ?? 0) - (others ?? 0));
  }

  forget(podUid: string): void {
    this.#periods.delete(podUid);
  }
}
