// SPDX-License-Identifier: Apache-2.0
/** What `/telemetry/services` says of requests that come by metrics, by spans, or by both. */
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { serveTelemetry } from '../../../../src/operator/serve/telemetry.ts';
import { NOW_MS, spanRows, type TestSpan } from '../../../fixtures/traces/span-rows.ts';
import { facts, series } from '../metrics/one-pod.ts';

const HTTP = 'http.server.request.duration';
/** What a Collector says of every program that it scrapes. */
const SCRAPED: IdentityClaim = { podUid: 'uid-1', container: 'web', serviceName: 'all-pods' };

const served = (count: number, claim: IdentityClaim): MetricPoint => ({
  kind: 'distribution',
  series: series({ quantity: HTTP, claim, attributes: [['http.response.status_code', '200']] }),
  fromMs: NOW_MS - 10_000,
  timeMs: NOW_MS,
  distribution: { count, sum: null, min: null, max: null, buckets: null },
});

const spansOf = (service: string, count: number, change: Partial<TestSpan> = {}): TestSpan[] =>
  Array.from({ length: count }, (_, index) => ({
    trace: index + 1,
    id: service.length,
    kind: 'server',
    service,
    podUid: 'uid-1',
    ...change,
  }));

const containerOf = (name: string): ContainerFacts => {
  const own = facts(name);
  const workload = { ...own.ref.pod, apiVersion: 'apps/v1', kind: 'Deployment', uid: 'web' };
  return { ...own, ref: { ...own.ref, workload } };
};

/** Asks an engine that knows one pod, with these containers, for what services served. */
const redOf = (
  metrics: readonly MetricPoint[],
  spans: readonly TestSpan[],
  { containers = ['web'], limit = 10 } = {},
) => {
  const engine = createEngine({ detectors: [] });
  engine.apply([{ kind: 'upsert', podUid: 'uid-1', containers: containers.map(containerOf) }]);
  const common = { receivedAtMs: NOW_MS, gauges: [], rejected: 0 };
  const batches: Batch[] = [
    { ...common, signal: 'traces', items: 1, rejectionMessage: '', spans: spanRows(spans) },
    { ...common, signal: 'metrics', items: 1, rejectionMessage: '', metrics },
  ];
  for (const batch of batches) engine.ingest(batch, NOW_MS);
  const range = { sinceMs: NOW_MS - 60_000, untilMs: NOW_MS + 10_000, limit };
  return engine.query({ ...range, kind: 'red', service: null });
};

const servicesOf = (...input: Parameters<typeof redOf>) =>
  redOf(...input).services.map((row) => [
    row.service.name,
    row.countedBy,
    row.requests,
    ...(row.countedBy === 'metrics' ? [row.requestsBySpans] : row.isPartial ? ['partial'] : []),
  ]);

