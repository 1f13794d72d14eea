// SPDX-License-Identifier: Apache-2.0
/** Queries of RED metrics and the service graph. Every result is bounded. */
import type { TraceRange } from '../../base/domain/messages/analysis.ts';
import type {
  DurationQuantiles,
  GraphEdge,
  GraphNode,
  PairingRow,
  RedRow,
  RequestTotals,
  ServiceGraph,
  ServiceId,
  SpanRedRow,
} from '../../base/domain/telemetry/service-graph.ts';
import { isCallee } from '../core/span-kinds.ts';
import { BUCKETS, meanNs, quantileNs } from '../histograms/log-linear.ts';
import { EDGE_HISTOGRAM, EDGE_SUM } from './edge-store.ts';
import type { GraphStore } from './graph-store.ts';
import type { HistogramPool, PageExemplars } from './histogram-pool.ts';
import { LEFT_OUT, RED_SUM } from './red-store.ts';
import { OVERFLOW_SERVICE } from './service-table.ts';
import { bucketNumber, type TimeBuckets } from './time-buckets.ts';

const NS_PER_MS = 1e6;

/** A result, and the number of rows that the limit cut off. */
export interface Limited<Value> {
  readonly value: Value;
  readonly omitted: number;
}

/** RED metrics of the operations that had requests in a time range, optionally of one service only. */
export const readRed = (
  traces: GraphStore,
  { sinceMs, untilMs, limit }: TraceRange,
  service?: string,
): Limited<readonly RedRow[]> => {
  const from = bucketNumber(sinceMs);
  const to = bucketNumber(untilMs);
  const found: { series: number; requests: number }[] = [];
  for (const [series, lastSeenMs] of traces.red.all()) {
    const key = traces.red.get(series);
    if (key === undefined || lastSeenMs < sinceMs) continue;
    if (service !== undefined && traces.services.get(key.service).name !== service) continue;
    const requests = sumOf(traces.red.buckets, series, RED_SUM.requests, [from, to]);
    if (requests > 0) found.push({ series, requests });
  }
  found.sort((a, b) => b.requests - a.requests || a.series - b.series);
  const value = found.slice(0, limit).map(({ series }) => redRow(traces, series, [from, to]));
  return { value, omitted: found.length - value.length };
};

/** True when a span name is a request to a route, as `GET /cart` is to `/cart`. */
const isRequestTo = (route: string, operation: string): boolean =>
  operation === route || operation.endsWith(` ${route}`);

/** Request totals of each service that had any in a time range, optionally of one service or route only. */
export const readServed = (
  traces: GraphStore,
  { sinceMs, untilMs }: Pick<TraceRange, 'sinceMs' | 'untilMs'>,
  service?: string,
  route?: string,
): readonly SpanRedRow[] => {
  const range: Range = [bucketNumber(sinceMs), bucketNumber(untilMs)];
  // Not keyed by node: services beyond the graph's limit share one.
  const byService = new Map<string, ServedSeries>();
  for (const [series, lastSeenMs] of traces.red.all()) {
    const key = traces.red.get(series);
    if (key === undefined || key.service === OVERFLOW_SERVICE || lastSeenMs < sinceMs) continue;
    const { namespace, name, saidBy } = traces.services.get(key.service);
    if (service !== undefined && name !== service) continue;
    const isOverflow = key.operation === null;
    if (!isCallee(key.kind) && !isOverflow) continue;
    if (route !== undefined && key.operation !== null && !isRequestTo(route, key.operation))
      continue;
    const id = [namespace, name, saidBy ?? ''].join('\0');
    const found = byService.getOrInsertComputed(id, () => ({
      service: { namespace, name, ...(saidBy !== undefined && { saidBy }) },
      series: [],
      isPartial: false,
    }));
    if (isOverflow) found.isPartial = true;
    else found.series.push(series);
  }
  return [...byService.values()]
    .map((found) => {
      const row = servedRow(traces, found, range, [LEFT_OUT.noRequest, LEFT_OUT.repeated]);
      // Among the spans of one request, the repeated one may be the only one named after the route.
      return route === undefined || row.requests > 0
        ? row
        : servedRow(traces, found, range, [LEFT_OUT.noRequest]);
    })
    .filter(({ requests, isPartial }) => requests > 0 || isPartial);
};

interface ServedSeries {
  readonly service: SpanRedRow['service'];
  readonly series: number[];
  isPartial: boolean;
}

