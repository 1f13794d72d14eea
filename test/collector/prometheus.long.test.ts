// SPDX-License-Identifier: Apache-2.0
/** The names in the table of sources, against what a real Collector's connectors expose to a real Prometheus. */
import { afterAll, expect, it, vi } from 'vitest';
import { HttpApi } from '../../src/ingestion/prometheus/http-api.ts';
import { PolledWorld } from '../contract/prometheus/polled-world.ts';
import { nano } from '../fixtures/otlp/samples.ts';
import { PATIENCE_MS } from '../patience.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import { type Prometheus, startPrometheus } from '../rig/prometheus.ts';

const config = (http: number, exposed: number) => ({
  receivers: { otlp: { protocols: { http: { endpoint: `127.0.0.1:${http}` } } } },
  connectors: {
    spanmetrics: { metrics_flush_interval: '1s' },
    servicegraph: { metrics_flush_interval: '1s', dimensions: ['k8s.namespace.name'] },
  },
  exporters: {
    prometheus: {
      endpoint: `127.0.0.1:${exposed}`,
      resource_to_telemetry_conversion: { enabled: true },
    },
  },
  service: {
    pipelines: {
      traces: { receivers: ['otlp'], exporters: ['spanmetrics', 'servicegraph'] },
      metrics: { receivers: ['spanmetrics', 'servicegraph'], exporters: ['prometheus'] },
    },
  },
});

/** `front` calls `web`; every second call fails. */
const trace = (number: number) => {
  const id = (length: number, own: number): string => own.toString(16).padStart(length, '0');
  const span = (service: string, kind: number, own: number) => ({
    resource: {
      attributes: Object.entries({
        'service.name': service,
        'k8s.namespace.name': 'shop',
        'k8s.pod.name': `${service}-0`,
      }).map(([key, stringValue]) => ({ key, value: { stringValue } })),
    },
    scopeSpans: [
      {
        spans: [
          {
            traceId: id(32, number),
            spanId: id(16, own),
            name: 'GET /items',
            kind,
            ...(own > 1 && { parentSpanId: id(16, 1) }),
            startTimeUnixNano: nano(Date.now() - 80),
            endTimeUnixNano: nano(Date.now()),
            status: { code: 2 * (number % 2) },
          },
        ],
      },
    ],
  });
  return [span('front', 3, 1), span('web', 2, 2)];
};

let collector: Collector;
let prometheus: Prometheus;
let api: HttpApi;
afterAll(() => Promise.all([collector?.stop(), prometheus?.stop(), api?.close()]));

it('reads requests from spanmetrics, and calls from servicegraph', async () => {
  collector = await startCollector({ configs: ({ http, extra }) => [config(http, extra)] });
  const target = {
    targets: [`127.0.0.1:${collector.ports.extra}`],
    labels: { namespace: 'monitoring', pod: 'collector' },
  };
  const job = { job_name: 'collector', scrape_interval: '1s', static_configs: [target] };
  prometheus = await startPrometheus({ config: { scrape_configs: [job] } });
  api = new HttpApi({ url: prometheus.url, access: '', headers: {} });
  const world = new PolledWorld(api, Date.now()).deploy('shop/front').deploy('shop/web');
  let sent = 0;
  const { served, graph } = await vi.waitFor(
    async () => {
      await fetch(`http://127.0.0.1:${collector.ports.http}/v1/traces`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ resourceSpans: [...trace(++sent), ...trace(++sent)] }),
      });
      world.nowMs = Date.now();
      await world.poller.poll(['shop'], world.nowMs);
      const range = { sinceMs: world.nowMs - 300_000, untilMs: world.nowMs };
      const podUids = world.pods('shop/web');
      const { all } = world.engine.query({ kind: 'served', podUids, besides: null, ...range });
      const found = world.engine.query({ kind: 'graph', ...range, limit: 10 }).graph;
      expect(Math.min(all?.requests ?? 0, found.edges[0]?.requests ?? 0)).toBeGreaterThan(20);
      return { served: all, graph: found };
    },
    { timeout: PATIENCE_MS, interval: 500 },
  );
  expect((served?.errors ?? 0) / (served?.requests ?? 1)).toBeCloseTo(0.5, 1);
  expect(served?.duration.p50).toBeGreaterThan(50);
  expect(served?.duration.p50).toBeLessThan(100);
  expect(graph.nodes).toMatchObject(['front', 'web'].map((name) => ({ kind: 'workload', name })));
  const [{ failed = 0, requests = 1 } = {}] = graph.edges;
  expect(failed / requests).toBeCloseTo(0.5, 1);
  const sums = await api.json('/api/v1/query', {
    query: 'traces_service_graph_request_client_seconds_sum',
  });
  expect(sums).toMatchObject({ data: { result: expect.arrayContaining([expect.anything()]) } });
});
