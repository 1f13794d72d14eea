// SPDX-License-Identifier: Apache-2.0
/** Follows the counters of one target from scrape to scrape, and decides which growth can be believed. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { CounterFault } from '../../base/domain/telemetry/ignored-counters.ts';
import {
  growthOf,
  type ScrapedSeries,
  type Series,
  someCounter,
  type Totals,
  totalsOf,
  withLiveSpellings,
  withMissing,
  withSoundBuckets,
} from './growth.ts';
import { countOf, type Interval, OneProcess } from './one-process.ts';
import { Reloads } from './reloads.ts';

/** No target counts more in a millisecond. */
const MOST_PER_MS = 100_000;
/** A target is ignored for this long after it was seen to be scraped twice, or to count the impossible. */
const IGNORED_MS = 300_000;
/** Exporters that set the times of their samples take up to this long for one scrape. */
const SAME_SCRAPE_MS = 100;
/** How often the series of a pod must advance at two times, without once having the same. */
const OUT_OF_STEP = { clear: 2, unclear: 8 } as const;

/** What Prometheus has of a target at one time. */
export interface Reading {
  /** When its newest and its oldest series were scraped. */
  readonly timeMs: UnixMs;
  readonly oldestMs: UnixMs;
  readonly series: ScrapedSeries;
}

/** What a target counted between two scrapes. */
export interface Counted {
  readonly fromMs: UnixMs;
  readonly timeMs: UnixMs;
  readonly series: readonly Series[];
}

/** The totals of one scrape. */
export interface Snapshot {
  readonly timeMs: UnixMs;
  readonly totals: Totals;
}

/** What is known of a target when it is found. */
interface Found {
  /** Its series count requests, and not CPU time. */
  readonly countsRequests: boolean;
  /** Prometheus scrapes the pod that the series are about, so they all have the time of that scrape. */
  readonly isScrapedPod: boolean;
  readonly hasJustAppeared: boolean;
  /** It is one pod of a proxy, which is one process, and may reset its counters at each reload. */
  readonly isProxyPod?: boolean;
}

export class Counters {
  readonly #process: OneProcess | null;
  readonly isScrapedPod: boolean;
  #last: Snapshot & Pick<Reading, 'oldestMs'>;
  #previous: Snapshot | null = null;
  #outOfStep = 0;
  readonly #reloads: Reloads | null;
  #ignored: { readonly fault: CounterFault; readonly untilMs: UnixMs } | null = null;

  constructor({ timeMs, oldestMs, series }: Reading, found: Found) {
    const live = new Map([...series].map(([key, each]) => [key, withLiveSpellings(each)]));
    const totals = totalsOf(live);
    this.#last = { timeMs, oldestMs, totals };
    this.isScrapedPod = found.isScrapedPod;
    this.#reloads = found.isProxyPod ? new Reloads() : null;
    this.#process =
      found.countsRequests && !found.isProxyPod
        ? new OneProcess(totals, found.hasJustAppeared)
        : null;
  }

  /** Why nothing is counted; `null`: nothing is wrong. */
  get fault(): CounterFault | null {
    const { timeMs } = this.#last;
    if (this.#ignored !== null && timeMs < this.#ignored.untilMs) return this.#ignored.fault;
    return this.#process?.isShared(timeMs) ? 'SharedPort' : null;
  }

  /** The last two scrapes; none if a counter fell between them. */
  get snapshots(): readonly Snapshot[] {
    return this.#previous === null ? [] : [this.#previous, this.#last];
  }

  /** Takes a newer scrape, and returns the intervals that count now, oldest first. */
  advance(reading: Reading): readonly Counted[] {
    const [last, { timeMs, oldestMs }] = [this.#last, reading];
    const series = new Map(
      [...reading.series].map(([key, each]) => [
        key,
        withLiveSpellings(each, last.totals.get(key)),
      ]),
    );
    const isReset = this.#reloads?.isReset(series, last.totals, timeMs - last.timeMs);
    const before: Totals = isReset ? new Map() : last.totals;
    const grown = growthOf(series, before);
    const hasFallen = someCounter(grown, (value) => value < 0);
    const after = hasFallen ? totalsOf(series) : withMissing(series, before);
    const interval = { fromMs: last.timeMs, timeMs, grown, before, after };
    this.#last = { timeMs, oldestMs, totals: after };
    this.#previous = hasFallen || isReset || !this.isScrapedPod ? null : last;
    this.#checkTimes(last.oldestMs);
    if (hasFallen) this.#process?.fell(interval);
    if (hasFallen || this.#isImpossible(interval) || this.#isRelabeled(interval)) return [];
    const counted = this.#process?.grew(interval) ?? [interval];
    return (this.fault === null ? counted : []).map((each) => ({
      fromMs: each.fromMs,
      timeMs: each.timeMs,
      series: withSoundBuckets(each.grown, each.after),
    }));
  }

  /**
   * Prometheus scrapes each target at its own time. So a pod whose series keep advancing at two times is two targets,
   * which the query has added up.
   */
  #checkTimes(oldestBeforeMs: UnixMs): void {
    const { timeMs, oldestMs } = this.#last;
    const [aheadMs, stepMs] = [timeMs - oldestMs, oldestMs - oldestBeforeMs];
    if (aheadMs <= SAME_SCRAPE_MS) this.#outOfStep = 0;
    // Series that are no longer written fall further and further behind.
    if (!this.isScrapedPod || aheadMs <= SAME_SCRAPE_MS || aheadMs > stepMs + SAME_SCRAPE_MS)
      return;
    this.#outOfStep += 1;
    // A scrape that remote write has delivered in part is one scrape interval ahead, but seldom at every poll.
    const mayBePartial =
      Math.abs(stepMs - aheadMs * Math.round(stepMs / aheadMs)) <= SAME_SCRAPE_MS;
    if (this.#outOfStep >= (mayBePartial ? OUT_OF_STEP.unclear : OUT_OF_STEP.clear))
      this.#ignore('ScrapedTwice');
  }

  #isImpossible({ fromMs, timeMs, grown }: Interval): boolean {
    const isImpossible = someCounter(grown, (value) => value > MOST_PER_MS * (timeMs - fromMs));
    if (isImpossible) this.#ignore('ImpossibleGrowth');
    return isImpossible;
  }

  /** Series that get other labels come with all that they have ever counted, while Prometheus repeats the old ones. */
  #isRelabeled({ before, grown }: Interval): boolean {
    const { timeMs, oldestMs } = this.#last;
    const total = countOf(before);
    return timeMs - oldestMs > SAME_SCRAPE_MS && total > 0 && countOf(grown) >= total;
  }

  #ignore(fault: CounterFault): void {
    this.#ignored = { fault, untilMs: this.#last.timeMs + IGNORED_MS };
  }
}
