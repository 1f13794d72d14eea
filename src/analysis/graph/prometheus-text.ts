// SPDX-License-Identifier: Apache-2.0
/**
 * Renders RED metrics and the service graph in the Prometheus exposition format. Names and labels are those of the
 * Collector's `spanmetrics` and `servicegraph` connectors, so that the results can be compared.
 */

import type { ConnectionType, GraphNode, Said } from '../../base/domain/telemetry/service-graph.ts';
import { SPAN_KIND, SPAN_STATUS } from '../../base/domain/telemetry/telemetry.ts';
import type { GraphStore } from './graph-store.ts';
import { TOTAL_BOUNDS_MS, type TotalDurations } from './totals.ts';

const NS_PER_S = 1e9;
const MS_PER_S = 1e3;
const MAX_LABEL = 256;

const KINDS: Readonly<Record<number, string>> = {
  [SPAN_KIND.unspecified]: 'SPAN_KIND_UNSPECIFIED',
  [SPAN_KIND.internal]: 'SPAN_KIND_INTERNAL',
  [SPAN_KIND.server]: 'SPAN_KIND_SERVER',
  [SPAN_KIND.client]: 'SPAN_KIND_CLIENT',
  [SPAN_KIND.producer]: 'SPAN_KIND_PRODUCER',
  [SPAN_KIND.consumer]: 'SPAN_KIND_CONSUMER',
};
const STATUSES: Readonly<Record<number, string>> = {
  [SPAN_STATUS.unset]: 'STATUS_CODE_UNSET',
  [SPAN_STATUS.ok]: 'STATUS_CODE_OK',
  [SPAN_STATUS.error]: 'STATUS_CODE_ERROR',
};
/** The connector's `connection_type` values. */
const CONNECTION_LABELS: Readonly<Record<ConnectionType, string>> = {
  request: '',
  messaging: 'messaging_system',
  database: 'database',
  virtual: 'virtual_node',
};

type Labels = readonly (readonly [name: string, value: string])[];

const quoted = (value: string): string =>
  `"${value.slice(0, MAX_LABEL).replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;

const labelText = (labels: Labels): string =>
  `{${labels.map(([name, value]) => `${name}=${quoted(value)}`).join(',')}}`;

class MetricFamily {
  readonly #name: string;
  readonly #lines: string[];

  constructor(name: string, type: 'counter' | 'histogram' | 'gauge', help: string) {
    this.#name = name;
    this.#lines = [`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`];
  }

  add(labels: Labels, value: number): void {
    this.#lines.push(`${this.#name}${labelText(labels)} ${value}`);
  }

  addDurations(labels: Labels, { count, sumNs, buckets }: TotalDurations): void {
    let below = 0;
    buckets.forEach((weight, index) => {
      below += weight;
      const bound = TOTAL_BOUNDS_MS[index];
      const le = bound === undefined ? '+Inf' : String(bound / MS_PER_S);
      this.#lines.push(`${this.#name}_bucket${labelText([...labels, ['le', le]])} ${below}`);
    });
    this.#lines.push(`${this.#name}_sum${labelText(labels)} ${sumNs / NS_PER_S}`);
    this.#lines.push(`${this.#name}_count${labelText(labels)} ${count}`);
  }

  text(): string {
    return this.#lines.join('\n');
  }
}

/** Only services reported by a restricted sender get this label. */
const senderLabel = (name: string, { saidBy }: Said): Labels =>
  saidBy === undefined ? [] : [[name, saidBy]];

const nodeLabel = ({ kind, name, system }: GraphNode): string => {
  if (name !== '') return name;
  if (kind === 'service') return 'unknown_service';
  if (kind === 'external') return 'unknown';
  return kind === 'overflow' ? 'overflow' : system;
};

/**
 * Renders the totals since each series began.
 * @param limit applies to operations and to edges separately; the most recently seen come first
 */
export const traceMetricsText = (traces: GraphStore, limit: number): string => {
  const families = [...redFamilies(traces, limit), ...graphFamilies(traces, limit)];
  return `${families.map((family) => family.text()).join('\n')}\n`;
};

