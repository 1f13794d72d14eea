// SPDX-License-Identifier: Apache-2.0

import { subtract } from '../../../../analysis/histograms/distribution.ts';
import { REQUEST_METRICS } from '../../../../analysis/requests/definition.ts';
import type { Distribution } from '../../../../base/domain/telemetry/metrics.ts';
import type { Columns } from '../../decode/columns.ts';
import { METRIC, NUMBER, TEMPORALITY } from '../../decode/metric-columns.ts';
import { nanoToMs } from '../batch-draft.ts';
import { isNameless } from '../identity-claim.ts';
import type { Context } from '../normaliser-state.ts';
import type { KnownSeries, MetricRow, SeriesState } from './known-series.ts';
import { emitLeakGauge } from './leak-gauge.ts';
import { readDistribution } from './point-distribution.ts';
import {
  comesFromOlderProcess,
  cumulativeStep,
  deltaStep,
  type PointTimes,
  type SeriesStep,
} from './series-step.ts';
import { convert } from './units.ts';

/** `DataPointFlags.NO_RECORDED_VALUE`. */
const NO_RECORDED_VALUE = 1;
/** One collection of an SDK takes less. */
const FIRST_READING_MS = 1_000;
/** How far ahead the clock of a sender may be. */
const SKEW_MS = 60_000;
/** Quantiles taken of one point of a summary. */
const MAX_QUANTILES = 32;
const TWO_32 = 4_294_967_296;

/** What points are used as. */
export type PointUse = 'level' | 'increment' | 'distribution';

/** A point with its series and its times. */
interface Found {
  readonly metric: MetricRow;
  readonly known: KnownSeries;
  readonly point: number;
  readonly times: PointTimes;
  readonly timeMs: number;
}

/** True when the sender says that it has no value any more. */
export const hasNoRecordedValue = (columns: Columns, point: number): boolean =>
  (columns.points.flags[point]! & NO_RECORDED_VALUE) !== 0;

/** Makes canonical points of a point of a known name; it has passed the rules that hold for any name. */
export const usePoint = (context: Context, row: MetricRow, use: PointUse, point: number): void => {
  const { draft, state, counters } = context;
  const { points } = draft.columns;
  const known = state.seriesOf(row.name).find(draft, row, point);
  if (known?.isForeign) draft.unheard.add(row.source);
  if (known === undefined || !known.isWanted) {
    counters.unused += 1;
    return;
  }
  const timeLo = points.timeLo[point]!;
  const timeHi = points.timeHi[point]!;
  const times = {
    startLo: points.startLo[point]!,
    startHi: points.startHi[point]!,
    timeLo,
    timeHi,
  };
  const { source, name } = known;
  const metric = source === row.source && name === row.name ? row : { ...row, source, name };
  const found: Found = { metric, known, point, times, timeMs: nanoToMs(timeLo, timeHi) };
  if (hasNoRecordedValue(draft.columns, point)) {
    counters.noRecordedValue += 1;
    close(context, found);
  } else if (use === 'level') useLevel(context, found);
  else if (use === 'increment') useCounter(context, found);
  else useDistribution(context, found);
};

const close = ({ draft, state }: Context, { known, times, timeMs }: Found): void => {
  if (known.state === undefined || isOlder(times, known.state)) return;
  state.journal.set(known, { ...known.state, isClosed: true });
  for (const series of seriesOf(known)) draft.metrics.push({ kind: 'closed', series, timeMs });
};

const seriesOf = (known: KnownSeries) =>
  known.name.codes === undefined ? [known.series] : known.coded.map(([, series]) => series);

/** True when the source reports the quantity under a better name too. */
const isOutranked = ({ source, name }: MetricRow): boolean =>
  name.rank < (source.reported.get(name.quantity.name)?.rank ?? 0);

/** The state after a point without a number; written out, since it is made for every point. */
const stateOf = (times: PointTimes, distribution: Distribution | null): SeriesState => ({
  startLo: times.startLo,
  startHi: times.startHi,
  timeLo: times.timeLo,
  timeHi: times.timeHi,
  isClosed: false,
  value: 0,
  isInt: false,
  intLo: 0,
  intHi: 0,
  distribution,
});

const numberOf = ({ points }: Columns, point: number): number =>
  points.valueKind[point] === NUMBER.double
    ? points.value[point]!
    : (points.intHi[point]! | 0) * TWO_32 + points.intLo[point]!;

const noteOldName = ({ draft }: Context, { name, text }: MetricRow): void => {
  if (name.renamedTo !== undefined) draft.oldNames.set(text, name.renamedTo);
};

