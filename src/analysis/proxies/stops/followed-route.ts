// SPDX-License-Identifier: Apache-2.0
/** Decides whether the good responses of one route have stopped, and when they are back. */

import type { RouteRule, WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { StoppedRoute, StopSign } from '../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  type Counted,
  DENIED,
  FAILED,
  GOOD,
  LIMITED,
  outcomeOf,
  Responses,
  STEADY,
} from '../../requests/responses/responses.ts';
import type { ReverseProxy } from '../proxy.ts';

/** The longer windows are for routes with few requests. */
const WINDOWS_MS = [20_000, 40_000, 60_000];
const SHORTEST_MS = Math.min(...WINDOWS_MS);
const RECENT_MS = 60_000;
/** Of the usual good responses. Health checks may go on, and a browser that is denied a page requests none of its parts. */
const SHARE = { left: 0.1, lost: 0.1, lostAtOnce: 0.3, ofTotals: 0.3, back: 0.25 } as const;
/** In one window, above what is usual. */
const RISE = { responses: 4, deviations: 4 } as const;
/** A series that gets another name counts again after this many scrapes. */
const RENAMED_SCRAPES = 3;
/** How many responses a steady route misses by chance: almost never, seldom, and often. */
const MISSED = { certain: 20, unlikely: 10, chance: 3 } as const;
const SLACK_MS = 15_000;
const MAX_VOTES = 16;
/** HAProxy's class `4xx`, which includes a rate limit. */
const ANY_CLIENT_ERROR = 400;

export interface Serving {
  readonly proxy: ReverseProxy;
  readonly workload: WorkloadRef;
  readonly service: string;
  /** From spans, the one that matched. From metrics, all that lead to the Service. */
  readonly rules: readonly RouteRule[];
}

/** What is known from metrics of a route's proxy. */
export interface ProxyMetrics {
  readonly reportedMs: UnixMs;
  readonly totals: Responses | undefined;
}

type CalmRate = readonly [outcome: number, rate: number];

/** When good responses fell, and the rates a millisecond before that. */
interface Fall {
  readonly atMs: UnixMs;
  readonly good: number;
  readonly ofRoute: readonly CalmRate[];
  readonly ofTotals: readonly CalmRate[];
}

type Sighting = readonly [StopSign, seenMs: UnixMs];

const noiseOf = (expected: number): number => RISE.deviations * Math.sqrt(expected);

/**
 * Returns the shortest length for which each of the last `windows` is after a fall, and above its calm rate. A single
 * window must rise twice as far above the noise.
 */
const risenFor = (
  responses: Responses,
  [outcome, calm]: CalmRate,
  { atMs, good }: Fall,
  { share, windows = 2, leastMs = 0 }: { share: number; windows?: number; leastMs?: number },
): number | undefined =>
  WINDOWS_MS.filter((ms) => ms >= leastMs).find((ms) =>
    Array.from({ length: windows }, (_, age) => responses.untilMs - (age + 1) * ms).every(
      (fromMs) =>
        fromMs >= atMs &&
        responses.sum(outcome, fromMs, fromMs + ms) - calm * ms >=
          Math.max(RISE.responses, share * good * ms, (2 / windows) * noiseOf(calm * ms)),
    ),
  );

const calmRatesOf = (responses: Responses | undefined, atMs: UnixMs): readonly CalmRate[] =>
  responses ? [DENIED, FAILED].map((each) => [each, responses.calmRate(each, atMs)]) : [];

export class FollowedRoute {
  readonly responses = new Responses();
  readonly address: string;
  serving: Serving;
  stop: StoppedRoute | undefined;
  goodMs: UnixMs = 0;
  /** Of the present stop, or of the last one. */
  #fall: Fall | undefined;
  /** When that was found, or ended. */
  #changedMs: UnixMs = 0;
  #scrapeMs = 0;
  /** The majority of the recent denials. */
  #denial = { status: 0, isByProxy: false, votes: 0 };

  constructor(serving: Serving, address: string) {
    this.serving = serving;
    this.address = address;
  }