const redFamilies = (traces: GraphStore, limit: number): readonly MetricFamily[] => {
  const calls = new MetricFamily(
    'traces_span_metrics_calls_total',
    'counter',
    'Spans, adjusted for sampling.',
  );
  const duration = new MetricFamily(
    'traces_span_metrics_duration_seconds',
    'histogram',
    'Duration of spans.',
  );
  const newest = [...traces.red.all()].sort(([, a], [, b]) => b - a);
  for (const [series] of newest.slice(0, limit)) {
    const key = traces.red.get(series);
    if (key === undefined) continue;
    const service = traces.services.get(key.service);
    const { namespace, name, version } = service;
    for (const status of Object.values(SPAN_STATUS)) {
      const totals = traces.red.totalsOf(series, status);
      if (totals.count === 0) continue;
      const labels: Labels = [
        ['service_name', name === '' ? 'unknown_service' : name],
        ['service_namespace', namespace],
        ['service_version', version],
        ...senderLabel('said_by', service),
        ...(key.operation === null
          ? ([['otel_metric_overflow', 'true']] as const)
          : ([
              ['span_name', key.operation],
              ['span_kind', KINDS[key.kind] ?? ''],
            ] as const)),
        ['status_code', STATUSES[status] ?? ''],
      ];
      calls.add(labels, totals.count);
      duration.addDurations(labels, totals);
    }
  }
  return [calls, duration, omitted('operations', newest.length - limit)];
};

const graphFamilies = (traces: GraphStore, limit: number): readonly MetricFamily[] => {
  const prefix = 'traces_service_graph_request';
  const requests = new MetricFamily(`${prefix}_total`, 'counter', 'Requests between two nodes.');
  const failed = new MetricFamily(`${prefix}_failed_total`, 'counter', 'Requests that failed.');
  const server = new MetricFamily(
    `${prefix}_server_seconds`,
    'histogram',
    'Request duration as seen by the server.',
  );
  const client = new MetricFamily(
    `${prefix}_client_seconds`,
    'histogram',
    'Request duration as seen by the client.',
  );
  const newest = [...traces.edges.all()].sort(([, a], [, b]) => b.lastSeenMs - a.lastSeenMs);
  for (const [id, edge] of newest.slice(0, limit)) {
    for (const isFailed of [false, true]) {
      const totals = traces.edges.totalsOf(id, isFailed);
      if (totals.requests === 0) continue;
      const from = traces.nodes.get(edge.client);
      const to = traces.nodes.get(edge.server);
      const labels: Labels = [
        ['client', nodeLabel(from)],
        ['server', nodeLabel(to)],
        ['connection_type', CONNECTION_LABELS[edge.connection]],
        ['failed', String(isFailed)],
        ['client_kind', from.kind],
        ['client_namespace', from.namespace],
        ['server_kind', to.kind],
        ['server_namespace', to.namespace],
        ['server_system', to.system],
        ...senderLabel('client_said_by', from),
        ...senderLabel('server_said_by', to),
      ];
      requests.add(labels, totals.requests);
      if (isFailed) failed.add(labels, totals.requests);
      if (totals.server.count > 0) server.addDurations(labels, totals.server);
      if (totals.client.count > 0) client.addDurations(labels, totals.client);
    }
  }
  const ratio = new MetricFamily(
    'traces_service_graph_unpaired_ratio',
    'gauge',
    "Fraction of a service's recent spans that found no counterpart.",
  );
  const nodes = [...new Set(traces.services.nodes())].slice(0, limit);
  for (const node of nodes) {
    const { spans, unpaired } = traces.nodes.pairing(node);
    if (spans === 0) continue;
    const service = traces.nodes.get(node);
    const { namespace, name } = service;
    const labels: Labels = [
      ['service_name', name === '' ? 'unknown_service' : name],
      ['service_namespace', namespace],
      ...senderLabel('said_by', service),
    ];
    ratio.add(labels, unpaired / spans);
  }
  return [requests, failed, server, client, ratio, omitted('edges', newest.length - limit)];
};

const omitted = (what: string, count: number): MetricFamily => {
  const family = new MetricFamily(
    `homeostat_trace_${what}_omitted`,
    'gauge',
    'Rows omitted from this page because of its size limit.',
  );
  family.add([], Math.max(0, count));
  return family;
};
