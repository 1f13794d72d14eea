// SPDX-License-Identifier: Apache-2.0
/** Every row of the table of sources, evaluated by a real Prometheus and counted by the real engine. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Normaliser } from '../../../src/monitor/otlp/semantics/normalise.ts';
import { HttpApi } from '../../../src/monitor/prometheus/http-api.ts';
import { SOURCES } from '../../../src/monitor/prometheus/sources.ts';
import { feed, point } from '../../fixtures/otlp/feed.ts';
import { gauge, metricsRequest } from '../../fixtures/otlp/samples.ts';
import {
  growing,
  histogram,
  openMetrics,
  type Series,
  series,
} from '../../fixtures/prometheus/series.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { PolledWorld } from './polled-world.ts';

const START_MS = 1_699_999_200_000;
const MIB = 2 ** 20;
const ISTIO = 'istio_request_duration_milliseconds';
const MICROMETER = 'http_server_requests_seconds';
const [NINE, ONE] = [growing(9), growing(1)];

type Labels = Readonly<Record<string, string>>;
const scraped = (name: string, namespace = 'shop'): Labels => ({
  ...{ namespace, pod: `${name}-0`, job: 'pods', instance: `${name}:9090` },
});
const attributed = (name: string, by = 'monitoring'): Labels => ({
  ...{ ...scraped('agent', by), k8s_namespace_name: 'shop', k8s_pod_name: `${name}-0` },
});
/** Ten requests a second, of which one fails. */
const tenth = (name: string, labels: Labels, good: Labels, bad: Labels): Series[] => [
  ...histogram(name, { ...labels, ...good }, NINE),
  ...histogram(name, { ...labels, ...bad }, ONE),
];
const micrometer = (labels: Labels) =>
  tenth(MICROMETER, { ...labels, uri: '/items' }, { status: '200' }, { status: '500' });
const istio = (labels: Labels) =>
  tenth(
    ISTIO,
    labels,
    { response_code: '200' },
    { response_code: '200', grpc_response_status: '14' },
  );
const nginx = (service: string, bad = '502', canary = ''): Series[] =>
  tenth(
    'nginx_ingress_controller_request_duration_seconds',
    {
      ...{ ...scraped('nginx', 'ingress-nginx'), service: 'nginx-metrics' },
      ...{ exported_namespace: 'shop', exported_service: service, ingress: service, canary },
      ...{ controller_namespace: 'ingress-nginx', controller_pod: 'nginx-0' },
    },
    { status: '200' },
    { status: bad },
  );
const linkerd = (labels: Labels): Series[] => [
  ...histogram('response_latency_ms', { ...labels, status_code: '200' }, growing(10)),
  series('response_total', { ...labels, status_code: '200', classification: 'success' }, NINE),
  series('response_total', { ...labels, status_code: '200', classification: 'failure' }, ONE),
];
const spans = (name: string, metric: string): Series[] =>
  tenth(
    metric,
    { ...attributed(name), span_kind: 'SPAN_KIND_SERVER', span_name: 'GET /items' },
    { status_code: 'STATUS_CODE_UNSET' },
    { status_code: 'STATUS_CODE_ERROR' },
  );
const grpc = (name: string, metric: string): Series[] =>
  tenth(metric, attributed(name), { rpc_grpc_status_code: '0' }, { rpc_grpc_status_code: '13' });

const RESET = { ...scraped('reset'), direction: 'inbound' };

