// SPDX-License-Identifier: Apache-2.0
/**
 * A few figures of what one metric says of some pods together. They are known only while nobody is missing: a
 * highest value without that of the pod which fell silent would be wrong just when it matters.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import { type Fact, known, unknown } from '../../base/domain/fact.ts';
import { countFigure, type Figures, isLongEnough, rateOf } from '../../base/domain/measured.ts';
import type { Distribution } from '../../base/domain/metrics.ts';
import { Histogram } from '../histograms/histogram.ts';
import type { EntityKey } from './entity.ts';
import type { MetricView, Selector, Window } from './metric-view.ts';
import type { Speaker } from './speakers.ts';

/** What is asked for. */
export type Metric = Omit<Selector, 'entity'>;

interface Levels {
  readonly kind: 'levels';
  /** Of each series, oldest first. */
  readonly series: readonly (readonly number[])[];
}

interface Counts {
  readonly kind: 'counts';
  readonly count: number;
  readonly perSecond: number;
  readonly coveredMs: number;
  readonly parts: readonly Distribution[];
}

/** `absent`: nothing ever came; `begun`: only the first total of a counter; `silent`: nothing comes any more. */
type Said = Levels | Counts | { readonly kind: 'absent' | 'begun' | 'silent' | 'contested' };

const levelsOf = (readings: ReturnType<MetricView['levelsOver']>): Said => {
  if (readings.some(({ last }) => !last.known && last.reason === 'contested')) {
    return { kind: 'contested' };
  }
  // One series of several may have ended, as that of a connection that was closed.
  const series = readings
    .filter(({ last, values }) => last.known && values.length > 0)
    .map(({ values }) => values.map(({ value }) => value));
  return series.length === 0 ? { kind: 'silent' } : { kind: 'levels', series };
};

const countsOf = (
  view: MetricView,
  entities: readonly EntityKey[],
  metric: Metric,
  window: Window,
): Said => {
  const { quantity } = metric;
  let [isSilent, hasBegun] = [false, false];
  const told = entities.flatMap((entity) => {
    // By all its series: what never happened has none of its own, and is 0.
    const rate = view.rate({ entity, quantity }, window);
    if (rate.known) return [{ entity, coveredMs: rate.coveredMs }];
    hasBegun ||= rate.reason === 'gap';
    isSilent ||= rate.reason !== 'absent' && rate.reason !== 'gap';
    return [];
  });
  if (told.length === 0) return { kind: isSilent ? 'silent' : hasBegun ? 'begun' : 'absent' };
  const sums = told.map(({ entity, coveredMs }) => {
    const counts = view.counts({ ...metric, entity }, window);
    const count = counts.reduce((sum, each) => sum + each.count, 0);
    return { count, perSecond: count / (coveredMs / 1_000) };
  });
  return {
    kind: 'counts',
    count: sums.reduce((sum, each) => sum + each.count, 0),
    perSecond: sums.reduce((sum, each) => sum + each.perSecond, 0),
    coveredMs: Math.max(...told.map(({ coveredMs }) => coveredMs)),
    parts: told.flatMap(({ entity }) => view.distributions({ ...metric, entity }, window)),
  };
};

const ask = (view: MetricView, { entities }: Speaker, metric: Metric, window: Window): Said => {
  const readings = entities.flatMap((entity) => view.levelsOver({ ...metric, entity }, window));
  return readings.length > 0 ? levelsOf(readings) : countsOf(view, entities, metric, window);
};

const figuresOfLevels = (said: readonly Levels[]): Figures => {
  const series = said.flatMap((each) => each.series);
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
 * Gives the figures of what was counted; without anything no percentile is above 0.
 * @param isPartial the counter of a pod has only begun
 */
const figuresOfCounts = (said: readonly Counts[], window: Window, isPartial: boolean): Figures => {
  const windowMs = window.toMs - window.fromMs;
  const observedMs = isPartial ? 0 : Math.max(...said.map(({ coveredMs }) => coveredMs));
  const count = said.reduce((sum, each) => sum + each.count, 0);
  const perSecond = said.reduce((sum, each) => sum + each.perSecond, 0);
  const histogram = Histogram.of(said.flatMap((each) => each.parts));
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

/** Adds up what a metric says of some pods in a window, or says who is missing. */
export const measure = (
  view: MetricView,
  speakers: readonly Speaker[],
  metric: Metric,
  window: Window,
): Fact<Figures> => {
  const answers = speakers.map((speaker) => ({
    speaker,
    said: ask(view, speaker, metric, window),
  }));
  const kinds = answers.map(({ said }) => said.kind);
  const levels = answers.flatMap(({ said }) => (said.kind === 'levels' ? [said] : []));
  const counts = answers.flatMap(({ said }) => (said.kind === 'counts' ? [said] : []));
  const of = `of ${speakers.length} pods`;
  if (kinds.includes('contested')) {
    return unknown(`senders report conflicting values for \`${metric.quantity}\``);
  }
  if (levels.length + counts.length === 0)
    return unknown(`\`${metric.quantity}\` is not received from any sender`);
  const missing = answers.filter(
    ({ speaker: { isReady, isYoung }, said: { kind } }) =>
      isReady &&
      (kind === 'silent' ||
        ((kind === 'absent' || kind === 'begun') && levels.length > 0 && !isYoung)),
  );
  if (missing.length > 0) {
    return unknown(`\`${metric.quantity}\` is not received from ${missing.length} ${of}`);
  }
  const isPartial = answers.some(({ speaker, said }) => speaker.isReady && said.kind === 'begun');
  const figures =
    levels.length > 0 ? figuresOfLevels(levels) : figuresOfCounts(counts, window, isPartial);
  return known(figures, window.toMs, 'telemetry');
};

/** Adds up what was counted in the logs of some pods in a window. @param heardMs since when they are heard */
export const countLogs = (
  view: MetricView,
  speakers: readonly Speaker[],
  metric: Metric,
  { heardMs, ...window }: Window & { readonly heardMs: UnixMs },
): Figures => {
  const countIn = (within: Window): number =>
    speakers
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
