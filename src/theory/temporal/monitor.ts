// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that a formula holds at every second of a stream of samples.
 *
 * It stores only the changes of the conditions within the formula's window, and evaluates the formula over them again
 * for each sample. The time before the first sample, gaps, what was dropped and the future are all simply unknown. So
 * a violation is found as early as the samples prove it, and losing history can never produce a wrong result.
 */
import { type Formula, reachOf } from './formula.ts';
import { type Signal, signalOf } from './signal.ts';
import { complement, END, intersection, type Times, TimesBuilder } from './times.ts';

/** The value of a condition; `null` is unknown. */
export type Truth = boolean | null;

/** The values of all conditions are packed into one small integer, two bits each. */
export const MAX_CONDITIONS = 12;

const [UNKNOWN, FALSE, TRUE] = [0, 1, 2];

/** How a monitor treats its samples. Times are whole seconds. */
export interface MonitorOptions {
  /** A sample lasts until the next one if that comes within this time. Otherwise the time between them is unknown. */
  readonly maxGap: number;
  /** The most changes that are stored; the oldest are dropped. */
  readonly maxChanges: number;
  /** The index of a condition that must become true before a violation is over. */
  readonly clearedBy?: number | undefined;
  /** A violation was found before this monitor started, and `clearedBy` has not been seen since. */
  readonly wasViolated?: boolean;
}

/** The result of one sample. */
export interface Observation {
  /** False needs a proof. True needs the whole window without a gap or an unknown condition. */
  readonly verdict: Truth;
  /** The seconds of the window that are still to be observed. */
  readonly unseen: number;
  /** Part of the window was dropped because of `maxChanges`. */
  readonly isTruncated: boolean;
  /** Where the formula is proven true and false, from the first second that earlier samples left open until now. */
  readonly holds: Times;
  readonly fails: Times;
  /** The work done, in ranges. */
  readonly cost: number;
}

const packed = (values: readonly Truth[]): number =>
  values.reduce<number>(
    (all, value, index) => all | ((value === null ? UNKNOWN : value ? TRUE : FALSE) << (2 * index)),
    0,
  );

export class Monitor {
  readonly #formula: Formula;
  readonly #options: MonitorOptions;
  readonly #past: number;
  readonly #future: number;
  /** When the conditions changed, and to what. */
  readonly #changedAt: number[] = [];
  readonly #states: number[] = [];
  #last: number | null = null;
  /** Since when every condition has been known without a gap; `END`: one is unknown now. */
  #seenSince = END;
  #droppedBefore = -END;
  #failedAt: number;
  #clearedAt = -END;

  constructor(formula: Formula, options: MonitorOptions) {
    this.#formula = formula;
    this.#options = options;
    ({ past: this.#past, future: this.#future } = reachOf(formula));
    this.#failedAt = options.wasViolated === true ? 1 - END : -END;
  }

  /** The number of changes that are stored. */
  get size(): number {
    return this.#states.length;
  }

  /** Takes the next sample. @throws RangeError unless `time` is later than that of the previous one */
  observe(time: number, values: readonly Truth[]): Observation {
    const previous = this.#last ?? time - 1;
    if (time <= previous) throw new RangeError(`sample at ${time} follows one at ${previous}`);
    this.#record(previous, time, values);
    let cost = values.length * this.size;
    const conditions = values.map((_, index) => this.#signalOf(index, time));
    const { certain, possible } = signalOf(this.#formula, conditions, (ranges) => {
      cost += ranges;
    });
    const open: Times = [[previous + 1 - this.#future, time + 1]];
    const fails = intersection(complement(possible), open);
    const windowStart = time - this.#future - this.#past;
    this.#dropBefore(windowStart + 1);
    const firstSeen = Math.max(Math.min(this.#seenSince, time + 1), this.#droppedBefore);
    const unseen = Math.max(0, firstSeen - windowStart);
    const isOverdue = this.#isOverdue(time, values, fails);
    return {
      verdict: fails.length > 0 ? false : unseen > 0 ? null : !isOverdue,
      unseen,
      isTruncated: this.#droppedBefore > windowStart,
      holds: intersection(certain, open),
      fails,
      cost,
    };
  }

  #record(previous: number, time: number, values: readonly Truth[]): void {
    if (time - previous > this.#options.maxGap) {
      this.#change(previous + 1, UNKNOWN);
      this.#seenSince = END;
    }
    this.#change(time, packed(values));
    this.#seenSince = values.includes(null) ? END : Math.min(this.#seenSince, time);
    this.#last = time;
    const oldest = this.#changedAt[this.size - this.#options.maxChanges];
    if (this.size <= this.#options.maxChanges || oldest === undefined) return;
    this.#droppedBefore = oldest;
    this.#dropBefore(oldest);
  }

  #change(time: number, state: number): void {
    if (this.#states.at(-1) === state) return;
    this.#changedAt.push(time);
    this.#states.push(state);
  }

  #dropBefore(time: number): void {
    const count = this.#changedAt.findLastIndex((each) => each <= time);
    this.#changedAt.splice(0, count);
    this.#states.splice(0, count);
  }

  #signalOf(index: number, now: number): Signal {
    const [isTrue, isFalse] = [new TimesBuilder(), new TimesBuilder()];
    for (const [at, start] of this.#changedAt.entries()) {
      const value = ((this.#states[at] ?? UNKNOWN) >> (2 * index)) & 3;
      if (value === UNKNOWN) continue;
      (value === TRUE ? isTrue : isFalse).add(start, this.#changedAt[at + 1] ?? now + 1);
    }
    return { certain: isTrue.times, possible: complement(isFalse.times) };
  }

  #isOverdue(time: number, values: readonly Truth[], fails: Times): boolean {
    const { clearedBy } = this.#options;
    if (clearedBy === undefined) return false;
    this.#failedAt = Math.max(this.#failedAt, (fails.at(-1)?.[1] ?? -END) - 1);
    if (values[clearedBy] === true) this.#clearedAt = time;
    return this.#failedAt > this.#clearedAt;
  }
}
