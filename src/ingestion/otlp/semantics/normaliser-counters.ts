// SPDX-License-Identifier: Apache-2.0
import { REJECTIONS, type Rejection } from './rejections.ts';

/** Totals of a normaliser: what came, what was used, and why the rest was not. */
export interface NormaliserCounters {
  dataPoints: number;
  spans: number;
  logRecords: number;
  gauges: number;
  /** Points of canonical series. */
  metricPoints: number;
  /** Server spans, and points of the histograms that count requests. */
  requestIncrements: number;
  /** Items rejected, by reason; the sender was told. */
  rejected: Record<Rejection, number>;
  /** Points whose name nothing downstream uses, or whose kind is not the one its name should have. */
  unused: number;
  /** Items of use whose resource names no pod. */
  unidentified: number;
  /** Resources whose `k8s.*` claims were dropped: their sender may not speak for that namespace. */
  cutOff: number;
  noRecordedValue: number;
  /** Points and log records that had come before, or late behind a newer one of their series. */
  duplicates: number;
  /** Points of an older name or a wider scope, where a better one reports the same. */
  superseded: number;
  /** Points of a second writer of one series. */
  overlapping: number;
  /** Histograms of which only the count is used: their parts contradict each other, or the unit is unknown. */
  inconsistent: number;
  /** Exceptions that a span and a log record told of, or that came before; each counts once. */
  repeatedExceptions: number;
  /** First points that only set the base of a counter. */
  baselines: number;
  /** Series and resources forgotten because the table was full. */
  evicted: number;
  /** Spans whose sampling threshold is malformed or out of range; they count as one. */
  unusableWeights: number;
  /** Fields of profiles in other signals, treated as absent. */
  stringIndexes: number;
  /** Names and values of spans that found no room among the decoder's symbols; they are compared as texts. */
  symbolOverflows: number;
}

/** Builds counters that are all zero. */
export const createNormaliserCounters = (): NormaliserCounters => ({
  dataPoints: 0,
  spans: 0,
  logRecords: 0,
  gauges: 0,
  metricPoints: 0,
  requestIncrements: 0,
  rejected: Object.fromEntries(Object.keys(REJECTIONS).map((reason) => [reason, 0])) as Record<
    Rejection,
    number
  >,
  unused: 0,
  unidentified: 0,
  cutOff: 0,
  noRecordedValue: 0,
  duplicates: 0,
  superseded: 0,
  overlapping: 0,
  inconsistent: 0,
  repeatedExceptions: 0,
  baselines: 0,
  evicted: 0,
  unusableWeights: 0,
  stringIndexes: 0,
  symbolOverflows: 0,
});