  add(counted: Counted, isByProxy = false): void {
    const { status, count, fromMs, toMs } = counted;
    this.responses.add(counted);
    if (count === 0) return;
    if (outcomeOf(status) === GOOD) [this.goodMs, this.#scrapeMs] = [toMs, toMs - fromMs];
    if (outcomeOf(status) !== DENIED) return;
    const denial = this.#denial;
    const isSame = denial.status === status && denial.isByProxy === isByProxy;
    denial.votes = Math.min(MAX_VOTES * count, denial.votes + (isSame ? count : -count));
    if (denial.votes < 0) this.#denial = { status, isByProxy, votes: -denial.votes };
  }

  isServing(nowMs: UnixMs): boolean {
    const sum = (outcome: number) =>
      this.responses.sum(outcome, nowMs - RECENT_MS - this.#scrapeMs);
    return this.stop === undefined && sum(GOOD) > SHARE.left * sum(DENIED);
  }

  /** @param proxyOf returns nothing if a lack of requests says nothing about this route */
  assess(nowMs: UnixMs, proxyOf: () => ProxyMetrics | undefined): void {
    const responses = this.responses;
    if (this.stop && this.#isBack()) [this.stop, this.#changedMs] = [undefined, responses.untilMs];
    const atMs = this.stop?.sinceMs ?? responses.fallMs(this.#changedMs);
    // The last report of a silent route does not move, so the clock counts for it, with time for a late scrape.
    if (Math.max(responses.untilMs, nowMs - SHORTEST_MS) - atMs < SHORTEST_MS) return;
    const metrics = proxyOf();
    const fall = this.stop ? this.#fall : this.#fallAt(atMs, metrics?.totals);
    if (fall === undefined) return;
    const seen =
      fall.ofRoute.map((calm) => this.#ofLoss(fall, calm)).find(Boolean) ??
      (metrics && this.#ofSilence(fall, metrics));
    if (seen === undefined) return;
    const [[sign, seenMs], { workload, service, proxy }] = [seen, this.serving];
    if (this.stop === undefined)
      [this.#fall, this.#changedMs] = [fall, Math.max(atMs, responses.untilMs)];
    this.stop = {
      workload,
      service,
      proxy: proxy.workload,
      address: this.address,
      sinceMs: atMs,
      latestMs: atMs + SLACK_MS + this.#scrapeMs + MISSED.chance / fall.good,
      isOfAllRoutes: false,
      ...this.stop,
      seenMs,
      sign,
      status: this.#denial.status,
    };
  }

  #fallAt(atMs: UnixMs, totals: Responses | undefined): Fall | undefined {
    // A pipeline may repeat the change before the route is steady again.
    if (this.#fall && atMs - this.#changedMs < STEADY.ms) return { ...this.#fall, atMs };
    const good = this.responses.steadyRate(atMs);
    if (good === 0) return undefined;
    const ofRoute = calmRatesOf(this.responses, atMs);
    return { atMs, good, ofRoute, ofTotals: calmRatesOf(totals, atMs) };
  }

  /**
   * Finds that denials, or failures, have taken the place of the good responses. If none of those is left, one window
   * shows it, and so one scrape. If a few go on, it takes two windows.
   */
  #ofLoss(fall: Fall, calm: CalmRate): Sighting | undefined {
    const [responses, { status, isByProxy }, [outcome]] = [this.responses, this.#denial, calm];
    const { untilMs } = responses;
    const sum = (column: number, ms: number) => responses.sum(column, untilMs - ms);
    const prevails = (ms: number): boolean =>
      2 * sum(outcome, ms) > sum(DENIED, ms) + sum(FAILED, ms) + sum(LIMITED, ms);
    const sign = outcome === FAILED ? 'failures' : isByProxy ? 'proxy' : 'backend';
    const atOnce = { share: SHARE.lostAtOnce, windows: 1, leastMs: MISSED.unlikely / fall.good };
    const oneMs = risenFor(responses, calm, fall, atOnce);
    if (oneMs && sum(GOOD, oneMs) === 0 && prevails(oneMs))
      return [sign, untilMs - MISSED.chance / fall.good];
    const ms = risenFor(responses, calm, fall, { share: SHARE.lost });
    if (ms === undefined || !prevails(2 * ms)) return undefined;
    const mayBeLimit = outcome === DENIED && status === ANY_CLIENT_ERROR;
    const left = mayBeLimit ? 0 : SHARE.left * Math.min(2 * ms * fall.good, sum(outcome, 2 * ms));
    return sum(GOOD, 2 * ms) <= left ? [sign, untilMs - ms - this.#scrapeMs] : undefined;
  }

  /** The series of a route that the proxy has dropped vanish, or stand still. */
  #ofSilence(fall: Fall, { reportedMs, totals }: ProxyMetrics): Sighting | undefined {
    const seenMs = reportedMs - RENAMED_SCRAPES * this.#scrapeMs;
    const isSilent =
      seenMs > fall.atMs &&
      (reportedMs - fall.atMs) * fall.good >= MISSED.certain &&
      [GOOD, DENIED, FAILED, LIMITED].every((each) => this.responses.sum(each, seenMs) === 0);
    if (!isSilent) return undefined;
    const share = SHARE.ofTotals;
    if (totals && fall.ofTotals.some((each) => risenFor(totals, each, fall, { share })))
      return ['totals', Math.min(seenMs, totals.untilMs)];
    const [, denied = Number.POSITIVE_INFINITY] = fall.ofTotals[0] ?? [];
    const isHidden = noiseOf(denied * RECENT_MS) > fall.good * RECENT_MS;
    // Silence alone does not keep a stop alive.
    return isHidden && seenMs - fall.atMs >= RECENT_MS && !this.stop ? ['none', seenMs] : undefined;
  }

  #isBack(): boolean {
    const responses = this.responses;
    const fromMs = Math.max(this.#changedMs, responses.untilMs - RECENT_MS);
    const usual = (this.#fall?.good ?? 0) * RECENT_MS;
    const lost = responses.sum(this.stop?.sign === 'failures' ? FAILED : DENIED, fromMs);
    return responses.sum(GOOD, fromMs) > Math.min(SHARE.back * usual, lost);
  }
}
