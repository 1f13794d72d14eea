// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';

/** A metric that no pod has sent for this long was removed. */
const REMOVED_MS = 300_000;

/**
 * What a count rests on. Counts of different bases can differ by the sampling rate, so they must not be compared.
 * - `reported`: spans that are complete, as far as is known, and any metric that has taken over from them.
 * - `corrected`: the metric, after its first comparison showed that the spans had been sampled.
 * - `sampled`: spans that are known to be sampled, since the metric was removed.
 */
export type Basis = 'reported' | 'corrected' | 'sampled';

/** What the pods of a workload have shown of their spans; a new pod starts from it. */
export class Precedent {
  /** They miss requests or errors, or there are none. */
  areSpansIncomplete = false;
  /** There are spans, and they miss requests. */
  areSpansSampled = false;
  /** When the last export of a metric arrived. */
  measuredMs: UnixMs = 0;
  /** The first comparison that could tell. */
  #first: 'complete' | 'sampled' | null = null;

  /** Notes what a pod's spans count, compared with its metric. */
  noteComparison(result: 'complete' | 'sampled'): void {
    this.#first ??= result;
    this.areSpansSampled = result === 'sampled';
  }

  basis(nowMs: UnixMs): Basis {
    if (this.areSpansSampled && nowMs - this.measuredMs > REMOVED_MS) return 'sampled';
    return this.#first === 'sampled' ? 'corrected' : 'reported';
  }
}