const useLevel = (context: Context, found: Found): void => {
  const { draft, counters } = context;
  const { metric, point } = found;
  const { factor, name } = metric;
  if (factor === undefined) {
    draft.tally.add('badUnit');
    return;
  }
  const value = convert(numberOf(draft.columns, point), factor);
  const isSigned = name.quantity.isSigned === true || name.codes !== undefined;
  if (!Number.isFinite(value) || (value < 0 && !isSigned)) {
    draft.tally.add('badValue');
    return;
  }
  const isGauge = name.gauge !== undefined;
  const isElder = comesFromOlderProcess(found.known.state, found.times);
  const isKeyedByInstance =
    name.quantity.isKeyedByInstance === true && metric.source.instance !== '';
  const isLost = isNameless(metric.source) && !isKeyedByInstance;
  if (isGauge ? !metric.source.isIdentified : isLost) counters.unidentified += 1;
  else if (isGauge) emitLeakGauge(context, metric, { ...found, value, isElder });
  if (isLost) return;
  // What became of a gauge of the leak detector is counted there.
  if (isOutranked(metric)) counters.superseded += isGauge ? 0 : 1;
  else emitLevel(context, found, value, isElder);
};

const isSameTime = (last: PointTimes, { timeLo, timeHi }: PointTimes): boolean =>
  last.timeLo === timeLo && last.timeHi === timeHi;

const isOlder = (point: PointTimes, last: PointTimes): boolean =>
  point.timeHi < last.timeHi || (point.timeHi === last.timeHi && point.timeLo < last.timeLo);

const emitLevel = (context: Context, found: Found, value: number, isElder: boolean): void => {
  const { draft, state, counters } = context;
  const { known, times, timeMs, metric } = found;
  const last = known.state;
  if (last !== undefined && isSameTime(last, times)) {
    if (metric.name.gauge === undefined) counters.duplicates += 1;
    return;
  }
  // A late value is passed on; it does not move the series' clock back.
  if (last === undefined || !isOlder(times, last)) {
    const { startLo, startHi } = isElder && last !== undefined ? last : times;
    state.journal.set(known, stateOf({ ...times, startLo, startHi }, null));
  }
  noteOldName(context, metric);
  if (isElder) counters.overlapping += 1;
  if (metric.name.codes === undefined) {
    const series = isElder ? known.elder : known.series;
    draft.metrics.push({ kind: 'level', series, timeMs, value });
    return;
  }
  for (const [code, series] of known.coded) {
    draft.metrics.push({ kind: 'level', series, timeMs, value: code === value ? 1 : 0 });
  }
};

const useCounter = (context: Context, found: Found): void => {
  const { draft } = context;
  const { metric, point } = found;
  const { points } = draft.columns;
  const value = numberOf(draft.columns, point);
  if (metric.factor === undefined) draft.tally.add('badUnit');
  else if (!Number.isFinite(value) || value < 0) draft.tally.add('badValue');
  else if (isUsable(context, metric)) {
    const isInt = points.valueKind[point] === NUMBER.int;
    const next = {
      ...stateOf(found.times, null),
      value,
      isInt,
      intLo: isInt ? points.intLo[point]! : 0,
      intHi: isInt ? points.intHi[point]! : 0,
    };
    emitCounter(context, found, next);
  }
};

/** Counts a point that has no name, or whose quantity comes under a better one. */
const isUsable = ({ counters }: Context, metric: MetricRow): boolean => {
  if (isNameless(metric.source)) counters.unidentified += 1;
  else if (isOutranked(metric)) counters.superseded += 1;
  else return true;
  return false;
};

const stepOf = ({ draft, state }: Context, { metric, known, times }: Found): SeriesStep => {
  const { metrics } = draft.columns;
  if (metrics.temporality[metric.row] === TEMPORALITY.delta) return deltaStep(known.state, times);
  const step = cumulativeStep(known.state, times);
  if (step !== 'first') return step;
  // If series of its namespace were forgotten since it began, one that seems new may have been counted before.
  const sinceMs = nanoToMs(times.startLo, times.startHi) - SKEW_MS;
  const mayBeLost =
    state.seriesOf(metric.name).table.hasLostSince(known, sinceMs) ||
    state.sources.table.hasLostSince(known.source, sinceMs);
  return mayBeLost ? 'baseline' : step;
};

const COUNTER_OF_STEP = {
  baseline: 'baselines',
  late: 'duplicates',
  overlap: 'overlapping',
  overlapBaseline: 'overlapping',
} as const;

type CountingStep = Exclude<SeriesStep, keyof typeof COUNTER_OF_STEP>;

/** Moves a series on; gives the step when something is to be counted. */
const advance = (
  context: Context,
  found: Found,
  step: SeriesStep,
  next: SeriesState,
): CountingStep | undefined => {
  const { draft, state, counters } = context;
  const { known, timeMs, metric } = found;
  if (step !== 'late' && step !== 'overlap') state.journal.set(known, next);
  noteOldName(context, metric);
  if (step === 'first' || step === 'delta' || step === 'restart' || step === 'difference') {
    return step;
  }
  counters[COUNTER_OF_STEP[step]] += 1;
  if (step === 'baseline' || step === 'overlapBaseline') {
    draft.metrics.push({ kind: 'baseline', series: known.series, timeMs });
  }
  return undefined;
};

