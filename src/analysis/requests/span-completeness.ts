// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** A metric that no pod has sent for this long is considered removed. */
const REMOVED_MS = 300_000;

/**
 * The source of a count. Counts with different bases can differ by the sampling rate, so they must not be compared.
 * - `reported`: spans that are complete as far as is known, and any metric that has taken over from them.
 * - `corrected`: the metric, after the first comparison showed that the spans were sampled.
 * - `sampled`: spans that are known to be sampled, after the metric was removed.
 */
export type Basis = 'reported' | 'corrected' | 'sampled';

/** What is known about the completeness of a workload's spans. A new pod starts from this. */
export class SpanCompleteness {
  /** Spans miss requests or errors, or there are none. */
  areSpansIncomplete = false;
  /** There are spans, and they miss requests. */
  areSpansSampled = false;
  /** When the last export of a metric arrived. */
  measuredMs: UnixMs = 0;
  /** Result of the first conclusive comparison. */
  #first: 'complete' | 'sampled' | null = null;

  /** Records the result of comparing a pod's spans with its metric. */
  noteComparison(result: 'complete' | 'sampled'): void {
    this.#first ??= result;
    this.areSpansSampled = result === 'sampled';
  }

  get isCompared(): boolean {
    return this.#first !== null;
  }

  basis(nowMs: UnixMs): Basis {
    if (this.areSpansSampled && nowMs - this.measuredMs > REMOVED_MS) return 'sampled';
    return this.#first === 'sampled' ? 'corrected' : 'reported';
  }
}
