// SPDX-License-Identifier: Apache-2.0
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import type { DurationQuantiles } from '../../base/domain/telemetry/service-graph.ts';
import { masses } from './distribution.ts';
import { Histogram, inserted } from './histogram.ts';
import { bucketOf, lowerBoundNs } from './log-linear.ts';
import type { Mass } from './percentile.ts';

const NS_PER_MS = 1e6;
const NS_PER_SECOND = 1e9;
/** A range of durations is encoded as one number: upper bucket * RANGE + lower bucket. */
const RANGE = 256;

/** One request or statement, as its span reports it. */
export interface Call {
  readonly durationNs: number;
  /** How many calls the span represents after sampling. */
  readonly weight: number;
  readonly isError: boolean;
  /** Held open on purpose, so its duration does not count. */
  readonly isStream?: boolean;
  traceId(): string;
}

/** The counts of a tally, as plain data. */
export interface SavedTally extends Pick<Tally, 'samples' | 'calls' | 'errors' | 'tellsErrors'> {
  readonly durations: readonly (readonly [range: number, count: number])[];
  /** Only for durations from histograms. */
  readonly meanMs?: number | undefined;
}

/**
 * Totals of calls. A histogram gives only bounds for a duration. For statistical tests, {@link quantileMs} uses the
 * upper bound and {@link shareAbove} the lower one, so that coarse buckets never suggest a slowdown. Values shown to
 * users come from {@link estimateMs} and {@link durations}.
 */
export class Tally {
  /** The observed calls, on which confidence is based. */
  samples = 0;
  /** The calls that the samples represent, and how many of them failed. */
  calls = 0;
  errors = 0;
  /** False: none of the sources can report failures. */
  tellsErrors = false;
  failedTrace: string | null = null;
  slowestTrace: string | null = null;
  #slowestNs = -1;
  #timed = 0;
  /** Calls whose durations are in the sum. */
  #summed = 0;
  #sumMs = 0;
  /** Ranges of durations in ascending order, and the calls in each. The ledger holds many, so this is no Map. */
  #ranges: number[] = [];
  #counts: number[] = [];
  /** All durations with the exact bounds of their buckets; `null`: all are from spans. */
  #histogram: Histogram | null = null;

  static of(tallies: Iterable<Tally>): Tally {
    const sum = new Tally();
    for (const each of tallies) sum.merge(each);
    return sum;
  }

  /** The result has no trace ids. For durations from histograms it has the mean, but no percentiles to show. */
  static from({ durations, meanMs, ...counts }: SavedTally): Tally {
    const tally = new Tally();
    const [count, sum] = [counts.calls, (counts.calls * (meanMs ?? 0)) / 1_000];
    if (meanMs !== undefined)
      tally.addMeasured({ count, sum, min: null, max: null, buckets: null }, null);
    for (const [range, count] of durations) tally.#addToRange(range, count);
    return Object.assign(tally, counts);
  }

  save(): SavedTally {
    const { samples, calls, errors, tellsErrors } = this;
    const durations = this.#ranges.map((range, at) => [range, this.#counts[at] ?? 0] as const);
    const meanMs = this.isMeasured ? this.meanMs : null;
    return { samples, calls, errors, tellsErrors, durations, ...(meanMs !== null && { meanMs }) };
  }

  get errorShare(): number {
    return this.calls > 0 ? Math.min(1, this.errors / this.calls) : 0;
  }

  /** False: no duration is known, except perhaps their mean. */
  get isTimed(): boolean {
    return this.#timed > 0;
  }

  /** Some durations come from a histogram. */
  get isMeasured(): boolean {
    return this.#histogram !== null;
  }

  /** The histograms have no buckets, or buckets too wide for a median. */
  get isCoarse(): boolean {
    return this.isMeasured && this.estimateMs(0.5) === null;
  }

  get sumMs(): number {
    return this.#sumMs;
  }

  /** `null`: no duration is known. */
  get meanMs(): number | null {
    return this.#summed > 0 ? this.#sumMs / this.#summed : null;
  }

  /** Adds only a duration. */
  addDuration(durationNs: number, weight: number): void {
    const range = bucketOf(durationNs) * (RANGE + 1);
    this.#addToRange(range, weight);
    this.#histogram?.addMasses([massOf(range, weight)], (weight * durationNs) / NS_PER_SECOND);
    this.#summed += weight;
    this.#sumMs += (weight * Math.max(0, durationNs)) / NS_PER_MS;
  }

  add(call: Call): void {
    const { durationNs, weight, isError } = call;
    this.samples += 1;
    this.calls += weight;
    this.tellsErrors = true;
    if (isError) {
      this.errors += weight;
      this.failedTrace ??= call.traceId();
    }
    if (call.isStream === true) return;
    this.addDuration(durationNs, weight);
    if (durationNs <= this.#slowestNs) return;
    this.#slowestNs = durationNs;
    this.slowestTrace = call.traceId();
  }

  /** Adds calls without durations. @param isError `null`: their series does not report failures */
  addCounted(count: number, isError: boolean | null): void {
    this.samples += count;
    this.calls += count;
    this.tellsErrors ||= isError !== null;
    if (isError === true) this.errors += count;
  }

  /** Adds calls with their durations in seconds. */
  addMeasured(distribution: Distribution, isError: boolean | null): void {
    if (distribution.count === 0) return;
    this.addCounted(distribution.count, isError);
    this.#histogram ??= this.#spanHistogram();
    this.#histogram.add(distribution);
    if (distribution.sum !== null) {
      this.#summed += distribution.count;
      this.#sumMs += 1_000 * distribution.sum;
    }
    for (const { low, high, count } of closedMasses(distribution)) {
      this.#addToRange(
        bucketOf(high * NS_PER_SECOND) * RANGE + bucketOf(low * NS_PER_SECOND),
        count,
      );
    }
  }

