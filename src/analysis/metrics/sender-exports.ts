// SPDX-License-Identifier: Apache-2.0
/**
 * Tracks when a process exported metrics, and so when its delta counters are known.
 *
 * With delta temporality an SDK omits what did not change, so a gap may mean either idleness or lost points. But an SDK
 * exports all its metrics together: an export without a counter shows that the counter did not grow since the previous
 * export. While the process exports nothing at all, its counters are unknown.
 * Source: OpenTelemetry metrics data model, "Resets and gaps".
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import { CoveredTime } from './covered-time.ts';
import { Freshness } from './freshness.ts';
import { CounterRing } from './number-ring.ts';

/** The points of one export have about the same time, even if they arrive in several requests. */
const SAME_EXPORT_MS = 500;
/** Approximate size without the ring. */
const BASE_BYTES = 512;

export class SenderExports {
  readonly #windowMs: number;
  /** Missing after {@link forget}. */
  #ring: CounterRing | undefined;
  #covered = new CoveredTime();
  readonly #exports = new Freshness();

  constructor(spec: WindowSpec) {
    this.#windowMs = spec.resolutionMs * spec.windowBuckets;
    this.#ring = new CounterRing(spec);
  }

  static maxBytes(windowBuckets: number): number {
    return BASE_BYTES + CounterRing.maxBytes(windowBuckets);
  }

  /** Time of the newest export; minus infinity: none. */
  get newestMs(): UnixMs {
    return this.#exports.newestMs;
  }

  /** Records that a counter covers (fromMs, timeMs]. */
  counted(fromMs: UnixMs, timeMs: UnixMs): void {
    if (timeMs - fromMs > this.#windowMs || !this.#ring?.admits(timeMs)) return;
    this.#ring.add(timeMs, 0, this.#covered.add(Math.min(fromMs, timeMs), timeMs));
  }

  /** Records an export of any metric. */
  exported(timeMs: UnixMs): void {
    const { newestMs } = this.#exports;
    if (timeMs - newestMs < SAME_EXPORT_MS) return;
    if (this.isKnown(timeMs)) this.counted(newestMs, timeMs);
    this.#exports.heard(timeMs);
  }

  /** Whether the process exported recently, so that the counters it omitted did not grow. */
  isKnown(atMs: UnixMs): boolean {
    return this.#exports.missing(atMs) === null;
  }

  /** How much of a window its counters are known for, by whole buckets. */
  coveredMs(fromMs: UnixMs, toMs: UnixMs): number {
    return this.#ring?.between(fromMs, toMs).coveredMs ?? 0;
  }

  /** Makes everything unknown, and frees the memory even though series still refer to this object. */
  forget(): void {
    this.#ring = undefined;
    this.#covered = new CoveredTime();
    this.#exports.forget();
  }
}