const servedRow = (
  traces: GraphStore,
  { service, series, isPartial }: ServedSeries,
  range: Range,
  reasons: readonly number[],
): SpanRedRow => {
  const { red, pool } = traces;
  const leftOut = (reason: number): number[] =>
    series.flatMap((each) => red.leftOut(each, reason) ?? []);
  const uncounted = reasons.flatMap(leftOut);
  const sum = (which: number): number => {
    const total = (all: readonly number[]): number =>
      all.reduce((before, each) => before + sumOf(red.buckets, each, which, range), 0);
    return remainder(total(series), total(uncounted));
  };
  const weightsOf = (all: readonly number[]): Float64Array =>
    weightsIn(pool, red.buckets, { series: all, histogram: 0, range });
  const untimed = weightsOf([...uncounted, ...leftOut(LEFT_OUT.stream)]);
  const requests = sum(RED_SUM.requests);
  return {
    service,
    requests,
    errors: Math.min(requests, sum(RED_SUM.errors)),
    duration: quantilesIn(weightsOf(series).map((weight, at) => remainder(weight, untimed[at]!))),
    isPartial,
  };
};

/** Weights can be fractions, so sums taken in different orders differ by a rounding error. */
const remainder = (all: number, part: number): number => (all - part > 1e-6 * all ? all - part : 0);

const edgesFrom = (traces: GraphStore, from: Omit<ServiceId, 'version'>) =>
  [...traces.edges.all()].filter(([, { client }]) => {
    const { kind, namespace, name, saidBy } = traces.nodes.get(client);
    return (
      kind === 'service' &&
      name === from.name &&
      namespace === from.namespace &&
      saidBy === from.saidBy
    );
  });

/** The nodes that a service called in a time range. `isPaired`: spans of the callee confirm the call. */
export const readCallees = (
  traces: GraphStore,
  { sinceMs, untilMs }: Pick<TraceRange, 'sinceMs' | 'untilMs'>,
  from: Omit<ServiceId, 'version'>,
): readonly { readonly node: GraphNode; readonly isPaired: boolean }[] => {
  const range: Range = [bucketNumber(sinceMs), bucketNumber(untilMs)];
  const { buckets } = traces.edges;
  return edgesFrom(traces, from)
    .filter(([id]) => sumOf(buckets, id, EDGE_SUM.requests, range) > 0)
    .map(([id, { server }]) => ({
      node: traces.nodes.get(server),
      isPaired: [...buckets.slots(id, ...range)].some(
        (slot) => buckets.pageIfHeld(slot, EDGE_HISTOGRAM.server) >= 0,
      ),
    }));
};

/** Totals of the requests that a service sent to the nodes named `to`, with client-side durations. */
export const readSent = (
  traces: GraphStore,
  { sinceMs, untilMs }: Pick<TraceRange, 'sinceMs' | 'untilMs'>,
  { from, to }: { readonly from: Omit<ServiceId, 'version'>; readonly to: string },
): RequestTotals => {
  const range: Range = [bucketNumber(sinceMs), bucketNumber(untilMs)];
  const { buckets } = traces.edges;
  const series = edgesFrom(traces, from)
    .filter(([, { server }]) => traces.nodes.get(server).name === to)
    .map(([id]) => id);
  const sum = (which: number): number =>
    series.reduce((total, each) => total + sumOf(buckets, each, which, range), 0);
  return {
    requests: sum(EDGE_SUM.requests),
    errors: sum(EDGE_SUM.failed),
    duration: quantilesOf(traces.pool, buckets, {
      series,
      histogram: EDGE_HISTOGRAM.client,
      range,
    }),
  };
};

/** The nodes and edges that had requests in a time range, and how well their spans are paired. */
export const readGraph = (
  traces: GraphStore,
  { sinceMs, untilMs, limit }: TraceRange,
): Limited<ServiceGraph> => {
  const range: Range = [bucketNumber(sinceMs), bucketNumber(untilMs)];
  const found = [...traces.edges.all()]
    .map(([id, edge]) => ({
      id,
      edge,
      requests: sumOf(traces.edges.buckets, id, EDGE_SUM.requests, range),
    }))
    .filter(({ requests }) => requests > 0)
    .sort((a, b) => b.requests - a.requests || a.id - b.id);
  const nodes: GraphNode[] = [];
  const indexes = new Map<number, number>();
  const indexOf = (node: number): number => {
    const known = indexes.get(node);
    if (known !== undefined) return known;
    indexes.set(node, nodes.length);
    return nodes.push(traces.nodes.get(node)) - 1;
  };
  const { buckets } = traces.edges;
  const quantiles = (id: number, histogram: number): DurationQuantiles =>
    quantilesOf(traces.pool, buckets, { series: [id], histogram, range });
  const edges = found.slice(0, limit).map(
    ({ id, edge, requests }): GraphEdge => ({
      client: indexOf(edge.client),
      server: indexOf(edge.server),
      connection: edge.connection,
      requests,
      failed: sumOf(buckets, id, EDGE_SUM.failed, range),
      clientDuration: quantiles(id, EDGE_HISTOGRAM.client),
      serverDuration: quantiles(id, EDGE_HISTOGRAM.server),
      gap: quantiles(id, EDGE_HISTOGRAM.gap),
    }),
  );
  const pairing = [...new Set(traces.services.nodes())]
    .map((node) => ({ node, ...traces.nodes.pairing(node) }))
    .filter(({ spans }) => spans > 0)
    .sort((a, b) => b.spans - a.spans)
    .slice(0, limit)
    .map(
      ({ node, spans, unpaired }): PairingRow => ({
        node: indexOf(node),
        spans,
        unpairedRatio: unpaired / spans,
      }),
    );
  return { value: { nodes, edges, pairing }, omitted: found.length - edges.length };
};

