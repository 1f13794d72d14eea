// SPDX-License-Identifier: Apache-2.0
/** Whether trouble follows the new pods of a rollout: it does not if they began well, or if the old ones have it too. */
import { evidenceOfChange, isRaised, SLOT_MS, type Tally } from './shift.ts';

/** A shorter good start may be the time until the first request of the kind that fails. */
const LEAST_MS = 2 * SLOT_MS;
/** Bounds the memory. A start that was good for longer shows in these too. */
const MAX_MARKS = 24;

/** Counts one stream of observations from the beginning of a rollout on. */
export class GoodStart {
  readonly #new: Tally = { count: 0, odd: 0 };
  /** Since the first odd observation of any pod. */
  readonly #old: Tally = { count: 0, odd: 0 };
  /** What had been counted of the new pods at the end of each of their first slots. */
  readonly #marks: Tally[] = [];
  #dueMs: number | null = null;

  /** Takes in an observation of a new pod, or several equal ones. */
  observe(timeMs: number, isOdd: boolean, times = 1): void {
    this.#dueMs ??= timeMs + LEAST_MS;
    if (timeMs >= this.#dueMs && this.#marks.length < MAX_MARKS) {
      this.#marks.push({ ...this.#new });
      this.#dueMs = timeMs + SLOT_MS;
    }
    this.#new.count += times;
    if (isOdd) this.#new.odd += times;
  }

  /** The same for an old pod. */
  observeOld(isOdd: boolean, times = 1): void {
    if (isOdd) this.#old.odd += times;
    if (this.#old.odd + this.#new.odd > 0) this.#old.count += times;
  }

  /** Evidence that odd observations are not the new pods' doing, in nats. It outlives the old pods. */
  get evidence(): number {
    const { count, odd } = this.#new;
    const ratios = this.#marks.map((first) => {
      const later = { count: count - first.count, odd: odd - first.odd };
      return isRaised(later, first) ? evidenceOfChange(first, later) : 0;
    });
    const isAlike = 2 * this.#old.odd * count >= odd * this.#old.count;
    return Math.max(0, ...ratios, isAlike && count > 0 ? this.#old.odd : 0);
  }
}
