// SPDX-License-Identifier: Apache-2.0
/**
 * Request totals by service name or route. The ledger keeps no routes and knows only senders that are pods, so these
 * are summed from the series of spans and metrics, excluding what the ledger excludes.
 */

import type { AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type {
  MetricRedRow,
  RequestTotals,
  ServiceRedRow,
  WorkloadRedRow,
} from '../../base/domain/telemetry/service-graph.ts';
import type { GraphStore } from '../graph/graph-store.ts';
import { readSent, readServed } from '../graph/read-graph.ts';
import { type EntityKey, type ServiceName, serviceEntity } from '../metrics/entity.ts';
import type { MetricWindow } from '../metrics/metric-view.ts';
import type { PodEntities } from '../metrics/pod-entities.ts';
import { type RedSources, redByMetrics, redOfEntities } from '../metrics/service-red.ts';
import type { Account } from '../requests/account.ts';
import type { RequestLedger } from '../requests/ledger.ts';
import { servedBy } from '../requests/read-ledger.ts';

type Stores = RedSources & { readonly requests: RequestLedger };

/** The service that the pods share; `null`: none is known, or there are several. */
const serviceOf = (traces: GraphStore, pods: readonly PodEntities[]): ServiceName | null => {
  const services = pods.flatMap(({ podUid }) => traces.serviceOfPod(podUid) ?? []);
  const [service] = services;
  return service !== undefined && new Set(services.map(serviceEntity)).size === 1 ? service : null;
};

/** Lists each service once, busiest first. Metrics are preferred to spans if they count any requests. */
export const serviceTotals = (
  store: Stores,
  traces: GraphStore,
  query: AnalysisQuery<'red'>,
): { readonly services: readonly ServiceRedRow[]; readonly byMetrics: readonly MetricRedRow[] } => {
  // Apply the limit last, or a service whose metrics were cut off would be listed by its spans.
  const all = { ...query, limit: Number.POSITIVE_INFINITY };
  const metrics = redByMetrics(store, all, (podUid) => traces.serviceOfPod(podUid));
  const spans = readServed(traces, query, query.service ?? undefined);
  const bySpans = new Map(spans.map((row) => [serviceEntity(row.service), row]));
  const rows: ServiceRedRow[] = [];
  for (const row of metrics) {
    const key = serviceEntity(row.service);
    const requestsBySpans = bySpans.get(key)?.requests ?? null;
    if (row.requests === 0 && requestsBySpans !== null) continue;
    bySpans.delete(key);
    rows.push({ ...row, countedBy: 'metrics', requestsBySpans });
  }
  for (const row of bySpans.values()) rows.push({ ...row, countedBy: 'spans' });
  const services = rows.sort((a, b) => b.requests - a.requests).slice(0, query.limit);
  return { services, byMetrics: metrics.slice(0, query.limit) };
};

/** The ledger's totals for each workload, busiest first. */
export const workloadTotals = (
  store: Stores,
  traces: GraphStore,
  { sinceMs: fromMs, untilMs: toMs, service, limit }: AnalysisQuery<'red'>,
): readonly WorkloadRedRow[] => {
  const isSelected = ({ facts: { ref } }: Account): boolean =>
    ref.workload?.name === service || traces.serviceOfPod(ref.pod.uid)?.name === service;
  const rows = store.requests.workloads().flatMap((accounts) => {
    const workload = accounts[0]?.facts.ref.workload;
    if (!workload || (service !== null && !accounts.some(isSelected))) return [];
    const served = servedBy(accounts, { fromMs, toMs });
    const { kind, namespace, name } = workload;
    return served === null ? [] : { workload: { kind, namespace, name }, ...served };
  });
  return rows.sort((a, b) => b.requests - a.requests).slice(0, limit);
};

interface RouteQuery {
  readonly pods: readonly PodEntities[];
  /** `pods` are all the pods of their workload. */
  readonly isWhole: boolean;
  readonly route: string;
  readonly window: MetricWindow;
}

/** Totals of a route; metrics also give a rate. `null`: no requests. `unknown`: spans cannot be split that finely. */
export const totalsOfRoute = (
  store: Stores,
  traces: GraphStore,
  { pods, isWhole, route, window }: RouteQuery,
): (RequestTotals & { readonly perSecond?: number }) | 'unknown' | null => {
  const requestsOf = (entity: EntityKey): number => {
    const own = redOfEntities(store, [entity], window, route);
    return own.known ? own.requests : -1;
  };
  // A proxy counts the same requests as the application behind it. As in the ledger, the higher count is used.
  const counting = pods.flatMap(({ entities }) =>
    entities.toSorted((a, b) => requestsOf(b) - requestsOf(a)).slice(0, 1),
  );
  const red = redOfEntities(store, counting, window, route);
  if (red.known && (red.requests > 0 || !isWhole)) {
    const { requests, errors, duration, perSecond } = red;
    return { requests, errors, duration, perSecond };
  }
  const service = isWhole ? serviceOf(traces, pods) : null;
  if (service === null) {
    const hasSpans = pods.some(
      ({ podUid }) => store.requests.find(podUid)?.sources.get('requests')?.spans.isEmpty === false,
    );
    return hasSpans ? 'unknown' : null;
  }
  const range = { sinceMs: window.fromMs, untilMs: window.toMs };
  const rows = readServed(traces, range, service.name, route);
  const row = rows.find((each) => serviceEntity(each.service) === serviceEntity(service));
  if (row === undefined) return null;
  return row.isPartial
    ? 'unknown'
    : { requests: row.requests, errors: row.errors, duration: row.duration };
};

/** The requests that some pods sent to a node of the service graph, from their spans; `null`: unknown. */
export const sentBySpans = (
  traces: GraphStore,
  pods: readonly PodEntities[],
  { fromMs, toMs }: MetricWindow,
  to: string,
): RequestTotals | null => {
  const from = serviceOf(traces, pods);
  return from === null ? null : readSent(traces, { sinceMs: fromMs, untilMs: toMs }, { from, to });
};
