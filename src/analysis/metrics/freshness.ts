// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** The interval is the median of this many gaps between points. */
const GAPS = 5;
/** Assumed for a series with only one point: the default of the SDKs. */
const UNKNOWN_INTERVAL_MS = 60_000;
/** A series is stale after this many intervals without a point. */
const SILENT_INTERVALS = 3;

/**
 * Tracks how often a series reports, to decide when it is stale. Several senders may write one series, such as
 * preforked workers that report at nearly the same time. So the interval is measured on one sender, and on another once
 * that one falls silent.
 */
export class Freshness {
  readonly #gaps = new Array<number>(GAPS);
  #count = 0;
  #newestMs = Number.NEGATIVE_INFINITY;
  #closedMs: UnixMs | null = null;
  /** The sender whose interval is measured, and the time of its newest point. */
  #measuredSender = '';
  #measuredMs = Number.NEGATIVE_INFINITY;

  /** Time of the newest point; minus infinity: none. */
  get newestMs(): UnixMs {
    return this.#newestMs;
  }

  /** The median of one sender's recent intervals. */
  get intervalMs(): number {
    const count = Math.min(this.#count, GAPS);
    if (count === 0) return UNKNOWN_INTERVAL_MS;
    const sorted = this.#gaps.slice(0, count).sort((left, right) => left - right);
    return sorted[(count - 1) >> 1]!;
  }

  /** The longest silence after which the series is still fresh. */
  get patienceMs(): number {
    return SILENT_INTERVALS * this.intervalMs;
  }

  /** Records a point. Omit `sender` if there is only one. */
  heard(timeMs: UnixMs, sender = ''): void {
    if (sender === this.#measuredSender) this.#measure(timeMs);
    else if (timeMs - this.#measuredMs > this.patienceMs) this.#follow(timeMs, sender);
    if (timeMs <= this.#newestMs) return;
    this.#newestMs = timeMs;
    this.#closedMs = null;
  }

  #measure(timeMs: UnixMs): void {
    if (timeMs <= this.#measuredMs) return;
    if (Number.isFinite(this.#measuredMs) && this.#closedMs === null) {
      this.#gaps[this.#count % GAPS] = timeMs - this.#measuredMs;
      this.#count += 1;
    }
    this.#measuredMs = timeMs;
  }

  #follow(timeMs: UnixMs, sender: string): void {
    this.#count = 0;
    this.#measuredSender = sender;
    this.#measuredMs = timeMs;
  }

  /** Records that the sender has marked the series as having no value. */
  close(timeMs: UnixMs): void {
    if (timeMs >= this.#newestMs) this.#closedMs = timeMs;
  }

  /** Returns why the series is unknown at a time; `null`: it is known. */
  missing(nowMs: UnixMs): 'absent' | 'closed' | 'stale' | null {
    if (!Number.isFinite(this.#newestMs)) return 'absent';
    if (this.#closedMs !== null && nowMs >= this.#closedMs) return 'closed';
    return nowMs - this.#newestMs > this.patienceMs ? 'stale' : null;
  }

  /** Resets for a new container run. */
  forget(): void {
    this.#count = 0;
    this.#newestMs = Number.NEGATIVE_INFINITY;
    this.#closedMs = null;
    this.#measuredMs = Number.NEGATIVE_INFINITY;
  }
}
