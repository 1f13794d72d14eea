// SPDX-License-Identifier: Apache-2.0
/**
 * When a process exported metrics, and so when its delta counters are known.
 *
 * With delta temporality an SDK leaves out what did not change. By itself such a gap is undefined: the
 * program was idle, or points were lost. But an SDK exports all of its metrics together, so an export
 * without a counter says that nothing came for it since the export before. While nothing at all comes
 * from the process, nothing is known.
 * Source: OpenTelemetry metrics data model, "Resets and gaps".
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import { CoveredTime } from './covered-time.ts';
import { Freshness } from './freshness.ts';
import { CounterRing } from './number-ring.ts';

/** Points of one export have about the same time, also when they come in several requests. */
const SAME_EXPORT_MS = 500;
/** Bytes without the ring, about. */
const BASE_BYTES = 512;

/** See the head of the file. */
export class SenderExports {
  readonly #windowMs: number;
  /** Missing once it is forgotten. */
  #ring: CounterRing | undefined;
  #covered = new CoveredTime();
  readonly #exports = new Freshness();

  constructor(spec: WindowSpec) {
    this.#windowMs = spec.resolutionMs * spec.windowBuckets;
    this.#ring = new CounterRing(spec);
  }

  /** Returns the bytes that one takes at most. */
  static maxBytes(windowBuckets: number): number {
    return BASE_BYTES + CounterRing.maxBytes(windowBuckets);
  }

  /** Time of the newest export; minus infinity: none. */
  get newestMs(): UnixMs {
    return this.#exports.newestMs;
  }

  /** Notes that a counter says what came in (fromMs, timeMs]. */
  counted(fromMs: UnixMs, timeMs: UnixMs): void {
    if (timeMs - fromMs > this.#windowMs || !this.#ring?.admits(timeMs)) return;
    this.#ring.add(timeMs, 0, this.#covered.add(Math.min(fromMs, timeMs), timeMs));
  }

  /** Notes that metrics came, whatever they were. */
  exported(timeMs: UnixMs): void {
    const { newestMs } = this.#exports;
    if (timeMs - newestMs < SAME_EXPORT_MS) return;
    if (this.isKnown(timeMs)) this.counted(newestMs, timeMs);
    this.#exports.heard(timeMs);
  }

  /** True when the process was heard lately: what it left out did not come. */
  isKnown(atMs: UnixMs): boolean {
    return this.#exports.missing(atMs) === null;
  }

  /** Time of a window for which its counters are known, by whole buckets. */
  coveredMs(fromMs: UnixMs, toMs: UnixMs): number {
    return this.#ring?.between(fromMs, toMs).coveredMs ?? 0;
  }

  /** Knows nothing from now on, and gives its memory back although series still refer to it. */
  forget(): void {
    this.#ring = undefined;
    this.#covered = new CoveredTime();
    this.#exports.forget();
  }
}
