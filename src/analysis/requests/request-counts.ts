// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import { Tally } from '../histograms/tally.ts';
import { SLICE_MS } from './traffic/slices.ts';

/** Steps of {@link SLICE_MS} that are kept: the longest window of an invariant, and a little more. */
const KEPT = 128;
/** How far back a book goes. */
export const KEPT_MS = KEPT * SLICE_MS;
const COLUMNS = 5;

/** Requests, added up. */
export interface Counts {
  /** A sampled span counts for all that it stands for. */
  requests: number;
  /** Those of them that were seen. */
  samples: number;
  errors: number;
  streams: number;
  /** Above 0: the source reported on this time, if only probes or that nothing came. */
  reports: number;
}

/** Returns counts of nothing. */
export const noCounts = (): Counts => ({
  requests: 0,
  samples: 0,
  errors: 0,
  streams: 0,
  reports: 0,
});

/** The durations of the requests that ended in some time. */
export class Durations {
  readonly work = new Tally();
  #streams: Tally | undefined;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;

  constructor(fromMs: UnixMs, toMs: UnixMs) {
    this.fromMs = fromMs;
    this.toMs = toMs;
  }

  get streams(): Tally {
    this.#streams ??= new Tally();
    return this.#streams;
  }
}

/** The requests of one pod in the last ten minutes as one source reports them, by when they ended. */
export class Book {
  /** False: nothing in it could have reported a failure. */
  hasStatus = false;
  /** The earliest and the latest time that it has reported on. */
  firstMs: UnixMs = Number.POSITIVE_INFINITY;
  lastMs: UnixMs = Number.NEGATIVE_INFINITY;
  #steps: Float32Array | null = null;
  #newest = 0;
  #durations: Durations[] = [];

  get isEmpty(): boolean {
    return this.#steps === null;
  }

  /** Spreads requests evenly over the time in which they ended. */
  add(fromMs: UnixMs, toMs: UnixMs, counts: Counts): void {
    if (fromMs < this.firstMs) this.firstMs = fromMs;
    if (toMs > this.lastMs) this.lastMs = toMs;
    if (toMs <= fromMs) {
      this.#put(Math.floor(toMs / SLICE_MS), counts, 1);
      return;
    }
    const first = Math.floor(Math.max(fromMs, toMs - KEPT_MS) / SLICE_MS);
    for (let step = first; step * SLICE_MS < toMs; step += 1) {
      const overlapMs = Math.min(toMs, (step + 1) * SLICE_MS) - Math.max(fromMs, step * SLICE_MS);
      this.#put(step, counts, overlapMs / (toMs - fromMs));
    }
  }

  /** Adds one request. It runs for every server span, so it makes no object. */
  addRequest(timeMs: UnixMs, weight: number, isError: boolean, isStream: boolean): void {
    if (timeMs < this.firstMs) this.firstMs = timeMs;
    if (timeMs > this.lastMs) this.lastMs = timeMs;
    const at = this.#open(Math.floor(timeMs / SLICE_MS));
    if (at < 0) return;
    const steps = this.#steps!;
    steps[at]! += weight;
    steps[at + 1]! += 1;
    if (isError) steps[at + 2]! += weight;
    if (isStream) steps[at + 3]! += weight;
    steps[at + 4]! += 1;
  }

  /** Adds up all steps that overlap a time. */
  sum(fromMs: UnixMs, toMs: UnixMs, into = noCounts()): Counts {
    const steps = this.#steps;
    if (steps === null) return into;
    const first = Math.max(Math.floor(fromMs / SLICE_MS), this.#newest - KEPT + 1);
    for (let step = first; step * SLICE_MS < toMs && step <= this.#newest; step += 1) {
      const at = (step % KEPT) * COLUMNS;
      into.requests += steps[at]!;
      into.samples += steps[at + 1]!;
      into.errors += steps[at + 2]!;
      into.streams += steps[at + 3]!;
      into.reports += steps[at + 4]!;
    }
    return into;
  }

  /** Finds the durations that a time belongs to, or begins some of a given length. */
  durationsAt(timeMs: UnixMs, lengthMs: number): Durations {
    for (let at = this.#durations.length - 1; at >= 0; at -= 1) {
      const each = this.#durations[at]!;
      if (timeMs >= each.fromMs && timeMs < each.toMs && each.toMs - each.fromMs <= lengthMs)
        return each;
    }
    const fromMs = Math.floor(timeMs / lengthMs) * lengthMs;
    const made = new Durations(fromMs, fromMs + lengthMs);
    const isKept = (each: Durations): boolean =>
      Math.abs(each.fromMs - fromMs) <= KEPT_MS + lengthMs;
    this.#durations = [...this.#durations.filter(isKept), made];
    return made;
  }

  /** The durations that overlap a time. */
  durations(fromMs: UnixMs, toMs: UnixMs): readonly Durations[] {
    return this.#durations.filter((each) => each.toMs > fromMs && each.fromMs < toMs);
  }

  /** Returns where the counts of a step are; -1: it is too old. */
  #open(step: number): number {
    this.#steps ??= new Float32Array(KEPT * COLUMNS);
    const steps = this.#steps;
    // Callers pass nothing older than a book goes: so far back means that our clock was set back.
    if (Math.abs(step - this.#newest) >= 2 * KEPT) {
      steps.fill(0);
      this.#newest = step;
    }
    for (; this.#newest < step; this.#newest += 1) {
      const at = ((this.#newest + 1) % KEPT) * COLUMNS;
      steps.fill(0, at, at + COLUMNS);
    }
    return step <= this.#newest - KEPT ? -1 : (step % KEPT) * COLUMNS;
  }

  #put(step: number, counts: Counts, share: number): void {
    const at = this.#open(step);
    if (at < 0) return;
    const steps = this.#steps!;
    steps[at]! += share * counts.requests;
    steps[at + 1]! += share * counts.samples;
    steps[at + 2]! += share * counts.errors;
    steps[at + 3]! += share * counts.streams;
    steps[at + 4]! += share * counts.reports;
  }
}
