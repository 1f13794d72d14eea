// SPDX-License-Identifier: Apache-2.0
import {
  MAX_TIMELINE,
  TIMELINE_ENTRY_BYTES,
  type TimelineEntry,
  timelineEntry,
} from '../../../api/incident-timeline.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { InvariantResult } from '../invariant.ts';

/** The most memory of a tracker besides its history: the recent entries, those of a violation, and its results. */
export const TRACKER_BYTES = 2 * MAX_TIMELINE * TIMELINE_ENTRY_BYTES + 2_048;

const MAX_VALUES = 256;

/** Shortens the values of a result, which is kept until the next sample. */
export const shortened = (values: string): string => structuredClone(values.slice(0, MAX_VALUES));

/** The recent changes that a tracker has seen, and those that led to its current violation. */
export class Timeline {
  #recent: readonly TimelineEntry[] = [];
  #ofViolation: readonly TimelineEntry[] | null = null;

  add(atMs: UnixMs, values: string): void {
    this.#recent = [...this.#recent, timelineEntry(atMs, values)].slice(-MAX_TIMELINE);
  }

  /** The result for a violation. Its timeline ends where the violation was first found. */
  violated(atMs: UnixMs, values: string): InvariantResult {
    this.#ofViolation ??= [...this.#recent, timelineEntry(atMs, `violated: ${values}`)].slice(
      -MAX_TIMELINE,
    );
    return { verdict: 'False', margin: 0, values: shortened(values), timeline: this.#ofViolation };
  }

  /** The result while the rule holds. */
  holds(values: string): InvariantResult {
    this.#ofViolation = null;
    return { verdict: 'True', margin: 0, values: shortened(values) };
  }

  /** The result while the rule is unknown. A later violation gets a timeline of its own. */
  unknown(
    result: Omit<Extract<InvariantResult, { verdict: 'Unknown' }>, 'verdict'>,
  ): InvariantResult {
    this.#ofViolation = null;
    return { ...result, verdict: 'Unknown', values: shortened(result.values) };
  }
}
