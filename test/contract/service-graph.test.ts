// SPDX-License-Identifier: Apache-2.0
/** Spans through the real receiver and the real worker to the pages over HTTP. */
import { Worker } from 'node:worker_threads';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ServiceGraph } from '../../src/base/domain/telemetry/service-graph.ts';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { ClusterIndex } from '../../src/kubernetes/cache/cluster-index.ts';
import { Bindings } from '../../src/operator/manager/bindings.ts';
import { startHttp } from '../../src/operator/serve/http.ts';
import { serveTelemetry } from '../../src/operator/serve/telemetry.ts';
import {
  startTelemetryThreads,
  type TelemetryThreads,
} from '../../src/operator/threads/telemetry-threads.ts';
import { podDelta } from '../fixtures/traces/cluster-objects.ts';
import { type OtlpSpan, otlpSpans } from '../fixtures/traces/otlp-spans.ts';
import { DEADLINE } from '../patience.ts';

const ANY = { host: '127.0.0.1', port: 0, setting: 'any port' };
const POD_IP = '10.1.2.3';

const closers: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

const start = async () => {
  const workers: Worker[] = [];
  const threads = await startTelemetryThreads({
    clock: systemClock,
    grpc: ANY,
    http: ANY,
    security: { trustedSenders: ['127.0.0.1'] },
    onIncident: () => undefined,
    receiver: { bodyBytes: 2 ** 20, budgetBytes: 2 ** 24 },
    spawnAnalysis: (workerData) => {
      const entry = new URL('../../src/operator/threads/analysis-worker.ts', import.meta.url);
      workers.push(new Worker(entry, { workerData }));
      return workers.at(-1)!;
    },
  });
  closers.push(() => threads.stop());
  const served = await startHttp(
    { host: '127.0.0.1', port: 0 },
    {
      healthy: () => ({ ok: true, message: '' }),
      ready: () => ({ ok: true, message: '' }),
      metrics: async () => ({ contentType: 'text/plain', body: '' }),
      telemetry: (url) => serveTelemetry(threads.analysis, url, Date.now()),
    },
  );
  closers.push(() => served.close());
  await vi.waitFor(() => expect(threads.analysis.status().phase).toBe('ready'), DEADLINE);
  const get = (path: string) => fetch(`http://127.0.0.1:${served.port}${path}`);
  return { threads, workers, get };
};

const send = async (threads: TelemetryThreads, spans: readonly OtlpSpan[]) => {
  const body = Uint8Array.from(otlpSpans(spans, 1, Date.now()));
  const reply = await fetch(`http://127.0.0.1:${threads.ports.http}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-protobuf' },
    body,
  });
  return reply.status;
};

const SPANS: readonly OtlpSpan[] = [
  { id: 1, service: 'shop', kind: 'client', durationMs: 30 },
  { id: 2, parent: 1, service: 'cart', kind: 'server', durationMs: 20 },
  {
    trace: 2,
    id: 1,
    service: 'cart',
    kind: 'client',
    attributes: { 'server.address': 'ledger', 'network.peer.address': POD_IP },
  },
];

/** A pod as the API server has it. */
const rawPod = (name: string) => ({
  metadata: {
    namespace: 'prod',
    name: `${name}-1`,
    uid: `${name}-1`,
    resourceVersion: '1',
    creationTimestamp: '2026-01-01T00:00:00Z',
    labels: { app: name },
    ownerReferences: [
      { apiVersion: 'apps/v1', kind: 'DaemonSet', name, uid: `${name}-uid`, controller: true },
    ],
  },
  spec: { containers: [{ name: 'main' }] },
  status: { phase: 'Running' },
});

/** What the watches have seen: two pods, and a Service before one of them. */
const watched = (): ClusterIndex => {
  const index = new ClusterIndex();
  const books = {
    metadata: { namespace: 'prod', name: 'books' },
    spec: { clusterIP: '10.96.0.9', selector: { app: 'ledger' } },
  };
  for (const name of ['shop', 'ledger']) {
    index.apply({ resource: 'pods', namespace: 'prod', name, object: rawPod(name) });
  }
  index.apply({ resource: 'services', namespace: 'prod', name: 'books', object: books });
  return index;
};

const edges = ({ nodes, edges: found }: ServiceGraph): readonly string[] =>
  found
    .map(({ client, server, requests }) => {
      const [from, to] = [nodes[client]!, nodes[server]!];
      return `${from.name} -> ${to.kind} ${to.name} ${requests}`;
    })
    .sort();

describe('spans', () => {
  it('become RED and a graph that knows pods by their addresses, each span once', async () => {
    const { threads, get } = await start();
    const ledger = { uid: 'ledger-1', namespace: 'prod', workload: 'ledger', ip: POD_IP };
    threads.analysis.apply([podDelta(ledger)]);
    expect(await send(threads, SPANS)).toBe(200);
    // Again, as a sender does that has not heard the answer.
    expect(await send(threads, SPANS)).toBe(200);
    await vi.waitFor(async () => {
      const graph = (await (await get('/telemetry/graph')).json()) as ServiceGraph;
      expect(edges(graph)).toEqual(['cart -> workload ledger 1', 'shop -> service cart 1']);
    }, DEADLINE);
    const { operations } = (await (await get('/telemetry/services')).json()) as {
      operations: readonly { requests: number }[];
    };
    expect(operations.map(({ requests }) => requests)).toEqual([1, 1, 1]);
    const page = await (await get('/telemetry/metrics')).text();
    expect(page).toContain('traces_service_graph_request_total{client="shop",server="cart"');
    await vi.waitFor(async () => {
      const counters = await threads.counters();
      expect(counters['analysis.traces.spans']).toBe(3);
      expect(counters['analysis.traces.duplicates']).toBe(3);
    }, DEADLINE);
  });

  it('follow calls through a Service to the workload behind it, also in a worker that began anew', async () => {
    const { threads, workers, get } = await start();
    new Bindings().refresh(watched(), threads.analysis);
    await workers[0]?.terminate();
    await vi.waitFor(() => {
      expect(threads.analysis.status()).toMatchObject({ phase: 'ready', stateResets: 1 });
    }, DEADLINE);
    const calls = [{ 'server.address': 'books' }, { 'network.peer.address': '10.96.0.9' }].map(
      (attributes, index): OtlpSpan => ({
        id: index + 1,
        service: 'shop',
        podUid: 'shop-1',
        kind: 'client',
        attributes,
      }),
    );
    await vi.waitFor(async () => expect(await send(threads, calls)).toBe(200), DEADLINE);
    await vi.waitFor(async () => {
      const graph = (await (await get('/telemetry/graph')).json()) as ServiceGraph;
      expect(edges(graph)).toEqual(['shop -> workload ledger 2']);
    }, DEADLINE);
  });
});
