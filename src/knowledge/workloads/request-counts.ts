// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import { SLICE_MS } from './slices.ts';

/** Steps that are kept: five minutes. */
const KEPT = 60;

/** The requests that ended in one step of {@link SLICE_MS}. */
export interface CountedStep {
  readonly fromMs: UnixMs;
  readonly requests: number;
  /** Those of them that were seen. */
  readonly samples: number;
}

interface Step {
  readonly fromMs: UnixMs;
  requests: number;
  samples: number;
  /** The longest that one of its requests took to be told. */
  delayMs: number;
}

/** Counts requests by when they ended: by when they are told, a sender that catches up would be a surge. */
export class RequestCounts {
  readonly #steps: (Step | undefined)[] = Array.from({ length: KEPT });

  /** Spreads requests evenly over the time in which they ended. */
  add(fromMs: UnixMs, toMs: UnixMs, told: Omit<CountedStep, 'fromMs'>, nowMs: UnixMs): void {
    for (let number = Math.floor(fromMs / SLICE_MS); number * SLICE_MS <= toMs; number += 1) {
      const step = this.#step(number);
      const beginMs = Math.max(fromMs, step.fromMs);
      const overlapMs = Math.min(toMs, step.fromMs + SLICE_MS) - beginMs;
      const share = toMs > fromMs ? overlapMs / (toMs - fromMs) : 1;
      step.requests += share * told.requests;
      step.samples += share * told.samples;
      step.delayMs = Math.max(step.delayMs, nowMs - beginMs);
    }
  }

  /** The steps of which all has come, by the delays of late; oldest first, without those that nobody told of. */
  complete(nowMs: UnixMs): readonly CountedStep[] {
    const steps = this.#steps.filter(
      (step): step is Step => step !== undefined && nowMs - step.fromMs < KEPT * SLICE_MS,
    );
    const untilMs = nowMs - Math.max(...steps.map(({ delayMs }) => delayMs)) - SLICE_MS;
    return steps.filter(({ fromMs }) => fromMs <= untilMs).sort((a, b) => a.fromMs - b.fromMs);
  }

  #step(number: number): Step {
    const fromMs = number * SLICE_MS;
    const known = this.#steps[number % KEPT];
    if (known?.fromMs === fromMs) return known;
    const made = { fromMs, requests: 0, samples: 0, delayMs: 0 };
    this.#steps[number % KEPT] = made;
    return made;
  }
}
