// SPDX-License-Identifier: Apache-2.0
/** Every row of the table of sources, evaluated by a real Prometheus and counted by the real engine. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { MetricView } from '../../../src/analysis/metrics/metric-view.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { SOURCES } from '../../../src/ingestion/prometheus/sources.ts';
import { feed, point } from '../../fixtures/otlp/feed.ts';
import { gauge, metricsRequest } from '../../fixtures/otlp/samples.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { everySource, pollEverySource, SERVING, START_MS } from './every-source.ts';
import { PolledWorld } from './polled-world.ts';

const MIB = 2 ** 20;

let prometheus: Prometheus;
let api: HttpApi;
let world: PolledWorld;

beforeAll(async () => {
  prometheus = await startPrometheus({ history: everySource() });
  api = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
  world = await pollEverySource(api);
});
afterAll(async () => {
  await api?.close();
  await prometheus?.stop();
});

describe('requests', () => {
  it.each(Object.keys(SERVING))('of %s count once, with their errors and durations', (name) => {
    const served = world.served(`shop/${name}`);
    expect(served).toMatchObject({ requests: 1_200, errors: 120 });
    expect(served?.duration.p50).toBeGreaterThan(50);
    expect(served?.duration.p50).toBeLessThan(100);
  });

  it('are read from every source of the table', () => {
    const read = world.poller.status().sources.filter(({ series }) => series > 0);
    expect(read.map(({ id }) => id)).toEqual(SOURCES.map(({ id }) => id));
  });

  it('of a new status code count from the first one', () => {
    expect(world.served('shop/breaking')).toMatchObject({ requests: 1_800, errors: 600 });
    expect(world.newest('ErrorRate', 'shop/breaking')?.firing).toBe(true);
  });

  it('are no surge when a counter starts again', () => {
    const { minutes } = world.engine.query({
      kind: 'request-minutes',
      workloadUid: 'shop/restarted',
      nowMs: world.nowMs,
      podUids: world.pods('shop/restarted'),
    });
    expect(Math.max(...(minutes ?? []).map(({ requests }) => requests))).toBeCloseTo(600);
  });

  it('are unknown when Prometheus only repeats the last sample', () => {
    expect(world.served('shop/silent')).toBeNull();
    expect(world.newest('ErrorRate', 'shop/silent')?.classification).toBe('unknown');
  });

  it('of a Service are unknown while two releases serve them', () => {
    expect(world.served('shop/mixed')).toBeNull();
  });

  it('are not taken from a pod of another namespace', () => {
    expect(world.served('shop/victim')).toBeNull();
    const status = world.poller.status().sources.find(({ id }) => id === 'micrometer');
    expect(status?.untrusted).toEqual(['mallory']);
  });

  it('are those of one cluster, whatever characters its name has', async () => {
    const own = new PolledWorld(api, START_MS, { cluster: 'a"b\\' }).deploy('shop/stateful');
    await own.deploy('a"}.*|(/x').run(160);
    expect(own.served('shop/stateful')).toMatchObject({ requests: 1_200 });
  });
});

describe('calls', () => {
  it('make the service graph', () => {
    const range = { sinceMs: START_MS + 190_000, untilMs: START_MS + 309_000, limit: 100 };
    const { nodes, edges } = world.engine.query({ kind: 'graph', ...range }).graph;
    const rows = edges.map(
      ({ client, server, requests, failed }) =>
        `${nodes[client]?.name} > ${nodes[server]?.name}: ${failed} of ${requests}`,
    );
    expect(rows.sort()).toEqual(
      [
        'caller > breaking: 600 of 1800',
        'istio > spring',
        'linkerd > beyla',
        'nginx > behind',
        'nginx > mixed',
        'nginx > seen-by-all',
        'spans > grpc',
        'user > front',
      ].map((edge) => (edge.includes(':') ? edge : `${edge}: 120 of 1200`)),
    );
  });

  it('lead the diagnosis from a caller to its callee', () => {
    const { disturbances } = world.engine.query({ kind: 'disturbances', nowMs: world.nowMs });
    expect(world.newest('ErrorRate', 'shop/caller')?.firing).toBe(true);
    const found = disturbances.map(({ suspects: [first], victims }) =>
      [first, ...victims].map(({ party }) => party.name),
    );
    // The others are the full volumes.
    expect(found.sort()).toEqual([['breaking', 'caller'], ['node'], ['spring']]);
  });

  it('keep autoscaling from a caller whose callee is in trouble', () => {
    const calleeOf = (troubled: string) => {
      const { figure } = world.engine.query({
        kind: 'demand',
        key: 'caller',
        namespace: 'shop',
        nowMs: world.nowMs,
        podUids: world.pods('shop/caller'),
        goal: { seconds: 1, percentile: 0.95 },
        troubled: [{ namespace: 'shop', podUids: world.pods(troubled), text: troubled }],
      });
      return figure.kind === 'known' ? figure.value.troubledCallee : figure;
    };
    expect([calleeOf('shop/breaking'), calleeOf('shop/beyla')]).toEqual(['shop/breaking', null]);
  });
});

describe('containers and volumes', () => {
  const samples = (of: PolledWorld) =>
    of.engine.query({ kind: 'samples', podUid: 'shop.spring-0', container: 'app', sinceMs: 0 });

  it('have each memory sample once, at the time of its scrape', () => {
    const newestMs = START_MS + 300_000;
    expect(samples(world).quantities).toMatchObject([
      { quantity: 'container.memory.working_set', count: 11, newestMs, newestValue: 400 * MIB },
      { quantity: 'container.memory.rss', count: 11, newestMs, newestValue: 390 * MIB },
    ]);
  });

  it.each([
    ['spring', 'jvm.memory.used_after_last_gc', 70],
    ['spring', 'jvm.memory.used', 80],
    ['node', 'v8js.memory.heap.used', 30],
  ])('have the heap of %s', (name, quantity, mebibytes) => {
    const entity = `container/shop.${name}-0/app`;
    expect(world.engine.use(MetricView).levels({ entity, quantity }, world.nowMs)).toMatchObject([
      { value: mebibytes * MIB },
    ]);
  });

  it('have their CPU time and throttling', () => {
    const of = (quantity: string) => ({ entity: 'container/shop.spring-0/app', quantity });
    const metrics = world.engine.use(MetricView);
    expect(metrics.levels(of('container.cpu.throttled'), world.nowMs)).toMatchObject([
      { value: 0.7 },
    ]);
    const window = { fromMs: START_MS + 180_000, toMs: START_MS + 300_000 };
    expect(metrics.rate(of('container.cpu.time'), window)).toMatchObject({
      perSecond: expect.closeTo(0.5),
    });
  });

  it('have the TCP retransmits of their pod once', () => {
    const series = { entity: 'pod/shop.spring-0', quantity: 'k8s.pod.network.tcp.retransmits' };
    const window = { fromMs: START_MS + 180_000, toMs: START_MS + 300_000 };
    expect(world.engine.use(MetricView).rate(series, window)).toMatchObject({
      perSecond: expect.closeTo(2),
    });
  });

  it('find a full volume by the pod that mounts it', () => {
    for (const uid of ['shop/spring', 'shop/node'])
      expect(world.newest('VolumeFilling', uid)).toMatchObject({ classification: 'full' });
  });

  it('give way to OTLP, and do not contradict it', async () => {
    const own = new PolledWorld(api, START_MS)
      .deploy('shop/spring')
      .watch(['MemoryLeak', 'shop/spring']);
    const normaliser = new Normaliser();
    await own.run(40);
    await own.run(140, () => {
      const metric = gauge('container.memory.working_set', [
        point(own.nowMs, { asInt: `${700 * MIB + (own.nowMs - START_MS)}` }),
      ]);
      const request = metricsRequest([metric], { 'k8s.pod.uid': 'shop.spring-0' });
      own.engine.ingest(feed(normaliser, 'metrics', request, own.nowMs), own.nowMs);
    });
    expect(samples(own).quantities[0]).toMatchObject({ newestMs: own.nowMs });
  });
});
