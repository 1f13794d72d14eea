// SPDX-License-Identifier: Apache-2.0
/** The statistics by which the durations of requests are compared. */
import { WARM_UP } from '../../base/domain/warm-up.ts';
import type { Tally } from '../histograms/tally.ts';

/** What is usual for a statistic, and above which duration a request is slow. */
export interface Yardstick {
  readonly usualMs: number;
  readonly boundMs: number;
}

/** One way to compare durations. */
export interface Statistic {
  readonly name: 'p95' | 'p50' | 'mean';
  /** The share of the requests that may be slow. */
  readonly limit: number;
  /** How many observations some requests amount to; 0: they cannot be compared this way. */
  samples(requests: Tally): number;
  /** The most that it can be. */
  levelMs(requests: Tally): number;
  /** The value to show; `null`: the telemetry does not support one. */
  shownMs(requests: Tally): number | null;
  shareAbove(requests: Tally, boundMs: number): number;
  /**
   * The share of slow requests without those that the warm-up allowance covers.
   * @param warming those of the requests that pods served while they warmed up
   */
  beyondWarmUp(requests: Tally, warming: Tally | undefined, yardstick: Yardstick): number;
}

const allowedMs = ({ usualMs, boundMs }: Yardstick): number =>
  Math.max(boundMs, WARM_UP.timesSlower * usualMs);

const percentile = (name: Statistic['name'], share: number, limit: number): Statistic => ({
  name,
  limit,
  samples: ({ isTimed, samples }) => (isTimed ? samples : 0),
  levelMs: (requests) => requests.quantileMs(share),
  shownMs: (requests) => requests[requests.isMeasured ? 'estimateMs' : 'quantileMs'](share),
  shareAbove: (requests, boundMs) => requests.shareAbove(boundMs),
  beyondWarmUp: (requests, warming, yardstick) => {
    const slow = requests.shareAbove(yardstick.boundMs);
    if (warming === undefined || slow === 0) return slow;
    const covered =
      warming.shareAbove(yardstick.boundMs) - warming.shareAbove(allowedMs(yardstick));
    return Math.max(0, slow - (warming.calls * covered) / requests.calls);
  },
});

/** The tail of the durations. */
export const P95 = percentile('p95', 0.95, 0.1);

/** One slow request can raise the mean of any number. At this weight, three slow means in a row raise an alarm. */
const MEAN_SAMPLES = 10;

/** For histograms without buckets, or with too wide ones: all requests of a slice count as slow if their mean is. */
export const MEAN: Statistic = {
  name: 'mean',
  limit: 0.75,
  samples: ({ meanMs, samples }) => (meanMs === null ? 0 : Math.min(MEAN_SAMPLES, samples)),
  levelMs: ({ meanMs }) => meanMs ?? 0,
  shownMs: ({ meanMs }) => meanMs,
  shareAbove: ({ meanMs }, boundMs) => Number((meanMs ?? 0) > boundMs),
  beyondWarmUp: ({ meanMs, calls }, warming, yardstick) => {
    const coldMs = Math.min(warming?.meanMs ?? 0, allowedMs(yardstick));
    const coveredMs = ((warming?.calls ?? 0) * Math.max(0, coldMs - yardstick.usualMs)) / calls;
    return Number((meanMs ?? 0) - coveredMs > yardstick.boundMs);
  },
};

/** The tail, the bulk, and the mean. */
export const STATISTICS: readonly Statistic[] = [P95, percentile('p50', 0.5, 0.75), MEAN];