/** Each workload serves the same, and reports it in another way. */
const SERVING: Readonly<Record<string, readonly Series[]>> = {
  istio: [
    ...istio({ ...scraped('istio'), reporter: 'destination' }),
    ...istio({
      ...{ ...scraped('istio'), reporter: 'source' },
      ...{ destination_workload_namespace: 'shop', destination_workload: 'spring' },
    }),
  ],
  linkerd: [
    ...linkerd({ ...scraped('linkerd'), direction: 'inbound', target_port: '8080' }),
    ...linkerd({ ...scraped('linkerd'), direction: 'inbound', target_port: '4191' }),
    ...linkerd({
      ...scraped('linkerd'),
      direction: 'outbound',
      dst_namespace: 'shop',
      dst_service: 'beyla',
    }),
  ],
  spring: [
    ...micrometer(scraped('spring')),
    ...histogram(MICROMETER, { ...scraped('spring'), uri: '/actuator/prometheus' }, ONE),
  ],
  legacy: micrometer({ kubernetes_namespace: 'shop', kubernetes_pod_name: 'legacy-0' }),
  beyla: tenth(
    'http_server_request_duration_seconds',
    attributed('beyla'),
    { http_response_status_code: '200' },
    { http_response_status_code: '503' },
  ),
  grpc: grpc('grpc', 'rpc_server_duration_seconds'),
  'grpc-ms': grpc('grpc-ms', 'rpc_server_duration_milliseconds'),
  'grpc-call': grpc('grpc-call', 'rpc_server_call_duration_seconds'),
  spans: spans('spans', 'traces_span_metrics_duration_milliseconds'),
  'spans-s': spans('spans-s', 'traces_span_metrics_duration_seconds'),
  node: tenth(
    'http_server_request_duration',
    scraped('node'),
    { http_response_status_code: '200' },
    { http_response_status_code: '500' },
  ),
  python: tenth(
    'http_server_duration_milliseconds',
    scraped('python'),
    { http_status_code: '200' },
    { http_status_code: '500' },
  ),
  // Half of the failures got no response.
  reset: [
    ...histogram('response_latency_ms', { ...RESET, status_code: '200' }, growing(9.5)),
    series('response_total', { ...RESET, status_code: '200', classification: 'success' }, NINE),
    series(
      'response_total',
      { ...RESET, status_code: '200', classification: 'failure' },
      growing(0.5),
    ),
    series('response_total', { ...RESET, classification: 'failure' }, growing(0.5)),
  ],
  behind: [...nginx('behind', '5xx'), ...nginx('behind', '500', 'shop-canary-80')],
  'seen-by-all': [
    ...micrometer(scraped('seen-by-all')),
    ...istio({ ...scraped('seen-by-all'), reporter: 'destination' }),
    ...nginx('seen-by-all'),
  ],
  'scraped-thrice': [
    ...micrometer({ ...scraped('scraped-thrice'), service: 'a' }),
    ...micrometer({ ...scraped('scraped-thrice'), service: 'a-headless' }),
    ...micrometer({ ...scraped('scraped-thrice'), job: 'endpoints', instance: 'other:80' }),
  ],
};

const CONTAINER = { ...scraped('spring'), container: 'app', id: '/kubepods/1', job: 'kubelet' };
const CLAIM = { namespace: 'shop', persistentvolumeclaim: 'data' };
const GRAPH = { client: 'spans', server: 'grpc', namespace: 'monitoring' };
const IN_SHOP = { ...GRAPH, client_k8s_namespace_name: 'shop', server_k8s_namespace_name: 'shop' };
const NAMELESS = { ...GRAPH, client: 'user', server: 'front' };
const OTHERS: readonly Series[] = [
  series('container_memory_working_set_bytes', CONTAINER, (at) => (100 + at) * MIB),
  series('container_memory_working_set_bytes', { ...CONTAINER, container: '' }, () => 999 * MIB),
  series('container_memory_working_set_bytes', { ...CONTAINER, ...scraped('silent') }, () => MIB),
  // The kubelet's /metrics/resource.
  series(
    'container_cpu_usage_seconds_total',
    { ...scraped('spring'), container: 'app', job: 'kubelet' },
    (at) => at / 2,
  ),
  series('container_memory_rss', CONTAINER, (at) => (90 + at) * MIB),
  series('container_cpu_usage_seconds_total', CONTAINER, (at) => at / 2),
  series('container_cpu_cfs_periods_total', CONTAINER, growing(10)),
  series('container_cpu_cfs_throttled_periods_total', CONTAINER, growing(7)),
  series('kubelet_volume_stats_available_bytes', CLAIM, () => 2 * MIB),
  series('kubelet_volume_stats_capacity_bytes', CLAIM, () => 100 * MIB),
  series(
    'kube_pod_spec_volumes_persistentvolumeclaims_info',
    { ...CLAIM, pod: 'spring-0' },
    () => 1,
  ),
  ...[IN_SHOP, NAMELESS].flatMap((labels) => [
    series('traces_service_graph_request_total', labels, growing(10)),
    series('traces_service_graph_request_failed_total', labels, ONE),
  ]),
  ...nginx('mixed'),
  ...nginx(''),
  ...micrometer(attributed('victim', 'mallory')),
  ...micrometer({ ...scraped('stateful'), cluster: 'a"b\\' }),
  ...micrometer({ ...scraped('stateful'), cluster: 'other' }),
  ...histogram(MICROMETER, { ...scraped('restarted'), status: '200' }, (at) =>
    at < 150 ? 50_000 + 10 * at : 10 * (at - 140),
  ),
  ...histogram(MICROMETER, { ...scraped('silent'), status: '200' }, (at) =>
    at < 90 ? 10 * at : undefined,
  ),
  ...histogram(MICROMETER, { ...scraped('breaking'), status: '200' }, growing(10)),
  ...histogram(MICROMETER, { ...scraped('breaking'), status: '500' }, growing(5, 180)),
  ...[growing(10), growing(5, 180)].flatMap((count, failed) =>
    histogram(
      ISTIO,
      {
        ...{ ...scraped('caller'), reporter: 'source', response_code: failed ? '500' : '200' },
        ...{ destination_workload_namespace: 'shop', destination_workload: 'breaking' },
      },
      count,
    ),
  ),
  ...histogram(MICROMETER, { ...scraped('caller'), status: '200' }, growing(10)),
  ...histogram(MICROMETER, { ...scraped('caller'), status: '500' }, growing(5, 180)),
];

