// SPDX-License-Identifier: Apache-2.0
import type { Clock } from '../../base/domain/runtime/clock.ts';

/** Debounce time in ms, so that a burst of changes is handled in one round. */
const BURST_MS = 100;
/** Evidence fires until its action has helped. With a hundred leaks, a round for each report would take the whole thread. */
const URGENT_PAUSE_MS = 500;

/** Lets the loop sleep until there is something to do. What happens while it is awake wakes it again. */
export class LoopWaker {
  readonly #clock: Clock;
  #state: 'quiet' | 'changed' | 'urgent' = 'quiet';
  #urgentAtMs = Number.NEGATIVE_INFINITY;
  #wake: () => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Something changed: it can wait for a moment, as more may follow. */
  changed(): void {
    if (this.#state === 'urgent') return;
    this.#state = 'changed';
    this.#wake();
  }

  /** Something is wrong: wake without the debounce time, unless that was just done. */
  urgent(): void {
    const nowMs = this.#clock.monoMs();
    if (nowMs - this.#urgentAtMs < URGENT_PAUSE_MS) {
      this.changed();
      return;
    }
    this.#urgentAtMs = nowMs;
    this.#state = 'urgent';
    this.#wake();
  }

  /** Sleeps until there is something to do, `maxMs` at most. */
  async sleep(maxMs: number, signal: AbortSignal): Promise<void> {
    if (this.#state === 'quiet') await this.#rest(maxMs, signal);
    if (this.#state === 'changed') await this.#rest(BURST_MS, signal, 'urgent');
    this.#state = 'quiet';
  }

  /** Sleeps for a time, or until the state is this one; by default, until any change. */
  async #rest(ms: number, signal: AbortSignal, until?: 'urgent'): Promise<void> {
    const woken = new AbortController();
    this.#wake = () => {
      if (until === undefined || this.#state === until) woken.abort('woken');
    };
    await this.#clock.sleep(ms, AbortSignal.any([signal, woken.signal]));
    this.#wake = () => undefined;
  }
}
