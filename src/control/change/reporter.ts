// SPDX-License-Identifier: Apache-2.0
/** The metrics of changes: `homeostat_decisions_total` and `homeostat_actions_total`. */
import type { HealingActionStatus } from '../../api/healing-action.ts';

/** How a change ended, in the words of a HealingAction's phases. */
export type ChangeResult = NonNullable<HealingActionStatus['phase']>;

/** Counts changes; must not block and must not throw. */
export interface ChangeObserver {
  decided?(result: 'recorded' | 'refused' | 'observed' | 'inDoubt', reason: string): void;
  ended?(action: string, result: ChangeResult): void;
}

/** Reports the changes of one action on one target, for a controller that proposes the same change again and again. */
export class ChangeReporter {
  readonly #observer: ChangeObserver | undefined;
  #lastRefusal: string | null = null;

  constructor(observer: ChangeObserver | undefined) {
    this.#observer = observer;
  }

  /** Counts a refusal once for as long as its reason stays. */
  refused(reason: string): void {
    if (reason !== this.#lastRefusal) this.#observer?.decided?.('refused', reason);
    this.#lastRefusal = reason;
  }

  /** Counts a change that was admitted and recorded. */
  recorded(): void {
    this.#lastRefusal = null;
    this.#observer?.decided?.('recorded', '');
  }

  /** No change is proposed, so the next refusal is a new one. */
  idle(): void {
    this.#lastRefusal = null;
  }
}