describe('requests of services', () => {
  it('are also served as metrics alone count them, in `byMetrics`', async () => {
    const answer = redOf([served(40, SCRAPED)], spansOf('cart', 4));
    const analysis = { query: async () => answer } as Parameters<typeof serveTelemetry>[0];
    const page = await serveTelemetry(analysis, new URL('http://a/telemetry/services'), NOW_MS);
    const { byMetrics } = JSON.parse(page?.body ?? '');
    expect(redOf([], spansOf('cart', 4)).byMetrics).toEqual([]);
    expect(byMetrics).toMatchObject([
      { service: { name: 'cart' }, requests: 40, reporters: 1, silent: 0 },
    ]);
  });

  it('are listed by workload as triggers count them: once, and without probes', async () => {
    const proxy = spansOf('proxy', 4);
    const probes = spansOf('cart', 3, { id: 9, name: 'GET /healthz' });
    const answer = redOf([], [...proxy, ...spansOf('cart', 4, { parent: 5 }), ...probes]);
    const analysis = { query: async () => answer } as Parameters<typeof serveTelemetry>[0];
    const page = await serveTelemetry(analysis, new URL('http://a/telemetry/services'), NOW_MS);
    expect(JSON.parse(page?.body ?? '')).toMatchObject({
      workloads: [{ workload: { kind: 'Deployment' }, requests: 4, errors: 0 }],
      services: [{ requests: 4 }, { requests: 4 }],
      operations: [{ requests: 4 }, { requests: 4 }, { operation: 'GET /healthz', requests: 3 }],
    });
  });

  it.each(['uid-1', 'no-pod'])('are those of the ledger, by the spans of %s', (podUid) => {
    const of = (id: number, count: number, change: Partial<TestSpan>) =>
      spansOf('cart', count, { podUid, id, name: 'GET /', durationMs: 100, ...change });
    const { services, workloads } = redOf(
      [],
      [
        ...of(1, 2, {}),
        ...of(2, 1, { status: 'error' }),
        ...of(3, 20, { traits: ['prober'], status: 'error', durationMs: 1 }),
        ...of(4, 10, { traits: ['stream'], durationMs: 9_000 }),
        ...of(5, 1, { traits: ['stream'], status: 'error' }),
        ...of(6, 2, { kind: 'consumer', name: 'process orders' }),
        ...of(7, 30, {
          kind: 'consumer',
          name: 'receive orders',
          traits: ['receives'],
          durationMs: 5_000,
        }),
      ],
    );
    const about100 = expect.closeTo(100, -1.2);
    const served = { requests: 16, errors: 2, duration: { p50: about100, p99: about100 } };
    expect(services).toMatchObject([served]);
    expect(workloads).toMatchObject(podUid === 'uid-1' ? [served] : []);
  });

  it('count once where a service sends several server spans for one, in any order', () => {
    const chain = (['server', 'internal', 'server', 'server'] as const).map((kind, at) =>
      spansOf('cart', 3, {
        kind,
        id: at + 1,
        ...(at > 0 && { parent: at }),
        ...(at === 2 && { status: 'error' }),
      }),
    );
    for (const order of ['0123', '3210', '0231', '1302', '2031', '0312', '3021']) {
      const { services, workloads } = redOf(
        [],
        [...order].flatMap((at) => chain[Number(at)] ?? []),
      );
      expect([...services, ...workloads], order).toMatchObject(
        Array(2).fill({ requests: 3, errors: 3 }),
      );
    }
  });

  it('are those of the ledger, by metrics', () => {
    const point = (count: number, route: string, code: string, seconds: number): MetricPoint => ({
      kind: 'distribution',
      fromMs: NOW_MS - 10_000,
      timeMs: NOW_MS,
      series: series({
        quantity: HTTP,
        claim: SCRAPED,
        attributes: Object.entries({ 'http.response.status_code': code, 'http.route': route }),
      }),
      distribution: { count, sum: count * seconds, min: null, max: null, buckets: null },
    });
    const { services, workloads } = redOf(
      [
        point(5, '/', '200', 0.1),
        point(1, '/', '500', 0.1),
        point(9, '/healthz', '503', 0),
        point(2, '/chat', '101', 9),
      ],
      [],
    );
    expect([...services, ...workloads]).toMatchObject(Array(2).fill({ requests: 8, errors: 1 }));
  });

  it('count once for a program that is scraped and sends spans, under its own name', () => {
    expect(servicesOf([served(40, SCRAPED)], spansOf('cart', 4))).toEqual([
      ['cart', 'metrics', 40, 4],
    ]);
  });

  it('are told by server spans where no metric does, adjusted for sampling', () => {
    const client = spansOf('cart', 3, { kind: 'client', id: 9 });
    expect(servicesOf([], [...spansOf('cart', 4, { weight: 10 }), ...client])).toEqual([
      ['cart', 'spans', 40],
    ]);
  });

  it('are told in part where operations found no room', () => {
    const names = spansOf('cart', 300).map((span) => ({ ...span, name: `op-${span.trace}` }));
    expect(servicesOf([], names)).toEqual([['cart', 'spans', 256, 'partial']]);
  });

  it('are told by spans where the metric counts something else', () => {
    expect(servicesOf([served(0, SCRAPED)], spansOf('cart', 4))).toEqual([['cart', 'spans', 4]]);
  });

  it('count under one name when logs and metrics of a program name it differently', () => {
    const log = { ...served(0, { ...SCRAPED, serviceName: 'shop' }) };
    const named = { ...log, series: { ...log.series, quantity: 'log.records' } };
    expect(servicesOf([served(40, SCRAPED), named], [])).toEqual([
      ['all-pods', 'metrics', 40, null],
    ]);
  });

  it('are kept apart for a proxy beside the program, which counts them too', () => {
    const proxy = { podUid: 'uid-1', container: 'istio-proxy', serviceName: 'mesh' };
    const program = { ...SCRAPED, serviceName: 'cart' };
    const metrics = [served(40, program), served(41, proxy)];
    const containers = ['web', 'istio-proxy'];
    expect(servicesOf(metrics, spansOf('cart', 4), { containers })).toEqual([
      ['mesh', 'metrics', 41, null],
      ['cart', 'metrics', 40, 4],
    ]);
  });

  it('are not told by spans because the limit cut the metric off', () => {
    const outside = served(50, { serviceName: 'edge' });
    expect(servicesOf([served(40, SCRAPED), outside], spansOf('cart', 4), { limit: 1 })).toEqual([
      ['edge', 'metrics', 50, null],
    ]);
  });
});
