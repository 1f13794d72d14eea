// SPDX-License-Identifier: Apache-2.0
import type { Distribution } from '../../domain/metrics.ts';
import { masses } from '../metrics/distribution.ts';
import { bucketOf, lowerBoundNs } from '../traces/log-linear.ts';

const NS_PER_MS = 1e6;
const NS_PER_SECOND = 1e9;
/** A range of durations is one number: the bucket of its upper end, then that of its lower end. */
const RANGE = 256;

/** One request or statement, as its span tells it. */
export interface Call {
  readonly durationNs: number;
  /** Calls that it stands for. */
  readonly weight: number;
  readonly isError: boolean;
  traceId(): string;
}

/**
 * Calls, added up. A metric tells only between which bounds a duration lies: quantiles take the upper one and
 * shares the lower one, so that coarse buckets never make anything look slower than it was before.
 */
export class Tally {
  /** Calls that were seen: what certainty comes from. */
  samples = 0;
  /** Calls that they stand for, and the failed ones of those. */
  calls = 0;
  errors = 0;
  /** False: nothing in it could have told of a failure. */
  tellsErrors = false;
  failedTrace: string | null = null;
  slowestTrace: string | null = null;
  #slowestNs = -1;
  #timed = 0;
  readonly #ranges = new Map<number, number>();

  /** Adds some tallies up in a new one. */
  static of(tallies: Iterable<Tally>): Tally {
    const sum = new Tally();
    for (const each of tallies) sum.merge(each);
    return sum;
  }

  get errorShare(): number {
    return this.calls > 0 ? this.errors / this.calls : 0;
  }

  /** False: no duration is known. */
  get isTimed(): boolean {
    return this.#timed > 0;
  }

  add(call: Call): void {
    const { durationNs, weight, isError } = call;
    this.samples += 1;
    this.calls += weight;
    this.tellsErrors = true;
    this.#time(bucketOf(durationNs) * (RANGE + 1), weight);
    if (isError) {
      this.errors += weight;
      this.failedTrace ??= call.traceId();
    }
    if (durationNs <= this.#slowestNs) return;
    this.#slowestNs = durationNs;
    this.slowestTrace = call.traceId();
  }

  /** Adds durations in seconds. @param isError `null`: their series does not tell */
  addMeasured(distribution: Distribution, isError: boolean | null): void {
    this.samples += distribution.count;
    this.calls += distribution.count;
    this.tellsErrors ||= isError !== null;
    if (isError === true) this.errors += distribution.count;
    for (const { low, high, count } of masses(distribution)) {
      this.#time(bucketOf(high * NS_PER_SECOND) * RANGE + bucketOf(low * NS_PER_SECOND), count);
    }
  }

  merge(other: Tally): void {
    this.samples += other.samples;
    this.calls += other.calls;
    this.errors += other.errors;
    this.tellsErrors ||= other.tellsErrors;
    this.failedTrace = other.failedTrace ?? this.failedTrace;
    for (const [range, count] of other.#ranges) this.#time(range, count);
    if (other.#slowestNs <= this.#slowestNs) return;
    this.#slowestNs = other.#slowestNs;
    this.slowestTrace = other.slowestTrace;
  }

  /** The time within which a share of the calls had ended for sure; 0 without durations. */
  quantileMs(share: number): number {
    let left = share * this.#timed;
    for (const range of Uint16Array.from(this.#ranges.keys()).sort()) {
      left -= this.#ranges.get(range) ?? 0;
      if (left <= 0) return lowerBoundNs(Math.floor(range / RANGE) + 1) / NS_PER_MS;
    }
    return 0;
  }

  /** The share of the calls that took longer, to within an eighth of that time. */
  shareAbove(boundMs: number): number {
    const bound = bucketOf(boundMs * NS_PER_MS);
    let above = 0;
    for (const [range, count] of this.#ranges) if (range % RANGE >= bound) above += count;
    return above > 0 ? above / this.#timed : 0;
  }

  #time(range: number, count: number): void {
    this.#timed += count;
    this.#ranges.set(range, (this.#ranges.get(range) ?? 0) + count);
  }
}