  merge(other: Tally): void {
    this.samples += other.samples;
    this.calls += other.calls;
    this.errors += other.errors;
    this.tellsErrors ||= other.tellsErrors;
    this.failedTrace = other.failedTrace ?? this.failedTrace;
    if (other.#histogram !== null) this.#histogram ??= this.#spanHistogram();
    this.#histogram?.merge(other.#histogram ?? other.#spanHistogram());
    this.#summed += other.#summed;
    this.#sumMs += other.#sumMs;
    for (const [at, range] of other.#ranges.entries())
      this.#addToRange(range, other.#counts[at] ?? 0);
    if (other.#slowestNs <= this.#slowestNs) return;
    this.#slowestNs = other.#slowestNs;
    this.slowestTrace = other.slowestTrace;
  }

  /** The upper bound of a quantile; 0 without durations. */
  quantileMs(share: number): number {
    let left = share * this.#timed;
    for (const [at, range] of this.#ranges.entries()) {
      left -= this.#counts[at] ?? 0;
      if (left <= 0) return lowerBoundNs(Math.floor(range / RANGE) + 1) / NS_PER_MS;
    }
    return 0;
  }

  /** A percentile; `null`: there are no durations, or their buckets are too wide. */
  estimateMs(share: number): number | null {
    if (this.#histogram !== null) {
      const seconds = this.#histogram.percentile(share)?.value ?? null;
      return seconds === null ? null : 1_000 * seconds;
    }
    let left = share * this.#timed;
    for (const [at, range] of this.#ranges.entries()) {
      left -= this.#counts[at] ?? 0;
      if (left <= 0) return middleMs(range);
    }
    return null;
  }

  durations(): DurationQuantiles {
    if (this.#histogram !== null) return this.#histogram.durations();
    const [p50 = null, p95 = null, p99 = null] = [0.5, 0.95, 0.99].map((share) =>
      this.estimateMs(share),
    );
    return { p50, p95, p99, ...(this.meanMs !== null && { mean: this.meanMs }) };
  }

  /** The share of calls that took longer than `boundMs`, to within an eighth of that bound. */
  shareAbove(boundMs: number): number {
    const bound = bucketOf(boundMs * NS_PER_MS);
    let above = 0;
    for (const [at, range] of this.#ranges.entries()) {
      if (range % RANGE >= bound) above += this.#counts[at] ?? 0;
    }
    return above > 0 ? above / this.#timed : 0;
  }

  /** The durations without those that {@link shareAbove} counts. If there are any, the mean is estimated. */
  below(boundMs: number): Tally {
    if (this.shareAbove(boundMs) === 0) return this;
    const [bound, rest] = [bucketOf(boundMs * NS_PER_MS), new Tally()];
    for (const [at, range] of this.#ranges.entries()) {
      const count = this.#counts[at] ?? 0;
      if (range % RANGE >= bound) continue;
      rest.#addToRange(range, count);
      rest.#summed += count;
      rest.#sumMs += count * middleMs(range);
    }
    return rest;
  }

  #spanHistogram(): Histogram {
    const histogram = new Histogram();
    const all = this.#ranges.map((range, at) => massOf(range, this.#counts[at] ?? 0));
    histogram.addMasses(all, this.#summed > 0 ? this.#sumMs / 1_000 : null);
    return histogram;
  }

  #addToRange(range: number, count: number): void {
    const ranges = this.#ranges;
    let end = ranges.length;
    // The buckets of many spans have few gaps, so counting from the middle mostly spares the search.
    let at = end === 0 ? 0 : (end >> 1) + (((range - (ranges[end >> 1] ?? 0)) / (RANGE + 1)) | 0);
    if (at >= 0 && at < end && ranges[at] === range) end = at;
    else at = 0;
    while (at < end) {
      const middle = (at + end) >> 1;
      if ((ranges[middle] ?? 0) < range) at = middle + 1;
      else end = middle;
    }
    this.#timed += count;
    if (ranges[at] === range) this.#counts[at] = (this.#counts[at] ?? 0) + count;
    else {
      this.#ranges = inserted(ranges, at, range);
      this.#counts = inserted(this.#counts, at, count);
    }
  }
}

const massOf = (range: number, count: number): Mass => ({
  low: lowerBoundNs(range % RANGE) / NS_PER_SECOND,
  high: lowerBoundNs(Math.floor(range / RANGE) + 1) / NS_PER_SECOND,
  count,
});

const middleMs = (range: number): number => {
  const { low, high } = massOf(range, 0);
  return 500 * (low + high);
};

/** The last bucket has no upper bound, but the sum gives bounds for the mean of its values. */
const closedMasses = (distribution: Distribution): Mass[] => {
  const all = masses(distribution);
  const [last, { sum }] = [all.at(-1), distribution];
  if (last?.high !== Number.POSITIVE_INFINITY || sum === null) return all;
  const rest = all.slice(0, -1);
  const meanBeside = (edge: 'low' | 'high'): number =>
    Math.max(
      last.low,
      rest.reduce((left, each) => left - each.count * each[edge], sum) / last.count,
    );
  return [...rest, { low: meanBeside('high'), high: meanBeside('low'), count: last.count }];
};
