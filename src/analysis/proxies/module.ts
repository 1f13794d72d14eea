// SPDX-License-Identifier: Apache-2.0

import { COMPARED_MS, ROUTE_GROUPS } from '../../base/domain/evidence/sources.ts';
import type { StoppedRoute } from '../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type MetricPoint, PROXY_METRIC } from '../../base/domain/telemetry/metrics.ts';
import type { Batch } from '../../base/domain/telemetry/telemetry.ts';
import type { Module } from '../core/module.ts';
import { isRequest } from '../core/span.ts';
import type { Use } from '../core/stores.ts';
import { PolledStore } from '../polled/polled-store.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { Attribution } from './attribution.ts';
import { RouteFailures } from './failures/route-failures.ts';
import { MetricReports } from './metric-reports.ts';
import { admitNginx } from './nginx.ts';
import { Proxies } from './proxies.ts';
import { isAttributed, RelayedSpans } from './relayed-spans.ts';
import { RouteTable } from './route-table.ts';
import { SpanReports } from './span-reports.ts';
import { RouteStops } from './stops/route-stops.ts';
import { Shifts } from './stops/shifts.ts';

export interface SourceOptions {
  /** The namespaces whose proxies may report on all others. */
  readonly trustedNamespaces?: readonly string[];
}

const isProxyMetric = ({ series }: MetricPoint): boolean => series.quantity === PROXY_METRIC;

const unattributedAmong = (
  found: readonly Pick<StoppedRoute, 'workload' | 'sinceMs'>[],
  use: Use,
): readonly string[] =>
  found.flatMap(({ workload: { namespace, uid }, sinceMs }) => {
    const basis = {
      namespace,
      workloads: [uid],
      groups: ROUTE_GROUPS,
      sinceMs: sinceMs - COMPARED_MS,
    };
    return use(SeriesSources).of(basis).isUnattributed ? uid : [];
  });

const batchOf = (metrics: readonly MetricPoint[], receivedAtMs: UnixMs): Batch => ({
  signal: 'metrics',
  receivedAtMs,
  metrics,
  gauges: [],
  items: 0,
  rejected: 0,
  rejectionMessage: '',
  presence: metrics.map(({ series: { claim } }) => ({ claim, signals: ['red'] })),
});

/** Counts what an ingress controller or gateway reports for a route as the requests of the workload behind it. */
export const proxies: Module<SourceOptions> = {
  start: (use, { trustedNamespaces = [] }) => {
    const [routes, known] = [new RouteTable(), new Proxies(use, trustedNamespaces)];
    const stops = new RouteStops(use, routes, known);
    const spans = new RelayedSpans(use, routes, known, stops);
    const [ofSpans, ofMetrics] = [new SpanReports(), new MetricReports(use, routes, known)];
    const attribution = new Attribution(use);
    const failures = new RouteFailures(use);
    const shifts = new Shifts(use, () => stops.witnesses());
    let batchMs: UnixMs = 0;
    let hasRelayed = false;
    use(PolledStore).admitOfServices = (points, nowMs) => admitNginx(points, use, nowMs);
    const admitPoints = (all: readonly MetricPoint[], nowMs: UnixMs): readonly MetricPoint[] => {
      if (!all.some(isProxyMetric)) return all;
      const points = all.filter(isProxyMetric);
      for (const each of points) stops.addPoint(each, nowMs);
      ofMetrics.add(points, nowMs);
      return all.filter((each) => !isProxyMetric(each));
    };
    return {
      stores: [routes, failures, shifts],
      objects: (_, deltas) => {
        for (const each of deltas)
          if (each.kind === 'routes') routes.set(each.namespace, each.rules);
      },
      admit: (batch, nowMs) => {
        batchMs = nowMs;
        const relayed = spans.find(batch, nowMs);
        hasRelayed = relayed !== undefined;
        if (relayed) return { ...batch, relayed };
        return batch.metrics ? { ...batch, metrics: admitPoints(batch.metrics, nowMs) } : batch;
      },
      wantsSpans: () => hasRelayed,
      span: (span) => {
        const { relayed } = span;
        if (isAttributed(relayed) && isRequest(span.requestKind))
          ofSpans.add(relayed, span, batchMs);
      },
      expire: (nowMs) => {
        stops.assess(nowMs);
        shifts.assess(nowMs);
        failures.assess(nowMs);
      },
      queries: {
        'failing-routes': ({ kind, nowMs }) => ({
          kind,
          ...failures.read(stops.read([]).stopped, nowMs),
        }),
        'unmatched-traffic': ({ kind, nowMs }) => ({ kind, unmatched: failures.unmatched(nowMs) }),
        'unheard-proxies': ({ kind, nowMs }) => ({ kind, proxies: known.unheard.list(nowMs) }),
        'stopped-routes': ({ kind, workloadUids }) => {
          const read = { ...stops.read(workloadUids), shifted: shifts.all };
          const unattributed = unattributedAmong([...read.stopped, ...read.shifted], use);
          return { kind, ...read, ...(unattributed.length > 0 && { unattributed }) };
        },
        'good-shares': (query) => ({ kind: query.kind, ...shifts.goodShareOf(query) }),
      },
      // One source after the other, so that the second finds the requests counted.
      *derived(nowMs) {
        known.assess(nowMs);
        const reports = [...ofSpans.flush(nowMs), ...ofMetrics.flush()];
        // The sources of the reports were noted when they arrived.
        use(SeriesSources).isBatchPolled = false;
        for (const same of Map.groupBy(reports, ({ via }) => via).values())
          yield batchOf(attribution.attribute(same, nowMs), nowMs);
      },
    };
  },
};
