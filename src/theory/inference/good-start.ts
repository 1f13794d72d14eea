// SPDX-License-Identifier: Apache-2.0
/** Did a stream of observations begin well and turn bad later, or was it bad from its start? */
import { evidenceOfChange, isRaised, SLOT_MS, type Tally } from './shift.ts';

/** A shorter good start may be the time until the first request of the kind that fails. */
const LEAST_MS = 2 * SLOT_MS;
/** Bounds the memory. A start that was good for longer shows in these too. */
const MAX_MARKS = 24;

/** Counts a stream from its first observation on. */
export class GoodStart {
  readonly #all: Tally = { count: 0, odd: 0 };
  /** What had been counted at the end of each of the first slots. */
  readonly #marks: Tally[] = [];
  #dueMs: number;

  constructor(startMs: number) {
    this.#dueMs = startMs + LEAST_MS;
  }

  /** Takes in an observation, or several equal ones. */
  observe(timeMs: number, isOdd: boolean, times = 1): void {
    if (timeMs >= this.#dueMs && this.#marks.length < MAX_MARKS) {
      if (this.#all.count > 0) this.#marks.push({ ...this.#all });
      this.#dueMs = timeMs + SLOT_MS;
    }
    this.#all.count += times;
    if (isOdd) this.#all.odd += times;
  }

  /** Log-likelihood ratio of "odd observations were rarer at first" against "they never were", in nats. */
  get evidence(): number {
    const { count, odd } = this.#all;
    const ratios = this.#marks.map((first) => {
      const later = { count: count - first.count, odd: odd - first.odd };
      return isRaised(later, first) ? evidenceOfChange(first, later) : 0;
    });
    return Math.max(0, ...ratios);
  }
}
