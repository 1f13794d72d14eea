// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { Ring } from '../core/ring.ts';
import { Tally } from '../histograms/tally.ts';
import { SLICE_MS } from './traffic/slices.ts';

/** Steps of {@link SLICE_MS} that are kept: a little more than the longest window of an invariant. */
const KEPT = 128;
export const KEPT_MS = KEPT * SLICE_MS;
const [REQUESTS, SAMPLES, ERRORS, STREAMS, REPORTS] = [0, 1, 2, 3, 4];

export interface Counts {
  /** Adjusted for sampling. */
  requests: number;
  /** Requests actually reported, before adjusting for sampling. */
  samples: number;
  errors: number;
  streams: number;
  /** Above 0: the source reported on this time, even if only probes or zero requests. */
  reports: number;
}

export const noCounts = (): Counts => ({
  requests: 0,
  samples: 0,
  errors: 0,
  streams: 0,
  reports: 0,
});

/** Durations of the requests that ended in an interval. */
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

/** One pod's requests of the last ten minutes, from one source, by end time. */
export class RequestCounts {
  /** False: nothing counted so far could have reported a failure. */
  hasStatus = false;
  /** The time range reported on. */
  firstMs: UnixMs = Number.POSITIVE_INFINITY;
  lastMs: UnixMs = Number.NEGATIVE_INFINITY;
  readonly #ring = new Ring({ stepMs: SLICE_MS, buckets: KEPT, columns: 5 });
  #durations: Durations[] = [];

  get isEmpty(): boolean {
    return this.#ring.isEmpty;
  }

  /** Spreads requests evenly over the interval in which they ended. */
  add(fromMs: UnixMs, toMs: UnixMs, counts: Counts): void {
    this.#cover(fromMs, toMs);
    const { requests, samples, errors, streams, reports } = counts;
    this.#ring.spread(fromMs, toMs, [requests, samples, errors, streams, reports]);
  }

  /** Runs for every server span, so it does not allocate. */
  addRequest(timeMs: UnixMs, weight: number, isError: boolean, isStream: boolean): void {
    this.#cover(timeMs, timeMs);
    const ring = this.#ring;
    const at = ring.open(timeMs);
    ring.addAt(at, weight, REQUESTS);
    ring.addAt(at, 1, SAMPLES);
    if (isError) ring.addAt(at, weight, ERRORS);
    if (isStream) ring.addAt(at, weight, STREAMS);
    ring.addAt(at, 1, REPORTS);
  }

  /** Sums all steps that overlap a time range. */
  sum(fromMs: UnixMs, toMs: UnixMs, into = noCounts()): Counts {
    const ring = this.#ring;
    into.requests = ring.sumOverlapping(fromMs, toMs, REQUESTS, into.requests);
    into.samples = ring.sumOverlapping(fromMs, toMs, SAMPLES, into.samples);
    into.errors = ring.sumOverlapping(fromMs, toMs, ERRORS, into.errors);
    into.streams = ring.sumOverlapping(fromMs, toMs, STREAMS, into.streams);
    into.reports = ring.sumOverlapping(fromMs, toMs, REPORTS, into.reports);
    return into;
  }

  /** Finds the interval that contains a time, or creates one of `lengthMs`. */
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

  /** The intervals that overlap a time range. */
  durations(fromMs: UnixMs, toMs: UnixMs): readonly Durations[] {
    return this.#durations.filter((each) => each.toMs > fromMs && each.fromMs < toMs);
  }

  #cover(fromMs: UnixMs, toMs: UnixMs): void {
    if (fromMs < this.firstMs) this.firstMs = fromMs;
    if (toMs > this.lastMs) this.lastMs = toMs;
    // Callers pass nothing older than `KEPT_MS`, so twice that age means that our clock was set back.
    const oldestMs = Math.max(Math.min(fromMs, toMs), toMs - KEPT_MS);
    if (this.#ring.isTooOld(oldestMs + KEPT_MS)) this.#ring.clear();
  }
}