/** Begin of the time in which an increment came; `null` when nobody knows. */
const fromOf = (step: CountingStep, times: PointTimes, before: SeriesState | undefined) => {
  const isOwn = step !== 'difference' && (times.startLo | times.startHi) !== 0;
  if (isOwn) return nanoToMs(times.startLo, times.startHi);
  return before === undefined ? null : nanoToMs(before.timeLo, before.timeHi);
};

/** The growth of a counter; integers are exact, also beyond 2^53. */
const growth = (before: SeriesState, now: SeriesState): number => {
  if (!before.isInt || !now.isInt) return now.value - before.value;
  return (now.intHi - before.intHi) * TWO_32 + (now.intLo - before.intLo);
};

/**
 * An SDK that reads a total from the system, such as CPU time, gives the series the time of the first reading as its
 * start. The total is older than that, so it says nothing about a rate.
 */
const predatesItsStart = ({ metric, times, timeMs }: Found): boolean =>
  metric.name.quantity.name.endsWith('cpu.time') ||
  timeMs - nanoToMs(times.startLo, times.startHi) < FIRST_READING_MS;

const emitCounter = (context: Context, found: Found, next: SeriesState): void => {
  const { draft } = context;
  const { known, times, timeMs, metric } = found;
  const before = known.state;
  const met = stepOf(context, found);
  const isBaseline = (met === 'first' || met === 'restart') && predatesItsStart(found);
  const step = advance(context, found, isBaseline ? 'baseline' : met, next);
  if (step === undefined) return;
  const grown = step === 'difference' && before !== undefined ? growth(before, next) : next.value;
  draft.metrics.push({
    kind: 'increment',
    series: known.series,
    fromMs: fromOf(step, times, before),
    timeMs,
    // Less than before is a reset, and all of it came since.
    value: convert(grown < 0 ? next.value : grown, metric.factor ?? 1),
    ...(step === 'delta' && { isDelta: true }),
  });
};

const useDistribution = (context: Context, found: Found): void => {
  const { draft, counters } = context;
  const { metric, point } = found;
  const kind = draft.columns.metrics.kind[metric.row]!;
  const read = readDistribution(draft.columns, point, kind, metric.factor);
  if (!Number.isSafeInteger(read.distribution.count)) {
    draft.tally.add('badValue');
    return;
  }
  if (!read.isConsistent) counters.inconsistent += 1;
  if (!isUsable(context, metric)) return;
  emitDistribution(context, found, read.distribution);
  if (kind === METRIC.summary) emitQuantiles(context, found);
};

const emitDistribution = (context: Context, found: Found, now: Distribution): void => {
  const { draft } = context;
  const { known, times, timeMs, metric } = found;
  const isDelta = draft.columns.metrics.temporality[metric.row] === TEMPORALITY.delta;
  const before = known.state;
  const step = advance(
    context,
    found,
    stepOf(context, found),
    stateOf(times, isDelta ? null : now),
  );
  if (step === undefined) return;
  const last = step === 'difference' ? before?.distribution : undefined;
  const grown = last ? differenceOf(now, last) : now;
  const distribution = withinExtremes(grown, now);
  const fromMs = fromOf(step, times, before);
  if (REQUEST_METRICS.has(known.series.quantity)) context.counters.requestIncrements += 1;
  draft.metrics.push({
    kind: 'distribution',
    series: known.series,
    fromMs,
    timeMs,
    distribution,
    ...(isDelta && { isDelta }),
  });
};

/** The extremes since the start of a series also bound its newest values, unless their mean contradicts them. */
const withinExtremes = (grown: Distribution, { min, max }: Distribution): Distribution => {
  const mean = (grown.sum ?? Number.NaN) / grown.count;
  const slack = 1e-6 * Math.abs(mean);
  const isWrong = mean + slack < (min ?? mean) || mean - slack > (max ?? mean);
  return { ...grown, min: isWrong ? null : min, max: isWrong ? null : max };
};

/** What was measured since the point before; after a reset all of it. */
const differenceOf = (now: Distribution, before: Distribution): Distribution => {
  if (now.count < before.count) return now;
  const difference = subtract(now, before);
  if (difference !== null) return difference;
  // A bucket fell though the count did not: how many came is known, where they fell is not.
  const bare = { sum: null, min: null, max: null, buckets: null };
  return { ...bare, count: now.count - before.count };
};

const emitQuantiles = ({ draft }: Context, { known, point, timeMs, metric }: Found): void => {
  const { points, quantiles } = draft.columns;
  const first = points.firstQuantile[point]!;
  const count = Math.min(points.quantileCount[point]!, MAX_QUANTILES);
  const found: [number, number][] = [];
  for (let row = first; row < first + count; row += 1) {
    const quantile = quantiles.quantile[row]!;
    const value = convert(quantiles.value[row]!, metric.factor ?? Number.NaN);
    // The value of a quantile of nothing is not a number.
    if (quantile >= 0 && quantile <= 1 && Number.isFinite(value)) found.push([quantile, value]);
  }
  if (found.length === 0) return;
  draft.metrics.push({ kind: 'quantiles', series: known.series, timeMs, quantiles: found });
};
