// SPDX-License-Identifier: Apache-2.0
/**
 * Multi-window burn rates of an availability objective. The request ledger keeps ten minutes, so this copies its
 * counts into one bucket a minute.
 *
 * A window that was observed only in part is taken to have had the same traffic and no errors for the rest. So an
 * outage right after a restart is reported about as soon as at any other time, and a few errors are not.
 */

import { Ring } from '../../../analysis/core/ring.ts';
import type { RequestMinute } from '../../../base/domain/telemetry/measured.ts';
import { durationText } from '../../../base/domain/text/duration.ts';
import { significant } from '../../../base/domain/text/format.ts';
import type { InvariantResult, Sample, Tracker } from '../invariant.ts';
import type { StepBudget } from '../step-budget.ts';
import { Timeline, TRACKER_BYTES } from './timeline.ts';

const MINUTE_MS = 60_000;
/** Adding up this many buckets costs about as much as a step of CEL. */
const BUCKETS_PER_STEP = 20;
const NOT_SEEN = -1;
const [REQUESTS, ERRORS] = [0, 1];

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
  readonly #ring: Ring;
  readonly #timeline = new Timeline();
  /** The last minute with an entry in the timeline. */
  #notedMs = Number.NEGATIVE_INFINITY;

  /** @param budget the share of requests that may fail */
  constructor(budget: number, limits: readonly BurnLimit[]) {
    this.#budget = budget;
    this.#limits = limits;
    const buckets = Math.max(...limits.map(({ long }) => long)) + 1;
    this.#ring = new Ring({ stepMs: MINUTE_MS, buckets, columns: 2, empty: NOT_SEEN });
    this.bytes = TRACKER_BYTES + 2 * Float32Array.BYTES_PER_ELEMENT * buckets;
  }

  observe({ atMs, facts: { requestMinutes: fact } }: Sample, budget: StepBudget): InvariantResult {
    this.#ring.open(atMs);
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

  #take(atMs: number, minutes: readonly RequestMinute[]): void {
    const ring = this.#ring;
    const { newestMs } = ring;
    // Pods that send telemetry and report no request have served none.
    const current = { minute: newestMs / MINUTE_MS, requests: 0, errors: 0 };
    for (const { minute, requests, errors } of [...minutes, current]) {
      const timeMs = minute * MINUTE_MS;
      // A count that shrinks has lost a pod's account, or the whole ledger.
      if (timeMs > newestMs || Math.fround(requests) < ring.get(timeMs, REQUESTS)) continue;
      ring.set(timeMs, requests, REQUESTS);
      ring.set(timeMs, errors ?? 0, ERRORS);
    }
    if (this.#notedMs === newestMs) return;
    this.#notedMs = newestMs;
    const shortest = Math.min(...this.#limits.map(({ short }) => short));
    this.#timeline.add(atMs, `the error budget burns at ${windowText(this.#window(shortest))}`);
  }

  /** The current minute and so many before it. */
  #window(minutes: number): Window {
    let [requests, errors, observed] = [0, 0, 0];
    for (let age = minutes; age >= 0; age -= 1) {
      const timeMs = this.#ring.newestMs - age * MINUTE_MS;
      const counted = this.#ring.get(timeMs, REQUESTS);
      if (counted === NOT_SEEN) continue;
      requests += counted;
      errors += this.#ring.get(timeMs, ERRORS);
      observed += 1;
    }
    const seen = observed / (minutes + 1);
    const burn = requests === 0 ? 0 : ((errors / requests) * seen) / this.#budget;
    return { minutes, requests, errors, seen, burn };
  }
}
