// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { inProcessAnalysis } from '../../../../src/offline/simulate/in-process-analysis.ts';
import { startHttp } from '../../../../src/operator/serve/http.ts';
import { serveTelemetry } from '../../../../src/operator/serve/telemetry.ts';
import { NOW_MS, spanRows } from '../../../fixtures/traces/span-rows.ts';

const engine = createEngine({ detectors: [] });
engine.ingest(
  {
    signal: 'traces',
    receivedAtMs: NOW_MS,
    gauges: [],
    items: 3,
    rejected: 0,
    rejectionMessage: '',
    spans: spanRows([
      { trace: 1, id: 1, kind: 'client', service: 'shop', name: 'GET "x"\n', durationMs: 3 },
      { trace: 1, id: 2, parent: 1, kind: 'server', service: 'cart', status: 'error' },
      { trace: 2, id: 1, kind: 'server', service: 'cart', weight: 4 },
    ]),
  },
  NOW_MS,
);
engine.expire(NOW_MS + 10_000);
const analysis = inProcessAnalysis(engine, { wallMs: () => NOW_MS });
const get = async (path: string, nowMs = NOW_MS + 10_000) => {
  const reply = await serveTelemetry(analysis, new URL(path, 'http://localhost'), nowMs);
  if (reply === null) throw new Error('not served');
  return reply;
};

