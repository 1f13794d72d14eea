// SPDX-License-Identifier: Apache-2.0

import type { Columns } from '../../decode/columns.ts';
import { METRIC, NUMBER, TEMPORALITY } from '../../decode/metric-columns.ts';
import type { BatchDraft } from '../batch-draft.ts';
import type { Context } from '../normaliser-state.ts';
import type { Rejection } from '../rejections.ts';
import { type DeclaredPoints, declaredRequests } from './declared-requests.ts';
import type { MetricRow } from './known-series.ts';
import { metricName } from './metric-names.ts';
import { hasNoRecordedValue, type PointUse, usePoint } from './normalise-points.ts';
import { unitFactor } from './units.ts';

/** A longer name or unit is not one that is known; it is not even read. */
const MAX_TEXT_BYTES = 255;
/** Stands for a text that is too long; no name and no unit is called so. */
const TOO_LONG = '?';
/** So long after a better name of a quantity was seen, the worse one is not needed. */
const BETTER_NAME_MS = 600_000;

/**
 * Normalises the points of a metrics request. Every point is checked by the rules of OTLP, whatever
 * its name; those of known names become points of canonical series, and what the leak detector needs.
 */
export const normaliseMetrics = (context: Context): void => {
  const { metrics } = context.draft.columns;
  const rows = Array.from({ length: metrics.rows }, (_, row) => readMetricRow(context, row));
  rows.forEach((metric, row) => {
    if (metric !== undefined && metrics.pointCount[row] !== 0) noteName(context, metric);
  });
  const { metrics: points, receivedAtMs } = context.draft;
  const declared: DeclaredPoints[] = [];
  // Containers before pods: the sum over a pod counts only where no container speaks for itself.
  rows.forEach((metric, row) => {
    const first = points.length;
    if (metric?.name.quantity.scope !== 'pod') normaliseMetric(context, row, metric);
    if (metric?.name.declared?.declaration.requests)
      declared.push({ metric, points: points.splice(first) });
  });
  for (const point of declaredRequests(declared, receivedAtMs)) points.push(point);
  rows.forEach((metric, row) => {
    if (metric?.name.quantity.scope === 'pod') normaliseMetric(context, row, metric);
  });
};

/** Reads what a metric is; `undefined` when nothing downstream uses its name. */
const readMetricRow = ({ draft, state }: Context, row: number): MetricRow | undefined => {
  const { columns } = draft;
  const { metrics } = columns;
  const text = boundedText(columns, metrics.nameOffset[row]!, metrics.nameLength[row]!);
  const name = metricName(text) ?? state.declaredNames.get(text);
  if (name === undefined) return undefined;
  const unit = boundedText(columns, metrics.unitOffset[row]!, metrics.unitLength[row]!);
  return {
    row,
    text,
    unit,
    source: draft.source(metrics.scope[row]!),
    name,
    factor: unitFactor(name.quantity.dimension, unit === '' || name.declared ? name.unit : unit),
  };
};

const boundedText = (columns: Columns, offset: number, length: number): string =>
  length > MAX_TEXT_BYTES ? TOO_LONG : columns.text(offset, length);

/** Notes which of the names of a quantity a source has, so that the better one counts. */
const noteName = ({ draft }: Context, { source, name }: MetricRow): void => {
  if (name.declared !== undefined) return;
  const { receivedAtMs } = draft;
  const quantity = name.quantity.name;
  const best = source.reported.get(quantity);
  const isBetter =
    best === undefined || name.rank >= best.rank || receivedAtMs - best.seenMs > BETTER_NAME_MS;
  if (isBetter) source.reported.set(quantity, { rank: name.rank, seenMs: receivedAtMs });
};

const normaliseMetric = (context: Context, row: number, metric: MetricRow | undefined): void => {
  const { draft, counters } = context;
  const { metrics } = draft.columns;
  const first = metrics.firstPoint[row]!;
  const use = metric && useOf(draft.columns, metric);
  for (let point = first; point < first + metrics.pointCount[row]!; point += 1) {
    const refused = refusedPoint(draft, row, point);
    if (refused !== undefined) draft.tally.add(refused);
    else if (metric === undefined || use === undefined) counters.unused += 1;
    else usePoint(context, metric, use, point);
  }
};

/** Says what the points of a metric are used as; `undefined`: its kind is not that of its name. */
const useOf = ({ metrics }: Columns, { row, name }: MetricRow): PointUse | undefined => {
  const kind = metrics.kind[row]!;
  const isMonotonic = metrics.isMonotonic[row] === 1;
  const isCumulative = metrics.temporality[row] === TEMPORALITY.cumulative;
  const isLevel = kind === METRIC.gauge || (kind === METRIC.sum && !isMonotonic && isCumulative);
  switch (name.quantity.kind) {
    case 'level': {
      const isTotal = kind === METRIC.sum && isCumulative && name.quantity.isRising === true;
      return isLevel || isTotal ? 'level' : undefined;
    }
    case 'increment':
      if (kind === METRIC.sum && isMonotonic) return 'increment';
      return isLevel && name.isCounterGauge ? 'increment' : undefined;
    case 'distribution':
      return kind === METRIC.histogram || kind === METRIC.exponential || kind === METRIC.summary
        ? 'distribution'
        : undefined;
  }
};

/** The rules that hold for a point of any name. */
const refusedPoint = (draft: BatchDraft, metric: number, point: number): Rejection | undefined => {
  const { columns } = draft;
  const { points, metrics } = columns;
  const time = draft.refusedTime(points.timeLo[point]!, points.timeHi[point]!);
  if (time !== undefined) return time;
  const kind = metrics.kind[metric]!;
  const temporality = metrics.temporality[metric]!;
  if (
    kind !== METRIC.gauge &&
    kind !== METRIC.summary &&
    temporality !== TEMPORALITY.delta &&
    temporality !== TEMPORALITY.cumulative
  ) {
    return 'temporality';
  }
  if (hasNoRecordedValue(columns, point)) return undefined;
  if (kind === METRIC.gauge || kind === METRIC.sum) {
    return points.valueKind[point] === NUMBER.none ? 'noValue' : undefined;
  }
  if (kind !== METRIC.histogram) return undefined;
  const buckets = points.bucketCount[point]!;
  const bounds = points.boundCount[point]!;
  // One bucket without a bound is legal, and so is neither.
  return buckets === bounds + 1 || (buckets === 0 && bounds === 0) ? undefined : 'bucketShape';
};
