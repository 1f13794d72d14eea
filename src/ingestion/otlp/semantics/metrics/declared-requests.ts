// SPDX-License-Identifier: Apache-2.0
/** Makes one request histogram of a declared counter and the histogram beside it, so that each request counts once. */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type {
  Distribution,
  MetricPoint,
  MetricSeries,
} from '../../../../base/domain/telemetry/metrics.ts';
import { isStatus } from '../../../declared/labels.ts';
import type { MetricRow } from './known-series.ts';

/** A Collector may split one scrape into several requests, so a histogram with a status is remembered. */
const REMEMBERED_MS = 600_000;
const [METHOD, ROUTE] = ['http.request.method', 'http.route'];
/** The attributes of a counter that its histogram may lack, besides the status. */
const LACKING = [[], [METHOD], [ROUTE], [METHOD, ROUTE]];

/** The points of one declared metric of one resource. */
export interface DeclaredPoints {
  readonly metric: MetricRow;
  readonly points: readonly MetricPoint[];
}

const hasStatus = ({ series }: MetricPoint): boolean =>
  series.attributes.some(([key]) => isStatus(key));

const keyOf = (
  { claim, attributes }: MetricSeries,
  timeMs: UnixMs,
  lacking: readonly string[] = [],
): string =>
  JSON.stringify([
    claim.namespace,
    claim.podName,
    timeMs,
    attributes.filter(([key]) => !isStatus(key) && !lacking.includes(key)),
  ]);

const merged = (a: Distribution, b: Distribution): Distribution => {
  const [x, y] = [a.buckets, b.buckets];
  const isAlike =
    x?.kind === 'explicit' && y?.kind === 'explicit' && `${x.bounds}` === `${y.bounds}`;
  return {
    ...a,
    count: a.count + b.count,
    sum: a.sum === null || b.sum === null ? null : a.sum + b.sum,
    buckets: isAlike
      ? { ...x, counts: x.counts.map((each, at) => each + (y.counts[at] ?? 0)) }
      : null,
  };
};

/** Nothing says which status took how long, so each gets the same distribution. */
const scaled = (timed: Distribution | undefined, count: number): Distribution => {
  const { sum = null, buckets = null } = timed ?? {};
  const share = count / (timed?.count ?? 1);
  return {
    count,
    sum: sum === null ? null : sum * share,
    min: null,
    max: null,
    buckets:
      buckets?.kind === 'explicit'
        ? { ...buckets, counts: buckets.counts.map((each) => each * share) }
        : null,
  };
};

const withDurations = (
  counted: readonly MetricPoint[],
  timed: readonly MetricPoint[],
): MetricPoint[] => {
  const durations = new Map<string, Distribution>();
  for (const point of timed) {
    if (point.kind !== 'distribution' || point.distribution.count === 0) continue;
    const key = keyOf(point.series, point.timeMs);
    const other = durations.get(key);
    durations.set(key, other ? merged(other, point.distribution) : point.distribution);
  }
  return counted.map((point) => {
    if (point.kind !== 'increment') return point;
    const { value, ...rest } = point;
    const keys =
      value > 0 && durations.size > 0
        ? LACKING.map((each) => keyOf(point.series, point.timeMs, each))
        : [];
    const found = keys.map((key) => durations.get(key)).find(Boolean);
    return { ...rest, kind: 'distribution', distribution: scaled(found, value) };
  });
};

const ofDeclaration = (
  key: string,
  all: readonly DeclaredPoints[],
  nowMs: UnixMs,
): MetricPoint[] => {
  const [counted = [], timed = []] = ['increment', 'distribution'].map((kind) =>
    all.flatMap(({ metric, points }) => (metric.name.quantity.kind === kind ? points : [])),
  );
  const complete = timed.filter((point) => point.kind !== 'quantiles' && hasStatus(point));
  const reported = all[0]?.metric.source.reported;
  if (complete.length > 0) reported?.set(key, { rank: 0, seenMs: nowMs });
  const seenMs = reported?.get(key)?.seenMs ?? Number.NEGATIVE_INFINITY;
  return nowMs - seenMs <= REMEMBERED_MS
    ? complete
    : withDurations(counted.filter(hasStatus), timed);
};

/** A series without a status counts no requests: it would look as if none failed. */
export const declaredRequests = (all: readonly DeclaredPoints[], nowMs: UnixMs): MetricPoint[] =>
  [
    ...Map.groupBy(
      all,
      ({ metric }) => `${metric.source.id} ${metric.name.declared?.declaration.name}`,
    ),
  ].flatMap(([key, own]) => ofDeclaration(key, own, nowMs));
