// SPDX-License-Identifier: Apache-2.0
/**
 * Statistics of one metric over a set of pods. They are unknown while a pod is missing: a maximum without the pod that
 * fell silent would be wrong just when it matters.
 */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  countFigure,
  type Figures,
  isLongEnough,
  rateOf,
} from '../../base/domain/telemetry/measured.ts';
import { type Distribution, declaredTypeOf } from '../../base/domain/telemetry/metrics.ts';
import { Histogram } from '../histograms/histogram.ts';
import type { EntityKey } from './entity.ts';
import type { MetricView, MetricWindow, Selector } from './metric-view.ts';
import type { PodEntities } from './pod-entities.ts';

export type Metric = Omit<Selector, 'entity'>;

interface Levels {
  readonly kind: 'levels';
  /** The values of each series, oldest first. */
  readonly series: readonly (readonly number[])[];
}

interface Counts {
  readonly kind: 'counts';
  readonly count: number;
  readonly perSecond: number;
  readonly coveredMs: number;
  readonly parts: readonly Distribution[];
}

/** `absent`: never reported; `begun`: only the first total of a counter; `silent`: no longer reported. */
type PodResult = Levels | Counts | { readonly kind: 'absent' | 'begun' | 'silent' | 'contested' };

const levelsOf = (readings: ReturnType<MetricView['levelsOver']>): PodResult => {
  if (readings.some(({ last }) => !last.known && last.reason === 'contested')) {
    return { kind: 'contested' };
  }
  // One of several series may have ended, such as that of a closed connection.
  const series = readings
    .filter(({ last, values }) => last.known && values.length > 0)
    .map(({ values }) => values.map(({ value }) => value));
  return series.length === 0 ? { kind: 'silent' } : { kind: 'levels', series };
};

const countsOf = (
  view: MetricView,
  entities: readonly EntityKey[],
  metric: Metric,
  window: MetricWindow,
): PodResult => {
  const { quantity } = metric;
  let [isSilent, hasBegun] = [false, false];
  const reporting = entities.flatMap((entity) => {
    // Check all series of the quantity: an event that never happened has no series of its own, and counts 0.
    const rate = view.rate({ entity, quantity }, window);
    if (rate.known) return [{ entity, coveredMs: rate.coveredMs }];
    hasBegun ||= rate.reason === 'gap';
    isSilent ||= rate.reason !== 'absent' && rate.reason !== 'gap';
    return [];
  });
  if (reporting.length === 0) return { kind: isSilent ? 'silent' : hasBegun ? 'begun' : 'absent' };
  const sums = reporting.map(({ entity, coveredMs }) => {
    const counts = view.counts({ ...metric, entity }, window);
    const count = counts.reduce((sum, each) => sum + each.count, 0);
    return { count, perSecond: count / (coveredMs / 1_000) };
  });
  return {
    kind: 'counts',
    count: sums.reduce((sum, each) => sum + each.count, 0),
    perSecond: sums.reduce((sum, each) => sum + each.perSecond, 0),
    coveredMs: Math.max(...reporting.map(({ coveredMs }) => coveredMs)),
    parts: reporting.flatMap(({ entity }) => view.distributions({ ...metric, entity }, window)),
  };
};

const readPod = (
  view: MetricView,
  { entities }: PodEntities,
  metric: Metric,
  window: MetricWindow,
): PodResult => {
  const readings = entities.flatMap((entity) => view.levelsOver({ ...metric, entity }, window));
  return readings.length > 0 ? levelsOf(readings) : countsOf(view, entities, metric, window);
};

const summarizeLevels = (result: readonly Levels[]): Figures => {
  const series = result.flatMap((each) => each.series);
  let [min, max, total, count] = [Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 0, 0];
  for (const value of series.flat()) {
    min = Math.min(min, value);
    max = Math.max(max, value);
    total += value;
    count += 1;
  }
  const sum = series.reduce((before, values) => before + (values.at(-1) ?? 0), 0);
  return { min, avg: total / count, max, sum };
};

/**
 * With a count of 0, the mean and all percentiles are 0.
 * @param isPartial some pod's counter has only just begun
 */
