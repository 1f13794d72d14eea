// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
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
  /** Several pods refer to it, so it must not change. */
  isShared = false;

  constructor(fromMs: UnixMs, toMs: UnixMs) {
    this.fromMs = fromMs;
    this.toMs = toMs;
  }

  get streams(): Tally {
    this.#streams ??= new Tally();
    return this.#streams;
  }

  merge(other: Durations): void {
    this.work.merge(other.work);
    if (other.#streams) this.streams.merge(other.#streams);
  }
}

/** For each export that pods have equal shares of: what it has made of their earlier durations. */
const SHARED = new WeakMap<object, Map<Durations | undefined, Durations>>();
/** Likewise the different counts that they have after it. New pods differ from the others for ten minutes. */
const SHARED_RINGS = new WeakMap<object, Ring[]>();
const MAX_SHARED_RINGS = 8;
/** Most pods have only one source, and never write to the ring of the other. */
const EMPTY = new Ring({ stepMs: SLICE_MS, buckets: KEPT, columns: 5 });

const intervalAt = (timeMs: UnixMs, lengthMs: number): Durations => {
  const fromMs = Math.floor(timeMs / lengthMs) * lengthMs;
  return new Durations(fromMs, fromMs + lengthMs);
};

/** One pod's requests of the last ten minutes, from one source, by end time. */
export class RequestCounts {
  /** False: nothing counted so far could have reported a failure. */
  hasStatus = false;
  /** The time range reported on. */
  firstMs: UnixMs = Number.POSITIVE_INFINITY;
  lastMs: UnixMs = Number.NEGATIVE_INFINITY;
  #ring = EMPTY;
  /** Other pods may refer to the ring, so a write copies it first. */
  #isRingShared = true;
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
    return this.#find(timeMs, lengthMs, false) ?? this.#keep(intervalAt(timeMs, lengthMs));
  }

  /**
   * Adds the pod's share of a Service's durations, after its counts. Equal pods keep one copy of both.
   * @param key the same object for all pods that get this share
   */
  addShare(key: object, share: Durations, lengthMs: number): void {
    const before = this.#find(share.toMs, lengthMs, true);
    const sums = SHARED.get(key) ?? new Map<Durations | undefined, Durations>();
    let sum = sums.get(before);
    if (sum === undefined) {
      sum = intervalAt(share.toMs, before ? before.toMs - before.fromMs : lengthMs);
      sum.isShared = true;
      if (before) sum.merge(before);
      sum.merge(share);
      SHARED.set(key, sums.set(before, sum));
    }
    this.#keep(sum, before);
    const rings = SHARED_RINGS.get(key) ?? [];
    const same = rings.find((each) => each.equals(this.#ring));
    if (same === undefined)
      SHARED_RINGS.set(key, [this.#ring, ...rings].slice(0, MAX_SHARED_RINGS));
    this.#ring = same ?? this.#ring;
    this.#isRingShared = true;
  }

  /** The intervals that overlap a time range. */
  durations(fromMs: UnixMs, toMs: UnixMs): readonly Durations[] {
    return this.#durations.filter((each) => each.toMs > fromMs && each.fromMs < toMs);
  }

  #find(timeMs: UnixMs, lengthMs: number, isShared: boolean): Durations | undefined {
    for (let at = this.#durations.length - 1; at >= 0; at -= 1) {
      const each = this.#durations[at]!;
      const fits =
        timeMs >= each.fromMs && timeMs < each.toMs && each.toMs - each.fromMs <= lengthMs;
      if (fits && each.isShared === isShared) return each;
    }
    return undefined;
  }

  #keep(made: Durations, replaced?: Durations): Durations {
    const { fromMs, toMs } = made;
    const isKept = (each: Durations): boolean =>
      each !== replaced && Math.abs(each.fromMs - fromMs) <= KEPT_MS + toMs - fromMs;
    this.#durations = this.#durations.filter(isKept).concat(made);
    return made;
  }

  #cover(fromMs: UnixMs, toMs: UnixMs): void {
    if (this.#isRingShared) this.#ring = this.#ring.copy();
    this.#isRingShared = false;
    if (fromMs < this.firstMs) this.firstMs = fromMs;
    if (toMs > this.lastMs) this.lastMs = toMs;
    // Callers pass nothing older than `KEPT_MS`, so twice that age means that our clock was set back.
    const oldestMs = Math.max(Math.min(fromMs, toMs), toMs - KEPT_MS);
    if (this.#ring.isTooOld(oldestMs + KEPT_MS)) this.#ring.clear();
  }
}
