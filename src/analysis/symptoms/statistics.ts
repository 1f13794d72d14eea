// SPDX-License-Identifier: Apache-2.0
/** The statistics by which the durations of requests are compared. */
import { WARM_UP } from '../../base/domain/evidence/warm-up.ts';
import type { Tally } from '../histograms/tally.ts';

/** The baseline of a statistic, and the duration above which a request is slow. */
export interface LatencyBounds {
  readonly usualMs: number;
  readonly boundMs: number;
}

/** Returns whether other statistics support a slow value. @param usualMs infinite without a baseline */
type Confirmation = (requests: Tally, usualMs: (of: Statistic) => number) => boolean;

/** How a statistic is used with one kind of histogram. */
interface Role {
  /** Of several statistics that are slow, the one with the lowest rank is reported. */
  readonly rank: number;
  /** If set, the statistic can mislead alone. */
  readonly confirmation?: Confirmation;
}

export interface Statistic {
  readonly name: 'p95' | 'p50' | 'mean' | 'p90';
  /** The share of the requests that may be slow. */
  readonly limit: number;
  /** All requests of a slice count as slow if its value is, so their share says nothing. */
  readonly judgesWholeSlice: boolean;
  /** The series of Prometheus' history that fills its baseline. */
  readonly history?: 'p95Ms' | 'p50Ms';
  /** `null`: it is not tested. @param isCoarse the histograms have been too coarse for percentiles */
  role(isCoarse: boolean): Role | null;
  /** The effective sample size; 0 if this statistic cannot be computed. */
  samples(requests: Tally, lengthMs?: number): number;
  /** An upper bound of the statistic. */
  levelMs(requests: Tally): number;
  /** The value to show; `null`: the telemetry does not support one. */
  shownMs(requests: Tally): number | null;
  shareAbove(requests: Tally, boundMs: number): number;
  /**
   * The share of slow requests, excluding those that the warm-up allowance covers.
   * @param warming the requests that pods served while warming up
   */
  beyondWarmUp(requests: Tally, warming: Tally | undefined, bounds: LatencyBounds): number;
}

const allowedMs = ({ usualMs, boundMs }: LatencyBounds): number =>
  Math.max(boundMs, WARM_UP.timesSlower * usualMs);

const percentile = (name: 'p95' | 'p50', share: number, limit: number): Statistic => ({
  name,
  limit,
  judgesWholeSlice: false,
  history: `${name}Ms`,
  // Wide buckets say more about the median than about the tail.
  role: (isCoarse) => ({ rank: isCoarse ? share : 1 - share }),
  samples: ({ isTimed, samples }) => (isTimed ? samples : 0),
  levelMs: (requests) => requests.quantileMs(share),
  shownMs: (requests) => requests[requests.isMeasured ? 'estimateMs' : 'quantileMs'](share),
  shareAbove: (requests, boundMs) => requests.shareAbove(boundMs),
  beyondWarmUp: (requests, warming, bounds) => {
    const slow = requests.shareAbove(bounds.boundMs);
    if (warming === undefined || slow === 0) return slow;
    const covered = warming.shareAbove(bounds.boundMs) - warming.shareAbove(allowedMs(bounds));
    return Math.max(0, slow - (warming.calls * covered) / requests.calls);
  },
});

export const P95 = percentile('p95', 0.95, 0.1);

/** One slow request can raise the mean of any number. At this weight, three slow means in a row raise an alarm. */
const MEAN_SAMPLES = 10;

/** For histograms without buckets, or with too wide ones: all requests of a slice count as slow if their mean is. */
export const MEAN: Statistic = {
  name: 'mean',
  limit: 0.75,
  judgesWholeSlice: true,
  role: (isCoarse) => (isCoarse ? { rank: 0 } : null),
  samples: ({ meanMs, samples }) => (meanMs === null ? 0 : Math.min(MEAN_SAMPLES, samples)),
  levelMs: ({ meanMs }) => meanMs ?? 0,
  shownMs: ({ meanMs }) => meanMs,
  shareAbove: ({ meanMs }, boundMs) => Number((meanMs ?? 0) > boundMs),
  beyondWarmUp: ({ meanMs, calls }, warming, bounds) => {
    const coldMs = Math.min(warming?.meanMs ?? 0, allowedMs(bounds));
    const coveredMs = ((warming?.calls ?? 0) * Math.max(0, coldMs - bounds.usualMs)) / calls;
    return Number((meanMs ?? 0) - coveredMs > bounds.boundMs);
  },
};

/** The rise of the mean that confirms an interpolated percentile. */
const CONFIRMING_FACTOR = 1.5;
/** A slice counts for one sample in this time at most, so that p90 must stay slow for 90 s. */
const P90_SAMPLE_MS = 3_000;

/**
 * For histograms with narrow buckets. By their bounds alone, a percentile must rise up to sixfold to have doubled for
 * certain. This one is interpolated instead, so it also jumps when durations barely cross the bound of a bucket, or when
 * a usual slow tenth grows a little. The mean must have risen too, and p90 must have left the bucket of the usual p95.
 */
const P90: Statistic = {
  name: 'p90',
  limit: MEAN.limit,
  judgesWholeSlice: true,
  role: () => ({
    rank: 1,
    confirmation: (requests, usualMs) =>
      requests.isMeasured &&
      MEAN.levelMs(requests) > CONFIRMING_FACTOR * usualMs(MEAN) &&
      P90.levelMs(requests) > usualMs(P95),
  }),
  samples: (requests, lengthMs = Number.POSITIVE_INFINITY) =>
    requests.estimateMs(0.9) === null
      ? 0
      : Math.min(MEAN.samples(requests), lengthMs / P90_SAMPLE_MS),
  levelMs: (requests) => requests.estimateMs(0.9) ?? 0,
  shownMs: (requests) => requests.estimateMs(0.9),
  shareAbove: (requests, boundMs) => Number((requests.estimateMs(0.9) ?? 0) > boundMs),
  beyondWarmUp: (requests, warming, bounds) =>
    P90.shareAbove(requests, (warming?.calls ?? 0) > 0 ? allowedMs(bounds) : bounds.boundMs),
};

/** Returns whether a statistic is tested, and needs no other to confirm it. */
export const standsAlone = (statistic: Statistic, isCoarse: boolean): boolean => {
  const role = statistic.role(isCoarse);
  return role !== null && role.confirmation === undefined;
};

export const STATISTICS: readonly Statistic[] = [P95, percentile('p50', 0.5, 0.75), MEAN, P90];