describe('serveTelemetry', () => {
  it('tells RED of the operations as JSON, those with the most requests first', async () => {
    const { status, body } = await get('/telemetry/services');
    expect(status).toBe(200);
    const { operations, omitted } = JSON.parse(body);
    expect(omitted).toBe(0);
    expect(operations).toMatchObject([
      { service: { name: 'cart' }, operation: 'op', spanKind: 'server', requests: 5, errors: 1 },
      { service: { name: 'shop' }, operation: 'GET "x"\n', spanKind: 'client', requests: 1 },
    ]);
    expect(operations[0].failed.traceId).toBe('abcd0000000000000000000000000001');
    expect(operations[0].selfMs).toBeCloseTo(10);
    const one = JSON.parse((await get('/telemetry/services?service=shop')).body);
    expect(one.operations).toHaveLength(1);
  });

  it('leaves out what is beyond the limit, and says so', async () => {
    const { operations, omitted } = JSON.parse((await get('/telemetry/services?limit=1')).body);
    expect([operations.length, omitted]).toEqual([1, 1]);
    const { edges, omittedEdges } = JSON.parse((await get('/telemetry/graph?limit=1')).body);
    expect([edges.length, omittedEdges]).toEqual([1, 1]);
  });

  it('tells only of the time that was asked for, in whole buckets', async () => {
    const edges = async (window: string): Promise<unknown[]> =>
      JSON.parse((await get(`/telemetry/graph?window=${window}`, NOW_MS + 30_000)).body).edges;
    expect(await edges('20s')).toEqual([]);
    expect(await edges('30s')).toHaveLength(2);
  });

  it('tells which workload sends what, bounded', async () => {
    const ref = {
      pod: { namespace: 'shop', name: 'web-1', uid: 'uid-1' },
      workload: {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        namespace: 'shop',
        name: 'web',
        uid: 'uid-web',
      },
      container: 'web',
    };
    const facts = {
      ref,
      templateHash: '',
      memoryLimitBytes: null,
      restartCount: 0,
      startedAtMs: NOW_MS,
      podCreatedAtMs: NOW_MS,
      podReady: true,
      lastTermination: null,
    };
    const own = createEngine({ detectors: [] });
    own.apply([{ kind: 'upsert', podUid: 'uid-1', containers: [facts] }]);
    const served = inProcessAnalysis(own, { wallMs: () => NOW_MS });
    const at = async (path: string) =>
      JSON.parse((await serveTelemetry(served, new URL(path, 'http://x'), NOW_MS))?.body ?? 'null');
    expect(await at('/telemetry/coverage')).toMatchObject({
      workloads: [{ workload: { name: 'web' }, pods: 1, signals: { logs: { state: 'Unknown' } } }],
      omitted: 0,
    });
    own.apply([
      {
        kind: 'upsert',
        podUid: 'uid-2',
        containers: [
          { ...facts, ref: { ...ref, workload: { ...ref.workload, uid: 'uid-other' } } },
        ],
      },
    ]);
    expect(await at('/telemetry/coverage?limit=1')).toMatchObject({ omitted: 1 });
  });

  it('tells the graph as JSON', async () => {
    const { nodes, edges, pairing } = JSON.parse((await get('/telemetry/graph')).body);
    const byName = (index: number): string => nodes[index].name;
    expect(
      edges.map((edge: { client: number; server: number; requests: number; failed: number }) => [
        byName(edge.client),
        byName(edge.server),
        edge.requests,
        edge.failed,
      ]),
    ).toEqual([
      ['user', 'cart', 4, 0],
      ['shop', 'cart', 1, 1],
    ]);
    expect(pairing.map(({ node }: { node: number }) => byName(node)).sort()).toEqual([
      'cart',
      'shop',
    ]);
  });

  it('writes the text of Prometheus with the names of the connectors', async () => {
    const { body, contentType } = await get('/telemetry/metrics');
    expect(contentType).toContain('version=0.0.4');
    const lines = body.split('\n');
    const shop =
      'service_name="shop",service_namespace="",service_version="",span_name="GET \\"x\\"\\n",span_kind="SPAN_KIND_CLIENT",status_code="STATUS_CODE_UNSET"';
    expect(lines).toContain(`traces_span_metrics_calls_total{${shop}} 1`);
    expect(lines).toContain(`traces_span_metrics_duration_seconds_bucket{${shop},le="0.002"} 0`);
    expect(lines).toContain(`traces_span_metrics_duration_seconds_bucket{${shop},le="0.004"} 1`);
    expect(lines).toContain(`traces_span_metrics_duration_seconds_sum{${shop}} 0.003`);
    const edge = 'client="shop",server="cart",connection_type="",failed="true"';
    const starting = (text: string) => lines.filter((line) => line.startsWith(text));
    expect(starting(`traces_service_graph_request_total{${edge}`)).toHaveLength(1);
    expect(starting(`traces_service_graph_request_failed_total{${edge}`)).toHaveLength(1);
    expect(starting(`traces_service_graph_request_client_seconds_count{${edge}`)).toHaveLength(1);
    expect(starting(`traces_service_graph_request_server_seconds_count{${edge}`)).toHaveLength(1);
    for (const line of lines) expect(line).toMatch(/^(# .*|[a-z_]+\{.*\} [0-9.e+-]+|)$/);
  });

  it.each(['window=0s', 'window=11m', 'window=soon', 'limit=0', 'limit=1.5', 'limit=99999'])(
    'refuses %s',
    async (query) => {
      expect((await get(`/telemetry/graph?${query}`)).status).toBe(400);
    },
  );

  it('says that it does not know while the worker is away', async () => {
    const away = { query: () => Promise.reject(new Error('the analysis worker is not ready')) };
    const reply = await serveTelemetry(away, new URL('http://x/telemetry/graph'), NOW_MS);
    expect(reply).toMatchObject({ status: 503, body: 'the analysis worker is not ready\n' });
  });

  it('is served over HTTP, and nothing else below its path', async () => {
    const served = await startHttp(
      { host: '127.0.0.1', port: 0 },
      {
        healthy: () => ({ ok: true, message: '' }),
        ready: () => ({ ok: true, message: '' }),
        metrics: async () => ({ contentType: 'text/plain', body: '' }),
        telemetry: (url) => serveTelemetry(analysis, url, NOW_MS + 10_000),
      },
    );
    const at = (path: string) => fetch(`http://127.0.0.1:${served.port}${path}`);
    try {
      const graph = await at('/telemetry/graph');
      expect(graph.headers.get('content-type')).toBe('application/json');
      expect(await graph.json()).toHaveProperty('edges');
      expect((await at('/telemetry/secret')).status).toBe(404);
      expect((await at('//')).status).toBe(404);
    } finally {
      await served.close();
    }
  });
});