const summarizeCounts = (
  result: readonly Counts[],
  window: MetricWindow,
  isPartial: boolean,
): Figures => {
  const windowMs = window.toMs - window.fromMs;
  const observedMs = isPartial ? 0 : Math.max(...result.map(({ coveredMs }) => coveredMs));
  const count = result.reduce((sum, each) => sum + each.count, 0);
  const perSecond = result.reduce((sum, each) => sum + each.perSecond, 0);
  const histogram = Histogram.of(result.flatMap((each) => each.parts));
  const percentile = (share: number) => {
    const found = histogram.percentile(share);
    return count === 0 ? 0 : found && (found.value ?? { low: found.low, high: found.high });
  };
  return {
    count: countFigure(count, observedMs, windowMs),
    perSecond: isLongEnough(observedMs, windowMs) ? perSecond : null,
    mean: count === 0 ? 0 : histogram.mean,
    p50: percentile(0.5),
    p95: percentile(0.95),
    p99: percentile(0.99),
  };
};

/** No rule can be checked against the chart, and an attribute that is not kept would select nothing, which counts as 0. */
const undeclaredLabel = (
  view: MetricView,
  pods: readonly PodEntities[],
  { quantity, attributes = {} }: Metric,
  window: MetricWindow,
): string | undefined => {
  if (declaredTypeOf(quantity) !== 'counter') return undefined;
  const all = pods.flatMap(({ entities }) =>
    entities.flatMap((entity) => view.counts({ entity, quantity }, window)),
  );
  const kept = new Set(
    all.flatMap((each) => each.attributes.flatMap(([key, value]) => (value === '' ? [] : key))),
  );
  return Object.keys(attributes).find((key) => !kept.has(key));
};

/** Aggregates a metric over pods in a window, or returns why it is unknown. */
export const measure = (
  view: MetricView,
  pods: readonly PodEntities[],
  metric: Metric,
  window: MetricWindow,
): Fact<Figures> => {
  const answers = pods.map((pod) => ({
    pod,
    result: readPod(view, pod, metric, window),
  }));
  const kinds = answers.map(({ result }) => result.kind);
  const levels = answers.flatMap(({ result }) => (result.kind === 'levels' ? [result] : []));
  const counts = answers.flatMap(({ result }) => (result.kind === 'counts' ? [result] : []));
  const of = `of ${pods.length} pods`;
  if (kinds.includes('contested')) {
    return unknown(`senders report conflicting values for \`${metric.quantity}\``);
  }
  if (levels.length + counts.length === 0)
    return unknown(`\`${metric.quantity}\` is not received from any sender`);
  const label = undeclaredLabel(view, pods, metric, window);
  if (label !== undefined)
    return unknown(
      `\`${metric.quantity}\` has no label \`${label}\`: check \`labels\` in its declaration`,
    );
  const missing = answers.filter(
    ({ pod: { isReady, isYoung }, result: { kind } }) =>
      isReady &&
      (kind === 'silent' ||
        ((kind === 'absent' || kind === 'begun') && levels.length > 0 && !isYoung)),
  );
  if (missing.length > 0) {
    return unknown(`\`${metric.quantity}\` is not received from ${missing.length} ${of}`);
  }
  const isPartial = answers.some(({ pod, result }) => pod.isReady && result.kind === 'begun');
  const summary =
    levels.length > 0 ? summarizeLevels(levels) : summarizeCounts(counts, window, isPartial);
  return known(summary, window.toMs, 'telemetry');
};

/** Adds up the log records of pods in a window. @param heardMs since when their telemetry arrives */
export const countLogs = (
  view: MetricView,
  pods: readonly PodEntities[],
  metric: Metric,
  { heardMs, ...window }: MetricWindow & { readonly heardMs: UnixMs },
): Figures => {
  const countIn = (within: MetricWindow): number =>
    pods
      .flatMap(({ entities }) =>
        entities.flatMap((entity) => view.counts({ ...metric, entity }, within)),
      )
      .reduce((sum, each) => sum + each.count, 0);
  const { fromMs, toMs } = window;
  const count = countIn(window);
  const observed = heardMs > fromMs ? countIn({ fromMs: heardMs, toMs }) : count;
  const { observedMs, perSecond } = rateOf(
    observed,
    toMs - Math.max(fromMs, heardMs),
    toMs - fromMs,
  );
  return { count: countFigure(count, observedMs, toMs - fromMs), perSecond };
};
