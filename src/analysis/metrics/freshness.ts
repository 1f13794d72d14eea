// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** Distances between points that the observed interval is the median of. */
const GAPS = 5;
/** Interval that a series of one point is taken to have: the default of the SDKs. */
const UNKNOWN_INTERVAL_MS = 60_000;
/** So many intervals without a point are a gap. */
const SILENT_INTERVALS = 3;

/**
 * Knows how often a series reports, and so when its silence means that nothing is known. Several senders
 * may write one series: preforked workers report at nearly the same time, and the moments between them
 * are no interval. So the interval is that of one sender, and of another one once that is silent.
 */
export class Freshness {
  readonly #gaps = new Array<number>(GAPS);
  #count = 0;
  #newestMs = Number.NEGATIVE_INFINITY;
  #closedMs: UnixMs | null = null;
  /** The sender whose interval is taken, and its newest point. */
  #paceSender = '';
  #paceMs = Number.NEGATIVE_INFINITY;

  /** Time of the newest point; minus infinity: none. */
  get newestMs(): UnixMs {
    return this.#newestMs;
  }

  /** Median distance of the last points of one sender; of one point the default of the SDKs. */
  get intervalMs(): number {
    const count = Math.min(this.#count, GAPS);
    if (count === 0) return UNKNOWN_INTERVAL_MS;
    const sorted = this.#gaps.slice(0, count).sort((left, right) => left - right);
    return sorted[(count - 1) >> 1]!;
  }

  /** Longest distance of two points between which the series is known. */
  get patienceMs(): number {
    return SILENT_INTERVALS * this.intervalMs;
  }

  /** Notes a point; without a sender there is only one. */
  heard(timeMs: UnixMs, sender = ''): void {
    if (sender === this.#paceSender) this.#measure(timeMs);
    else if (timeMs - this.#paceMs > this.patienceMs) this.#follow(timeMs, sender);
    if (timeMs <= this.#newestMs) return;
    this.#newestMs = timeMs;
    this.#closedMs = null;
  }

  #measure(timeMs: UnixMs): void {
    if (timeMs <= this.#paceMs) return;
    if (Number.isFinite(this.#paceMs) && this.#closedMs === null) {
      this.#gaps[this.#count % GAPS] = timeMs - this.#paceMs;
      this.#count += 1;
    }
    this.#paceMs = timeMs;
  }

  #follow(timeMs: UnixMs, sender: string): void {
    this.#count = 0;
    this.#paceSender = sender;
    this.#paceMs = timeMs;
  }

  /** Notes that the sender has no value any more. */
  close(timeMs: UnixMs): void {
    if (timeMs >= this.#newestMs) this.#closedMs = timeMs;
  }

  /** Says why the series is not known at a time, or `null` when it is. */
  missing(nowMs: UnixMs): 'absent' | 'closed' | 'stale' | null {
    if (!Number.isFinite(this.#newestMs)) return 'absent';
    if (this.#closedMs !== null && nowMs >= this.#closedMs) return 'closed';
    return nowMs - this.#newestMs > this.patienceMs ? 'stale' : null;
  }

  /** Forgets everything: another life begins. */
  forget(): void {
    this.#count = 0;
    this.#newestMs = Number.NEGATIVE_INFINITY;
    this.#closedMs = null;
    this.#paceMs = Number.NEGATIVE_INFINITY;
  }
}
