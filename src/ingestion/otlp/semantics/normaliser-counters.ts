// SPDX-License-Identifier: Apache-2.0
import { REJECTIONS, type Rejection } from './rejections.ts';

/** Totals of a normaliser: what came, what was used, and why the rest was not. */
export const createNormaliserCounters = () => ({
  dataPoints: 0,
  spans: 0,
  logRecords: 0,
  gauges: 0,
  /** Points of canonical series. */
  metricPoints: 0,
  /** Server spans, and points of the histograms that count requests. */
  requestIncrements: 0,
  /** Items rejected, by reason; the sender was told. */
  rejected: Object.fromEntries(Object.keys(REJECTIONS).map((reason) => [reason, 0])) as Record<
    Rejection,
    number
  >,
  /** Points whose name nothing downstream uses, or whose kind is not the one its name should have. */
  unused: 0,
  /** Items of use whose resource names no pod. */
  unidentified: 0,
  /** Resources whose `k8s.*` claims were dropped: their sender may not speak for that namespace. */
  cutOff: 0,
  noRecordedValue: 0,
  /** Points and log records that had come before, or late behind a newer one of their series. */
  duplicates: 0,
  /** Points of an older name or a wider scope, where a better one reports the same. */
  superseded: 0,
  /** Points of a second writer of one series. */
  overlapping: 0,
  /** Histograms of which only the count is used: their parts contradict each other, or the unit is unknown. */
  inconsistent: 0,
  /** Exceptions that a span and a log record told of, or that came before; each counts once. */
  repeatedExceptions: 0,
  /** First points that only set the base of a counter. */
  baselines: 0,
  /** Series and resources forgotten because the table was full. */
  evicted: 0,
  /** Spans whose sampling threshold is malformed or out of range; they count as one. */
  unusableWeights: 0,
  /** Fields of profiles in other signals, treated as absent. */
  stringIndexes: 0,
  /** Names and values of spans that found no room among the decoder's symbols; they are compared as texts. */
  symbolOverflows: 0,
});

export type NormaliserCounters = ReturnType<typeof createNormaliserCounters>;
