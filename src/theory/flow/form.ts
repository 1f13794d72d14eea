// SPDX-License-Identifier: Apache-2.0
/** The usual form of an operation, and in what one request departs from it. */

/** `repeated`: one after the other, as in N+1. `fanned`: side by side. */
export type Departure = 'missing' | 'unexpected' | 'repeated' | 'fanned';

/** One time that a step was taken. */
export interface Taken {
  readonly startMs: number;
  readonly durationMs: number;
}

/** Whether one request departs in one way at one step, and how many before it did. */
export interface Comparison {
  readonly step: string;
  readonly departure: Departure;
  readonly isSo: boolean;
  readonly before: { readonly count: number; readonly odd: number };
}

interface Usual {
  /** Requests that took it. */
  seen: number;
  /** How often one of the first requests took it, at most. */
  times: number;
  readonly repetitions: Departure[];
}

/** What a form has learned, as plain data. */
export interface SavedForm {
  readonly requests: number;
  readonly steps: readonly (readonly [string, Usual])[];
}

/** Requests that are only learned from. */
const FIRST_REQUESTS = 10;

/** The times after which the step was taken again, not beside them. Some SDKs cut starts to whole ms. */
const followed = (taken: readonly Taken[]): readonly Taken[] =>
  taken
    .toSorted((a, b) => a.startMs - b.startMs)
    .filter(
      ({ startMs, durationMs }, at, all) =>
        (all[at + 1]?.startMs ?? Number.NEGATIVE_INFINITY) + 1 >= startMs + durationMs / 2,
    );

const repetitionOf = (taken: readonly Taken[], usualTimes: number): Departure | null => {
  if (taken.length <= 2 * usualTimes + 1) return null;
  return 2 * followed(taken).length >= taken.length ? 'repeated' : 'fanned';
};

/** The steps of one operation. One that all requests take alike costs a counter, and is never told of. */
export class Form {
  readonly #steps = new Map<string, Usual>();
  #requests = 0;

  /** Steps that are known. */
  get size(): number {
    return this.#steps.size;
  }

  /** Requests that were compared. */
  get requests(): number {
    return this.#requests;
  }

  save(): SavedForm {
    return { requests: this.#requests, steps: [...this.#steps] };
  }

  /** Fills a form that is new. */
  restore({ requests, steps }: SavedForm, takeRoom: () => boolean): void {
    this.#requests = requests;
    for (const [step, usual] of steps)
      if (!this.#steps.has(step) && takeRoom()) this.#steps.set(step, usual);
  }

  /** True for a step that has been learned. */
  knows(step: string): boolean {
    return this.#steps.has(step);
  }

  /** The share of the requests that took a step. */
  shareOf(step: string): number {
    return (this.#steps.get(step)?.seen ?? 0) / Math.max(1, this.#requests);
  }

  /** Compares a request with those before, and learns it. @param takeRoom false: no further step is learned */
  compare(
    request: ReadonlyMap<string, readonly Taken[]>,
    takeRoom: () => boolean,
  ): readonly Comparison[] {
    for (const step of request.keys()) {
      if (this.#steps.has(step) || !takeRoom()) continue;
      this.#steps.set(step, { seen: 0, times: 1, repetitions: [] });
    }
    const found: Comparison[] = [];
    for (const [step, usual] of this.#steps) {
      this.#compareStep(step, usual, request.get(step) ?? [], found);
    }
    this.#requests += 1;
    return found;
  }

  #compareStep(step: string, usual: Usual, taken: readonly Taken[], found: Comparison[]): void {
    const count = this.#requests;
    const isTaken = taken.length > 0;
    if (count >= FIRST_REQUESTS && (!isTaken || usual.seen < count)) {
      found.push(
        { step, departure: 'missing', isSo: !isTaken, before: { count, odd: count - usual.seen } },
        { step, departure: 'unexpected', isSo: isTaken, before: { count, odd: usual.seen } },
      );
    }
    if (isTaken) usual.seen += 1;
    if (count < FIRST_REQUESTS) usual.times = Math.max(usual.times, taken.length);
    const how = repetitionOf(taken, usual.times);
    if (how !== null && !usual.repetitions.includes(how)) usual.repetitions.push(how);
    for (const departure of usual.repetitions) {
      found.push({ step, departure, isSo: departure === how, before: { count, odd: 0 } });
    }
  }
}