type Range = readonly [from: number, to: number];

export const sumOf = (
  buckets: TimeBuckets,
  series: number,
  sum: number,
  [from, to]: Range,
): number => {
  let total = 0;
  for (const slot of buckets.slots(series, from, to)) total += buckets.sum(slot, sum);
  return total;
};

interface Histograms {
  readonly series: readonly number[];
  readonly histogram: number;
  readonly range: Range;
}

export const quantilesOf = (
  pool: HistogramPool,
  buckets: TimeBuckets,
  of: Histograms,
): DurationQuantiles => quantilesIn(weightsIn(pool, buckets, of));

const weightsIn = (
  pool: HistogramPool,
  buckets: TimeBuckets,
  { series, histogram, range }: Histograms,
): Float64Array => {
  const weights = new Float64Array(BUCKETS);
  for (const each of series) {
    for (const slot of buckets.slots(each, range[0], range[1])) {
      const page = buckets.pageIfHeld(slot, histogram);
      if (page >= 0) pool.addTo(page, weights);
    }
  }
  return weights;
};

const quantilesIn = (weights: Float64Array): DurationQuantiles => {
  const ms = (quantile: number): number | null => {
    const ns = quantileNs(weights, quantile);
    return ns === null ? null : ns / NS_PER_MS;
  };
  const mean = meanNs(weights);
  return {
    p50: ms(0.5),
    p95: ms(0.95),
    p99: ms(0.99),
    ...(mean !== null && { mean: mean / NS_PER_MS }),
  };
};

const redRow = (traces: GraphStore, series: number, range: Range): RedRow => {
  const { red, services, pool } = traces;
  const { buckets } = red;
  const key = red.get(series) ?? { service: 0, kind: 0, operation: null };
  const { namespace, name, version, saidBy } = services.get(key.service);
  const sum = (which: number): number => sumOf(buckets, series, which, range);
  const selfSpans = sum(RED_SUM.selfSpans);
  const { slowest, failed } = exemplarsOf(pool, buckets, series, range);
  return {
    service: { namespace, name, version, ...(saidBy !== undefined && { saidBy }) },
    operation: key.operation ?? '',
    spanKind: key.kind,
    isOverflow: key.operation === null,
    requests: sum(RED_SUM.requests),
    errors: sum(RED_SUM.errors),
    duration: quantilesOf(pool, buckets, { series: [series], histogram: 0, range }),
    selfMs: selfSpans > 0 ? sum(RED_SUM.selfNs) / selfSpans / NS_PER_MS : null,
    slowest:
      slowest === null
        ? null
        : {
            traceId: slowest.slowest[0],
            spanId: slowest.slowest[1],
            ms: slowest.slowestNs / NS_PER_MS,
          },
    failed: failed === null ? null : { traceId: failed[0], spanId: failed[1] },
  };
};

/** The slowest exemplar of all buckets, and the newest failed one. */
const exemplarsOf = (
  pool: HistogramPool,
  buckets: TimeBuckets,
  series: number,
  [from, to]: Range,
): { slowest: PageExemplars | null; failed: PageExemplars['error'] } => {
  let slowest: PageExemplars | null = null;
  let failed: PageExemplars['error'] = null;
  let newest = 0;
  for (const slot of buckets.slots(series, from, to)) {
    const page = buckets.pageIfHeld(slot, 0);
    const found = page < 0 ? null : pool.exemplars(page);
    if (found === null) continue;
    if (slowest === null || found.slowestNs > slowest.slowestNs) slowest = found;
    const bucket = buckets.number(slot);
    if (found.error === null || bucket < newest) continue;
    newest = bucket;
    failed = found.error;
  }
  return { slowest, failed };
};
