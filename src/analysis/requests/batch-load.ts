// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** The leak detector receives load in steps of one second. */
const STEP_MS = 1_000;

/** Sums the requests of one pod in one batch by the second. */
export class BatchLoad {
  readonly #take: (timeMs: UnixMs, requests: number) => void;
  readonly #now: number;
  /** Relative to `#now`, in ascending order. */
  readonly #steps: number[] = [];
  readonly #sums: number[] = [];

  constructor(take: (timeMs: UnixMs, requests: number) => void, nowMs: UnixMs) {
    this.#take = take;
    this.#now = Math.floor(nowMs / STEP_MS);
  }

  add(timeMs: UnixMs, requests: number): void {
    const step = (Math.floor(timeMs / STEP_MS) - this.#now) | 0;
    const steps = this.#steps;
    const sums = this.#sums;
    let at = steps.length;
    while (at > 0 && (steps[at - 1] ?? 0) >= step) at -= 1;
    if (at < steps.length && steps[at] === step) {
      sums[at] = (sums[at] ?? 0) + requests;
      return;
    }
    for (let to = steps.length; to > at; to -= 1) {
      steps[to] = steps[to - 1] ?? 0;
      sums[to] = sums[to - 1] ?? 0;
    }
    steps[at] = step;
    sums[at] = requests;
  }

  flush(): void {
    for (let at = 0; at < this.#steps.length; at += 1)
      this.#take((this.#now + (this.#steps[at] ?? 0) + 1) * STEP_MS - 1, this.#sums[at] ?? 0);
  }
}
