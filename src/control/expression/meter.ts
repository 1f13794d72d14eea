// SPDX-License-Identifier: Apache-2.0
/**
 * What one evaluation has used. Steps count the parts of the expression. They alone bound neither time nor memory, since
 * one step can double a list or compare two trees; so data is counted too, before it is built or visited.
 */
import type { Limits } from './limits.ts';
import { FailureError, fault } from './outcome.ts';

/** What an element of a list, or an entry of a map, counts besides its text. */
export const ELEMENT_BYTES = 32;

/** Bytes that take about as long as one step. */
const BYTES_PER_STEP = 40;

/** Only ends the evaluation: {@link Meter.excess} has the message. */
const STOP = new FailureError(fault('the evaluation is over its limit'));

/** Counts one evaluation, and ends it at its limits. */
export class Meter {
  steps = 0;
  #bytes = 0;
  readonly #limits: Pick<Limits, 'maxSteps' | 'maxBytes'>;

  constructor(limits: Pick<Limits, 'maxSteps' | 'maxBytes'>) {
    this.#limits = limits;
  }

  /** Steps and data together, in steps. What was refused before it was done does not count. */
  get cost(): number {
    const { maxSteps, maxBytes } = this.#limits;
    return Math.min(this.steps, maxSteps) + Math.min(this.#bytes, maxBytes) / BYTES_PER_STEP;
  }

  /** Names the limit that is exceeded, and the remedy; `null`: none is. Then no result of the evaluation counts. */
  get excess(): string | null {
    const { maxSteps, maxBytes } = this.#limits;
    if (this.steps > maxSteps) {
      return `the expression takes more than the limit of ${maxSteps} steps: nest fewer macros, or split the rule`;
    }
    return this.#bytes > maxBytes
      ? `the expression processes more than the limit of ${maxBytes} bytes: build and compare smaller lists and strings`
      : null;
  }

  /**
   * Counts data that is about to be processed.
   * @throws FailureError when a limit is exceeded
   */
  charge(bytes: number): void {
    this.#bytes += bytes;
    this.check();
  }

  /** @throws FailureError when a limit is exceeded */
  check(): void {
    if (this.steps > this.#limits.maxSteps || this.#bytes > this.#limits.maxBytes) throw STOP;
  }
}

/** Told what an evaluation has cost, in steps, for a limit on several together. */
export type Spend = (steps: number) => void;