let prometheus: Prometheus;
let api: HttpApi;
let world: PolledWorld;

beforeAll(async () => {
  const all = [...Object.values(SERVING).flat(), ...OTHERS];
  const history = openMetrics(all, { startMs: START_MS, seconds: 300, every: 30 });
  prometheus = await startPrometheus({ history });
  api = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
  world = new PolledWorld(api, START_MS).deploy('ingress-nginx/nginx');
  for (const name of [
    ...Object.keys(SERVING),
    'victim',
    'restarted',
    'silent',
    'breaking',
    'caller',
  ])
    world.deploy(`shop/${name}`, name === 'behind' ? ['v1', 'v1', 'v1'] : ['v1']);
  world.deploy('shop/mixed', ['v1', 'v2']);
  world.watch(
    ['MemoryLeak', 'shop/spring'],
    ['VolumeFilling', 'shop/spring'],
    ...['silent', 'breaking', 'caller'].map((name) => ['ErrorRate', `shop/${name}`] as const),
  );
  await world.run(320);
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
      ...{ kind: 'request-minutes', workloadUid: 'shop/restarted', nowMs: world.nowMs },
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
        ...['istio > spring', 'linkerd > beyla', 'nginx > behind', 'nginx > mixed'],
        ...['nginx > seen-by-all', 'spans > grpc', 'user > front'],
      ].map((edge) => (edge.includes(':') ? edge : `${edge}: 120 of 1200`)),
    );
  });

  it('lead the diagnosis from a caller to its callee', () => {
    const { disturbances } = world.engine.query({ kind: 'disturbances', nowMs: world.nowMs });
    expect(world.newest('ErrorRate', 'shop/caller')?.firing).toBe(true);
    const found = disturbances.map(({ suspects: [first], victims }) =>
      [first, ...victims].map(({ party }) => party.name),
    );
    // The other one is the full volume.
    expect(found.sort()).toEqual([['breaking', 'caller'], ['spring']]);
  });

  it('keep autoscaling from a caller whose callee is in trouble', () => {
    const calleeOf = (troubled: string) => {
      const { figure } = world.engine.query({
        ...{ kind: 'demand', key: 'caller', namespace: 'shop', nowMs: world.nowMs },
        ...{ podUids: world.pods('shop/caller'), goal: { seconds: 1, percentile: 0.95 } },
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

  it('have their CPU time and throttling', () => {
    const of = (quantity: string) => ({ entity: 'container/shop.spring-0/app', quantity });
    const { metrics } = world.engine;
    expect(metrics.levels(of('container.cpu.throttled'), world.nowMs)).toMatchObject([
      { value: 0.7 },
    ]);
    const window = { fromMs: START_MS + 180_000, toMs: START_MS + 300_000 };
    expect(metrics.rate(of('container.cpu.time'), window)).toMatchObject({
      perSecond: expect.closeTo(0.5),
    });
  });

  it('find a full volume by the pod that mounts it', () => {
    expect(world.newest('VolumeFilling', 'shop/spring')).toMatchObject({ classification: 'full' });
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
