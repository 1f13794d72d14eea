// SPDX-License-Identifier: Apache-2.0
/**
 * Multi-window burn rates of an availability objective. The request ledger keeps ten minutes, so this copies its
 * counts into one bucket a minute.
 *
 * A window that was observed only in part is taken to have had the same traffic and no errors for the rest. So an
 * outage right after a restart is reported about as soon as at any other time, and a few errors are not.
 */
import { durationText } from '../../domain/duration.ts';
import { significant } from '../../domain/format.ts';
import type { RequestMinute } from '../../domain/measured.ts';
import type { InvariantResult, Sample, Tracker } from '../invariant.ts';
import type { StepBudget } from '../step-budget.ts';
import { Timeline, TRACKER_BYTES } from './timeline.ts';

const MINUTE_MS = 60_000;
/** Adding up this many buckets costs about as much as a step of CEL. */
const BUCKETS_PER_STEP = 20;
const NOT_SEEN = -1;

/** The error budget must not burn faster than `rate` over both windows. They are in minutes. */
export interface BurnLimit {
  readonly rate: number;
  readonly long: number;
  readonly short: number;
}

interface Window {
  readonly minutes: number;
  readonly requests: number;
  readonly errors: number;
  /** The share of its minutes that were observed. */
  readonly seen: number;
  /** As a multiple of the rate that uses exactly the budget. */
  readonly burn: number;
}

interface Pair {
  readonly rate: number;
  readonly long: Window;
  readonly short: Window;
}

const isBurning = ({ rate, long, short }: Pair): boolean => long.burn > rate && short.burn > rate;

const isCalm = ({ rate, long, short }: Pair): boolean =>
  [long, short].some(({ seen, burn }) => seen === 1 && burn <= rate);

const windowText = ({ minutes, requests, errors, seen, burn }: Window): string => {
  const part = seen < 1 ? `, ${Math.floor(100 * seen)}% observed` : '';
  return `${significant(burn, 3)}x over ${durationText(minutes * MINUTE_MS)} (${Math.round(errors)} of ${Math.round(requests)} requests failed${part})`;
};

const pairText = ({ rate, long, short }: Pair): string =>
  `the error budget burns at ${windowText(long)} and ${windowText(short)}, at most ${rate}x allowed`;

export class BurnRateTracker implements Tracker {
  readonly bytes: number;
  readonly #budget: number;
  readonly #limits: readonly BurnLimit[];
  readonly #size: number;
  readonly #timeline = new Timeline();
  /** Rings by minute, allocated with the first sample. */
  #requests = new Float32Array();
  #errors = new Float32Array();
  #newest = Number.NEGATIVE_INFINITY;
  /** The last minute with an entry in the timeline. */
  #noted = Number.NEGATIVE_INFINITY;

  /** @param budget the share of requests that may fail */
  constructor(budget: number, limits: readonly BurnLimit[]) {
    this.#budget = budget;
    this.#limits = limits;
    this.#size = Math.max(...limits.map(({ long }) => long)) + 1;
    this.bytes = TRACKER_BYTES + 2 * Float32Array.BYTES_PER_ELEMENT * this.#size;
  }

  observe({ atMs, facts: { requestMinutes: fact } }: Sample, budget: StepBudget): InvariantResult {
    this.#advance(Math.floor(atMs / MINUTE_MS));
    const minutes = fact?.kind === 'known' ? fact.value : [];
    const missing =
      fact?.kind !== 'known'
        ? (fact?.missing ?? 'the requests were not read')
        : minutes.some(({ errors }) => errors === null) &&
          'no telemetry reports which requests failed';
    if (missing === false) this.#take(atMs, minutes);
    const pairs = this.#limits.map(({ rate, long, short }) => {
      budget.spend((long + short) / BUCKETS_PER_STEP);
      return { rate, long: this.#window(long), short: this.#window(short) };
    });
    const burning = pairs.find(isBurning);
    if (burning !== undefined) return this.#timeline.violated(atMs, pairText(burning));
    if (missing !== false) return this.#timeline.unknown({ values: missing });
    const open = pairs.find((pair) => !isCalm(pair));
    if (open === undefined) return this.#timeline.holds(pairText(pairs[0] as Pair));
    const values = `a window is not fully observed yet: ${pairText(open)}`;
    return this.#timeline.unknown({ values, isObserving: true });
  }

  #advance(minute: number): void {
    if (this.#requests.length === 0) {
      this.#requests = new Float32Array(this.#size);
      this.#errors = new Float32Array(this.#size);
    }
    for (let each = Math.max(this.#newest, minute - this.#size) + 1; each <= minute; each += 1) {
      this.#requests[this.#slot(each)] = NOT_SEEN;
      this.#errors[this.#slot(each)] = 0;
    }
    this.#newest = Math.max(this.#newest, minute);
  }

  #slot(minute: number): number {
    return ((minute % this.#size) + this.#size) % this.#size;
  }

  #take(atMs: number, minutes: readonly RequestMinute[]): void {
    // Pods that send telemetry and report no request have served none.
    for (const { minute, requests, errors } of [
      ...minutes,
      { minute: this.#newest, requests: 0, errors: 0 },
    ]) {
      const slot = this.#slot(minute);
      // A count that shrinks has lost a pod's account, or the whole ledger.
      const isKept = minute <= this.#newest && minute > this.#newest - this.#size;
      if (!isKept || Math.fround(requests) < (this.#requests[slot] ?? 0)) continue;
      this.#requests[slot] = requests;
      this.#errors[slot] = errors ?? 0;
    }
    if (this.#noted === this.#newest) return;
    this.#noted = this.#newest;
    const shortest = Math.min(...this.#limits.map(({ short }) => short));
    this.#timeline.add(atMs, `the error budget burns at ${windowText(this.#window(shortest))}`);
  }

  /** The current minute and so many before it. */
  #window(minutes: number): Window {
    let [requests, errors, observed] = [0, 0, 0];
    for (let minute = this.#newest - minutes; minute <= this.#newest; minute += 1) {
      const slot = this.#slot(minute);
      if (this.#requests[slot] === NOT_SEEN) continue;
      requests += this.#requests[slot] ?? 0;
      errors += this.#errors[slot] ?? 0;
      observed += 1;
    }
    const seen = observed / (minutes + 1);
    const burn = requests === 0 ? 0 : ((errors / requests) * seen) / this.#budget;
    return { minutes, requests, errors, seen, burn };
  }
}
