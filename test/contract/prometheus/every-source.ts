// SPDX-License-Identifier: Apache-2.0
/** A cluster that has series of every source, some of them awkward. */
import type { JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import {
  growing,
  histogram,
  openMetrics,
  type Series,
  series,
} from '../../fixtures/prometheus/series.ts';
import { PolledWorld } from './polled-world.ts';

/** The time of the first scrape. */
export const START_MS = 1_699_999_200_000;
const MIB = 2 ** 20;
const ISTIO = 'istio_request_duration_milliseconds';
const MICROMETER = 'http_server_requests_seconds';
const [NINE, ONE] = [growing(9), growing(1)];

type Labels = Readonly<Record<string, string>>;
const scraped = (name: string, namespace = 'shop'): Labels => ({
  namespace,
  pod: `${name}-0`,
  job: 'pods',
  instance: `${name}:9090`,
});
const attributed = (name: string, by = 'monitoring'): Labels => ({
  ...scraped('agent', by),
  k8s_namespace_name: 'shop',
  k8s_pod_name: `${name}-0`,
});
/** Ten requests a second, of which one fails. */
const tenth = (name: string, labels: Labels, good: Labels, bad: Labels): Series[] => [
  ...histogram(name, { ...labels, ...good }, NINE),
  ...histogram(name, { ...labels, ...bad }, ONE),
];
const micrometer = (labels: Labels) =>
  tenth(MICROMETER, { ...labels, uri: '/items' }, { status: '200' }, { status: '500' });
const otlpRegistry = (name: string) =>
  tenth(
    'http_server_requests_milliseconds',
    { ...attributed(name), uri: '/items' },
    { status: '200' },
    { status: '500' },
  );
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
      ...scraped('nginx', 'ingress-nginx'),
      service: 'nginx-metrics',
      exported_namespace: 'shop',
      exported_service: service,
      ingress: service,
      canary,
      controller_namespace: 'ingress-nginx',
      controller_pod: 'nginx-0',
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
export const SERVING: Readonly<Record<string, readonly Series[]>> = {
  istio: [
    ...istio({ ...scraped('istio'), reporter: 'destination' }),
    ...istio({
      ...scraped('istio'),
      reporter: 'source',
      destination_workload_namespace: 'shop',
      destination_workload: 'spring',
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
  'spring-otlp': otlpRegistry('spring-otlp'),
  'two-registries': [...micrometer(scraped('two-registries')), ...otlpRegistry('two-registries')],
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
const STANDALONE = {
  container_label_io_kubernetes_pod_namespace: 'shop',
  container_label_io_kubernetes_pod_name: 'spring-0',
  job: 'cadvisor',
};
const CLAIM = { namespace: 'shop', persistentvolumeclaim: 'data' };
const LOGS = { ...CLAIM, persistentvolumeclaim: 'logs' };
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
  series('jvm_gc_live_data_size_bytes', scraped('spring'), () => 70 * MIB),
  series('jvm_memory_used_bytes', { ...scraped('spring'), id: 'G1 Old Gen' }, () => 80 * MIB),
  series('jvm_memory_used_bytes', { ...scraped('spring'), id: 'G1 Eden Space' }, () => 90 * MIB),
  series('nodejs_heap_size_used_bytes', scraped('node'), () => 30 * MIB),
  series('container_memory_rss', CONTAINER, (at) => (90 + at) * MIB),
  series('container_cpu_usage_seconds_total', CONTAINER, (at) => at / 2),
  series('container_cpu_cfs_periods_total', CONTAINER, growing(10)),
  series('container_cpu_cfs_throttled_periods_total', CONTAINER, growing(7)),
  ...[
    { id: '/sandbox', tcp_state: 'retranssegs' },
    { id: '/sandbox', tcp_state: 'outsegs' },
    { id: '/app', tcp_state: 'retranssegs', container_label_io_kubernetes_container_name: 'app' },
  ].map((labels) =>
    series('container_network_advance_tcp_stats_total', { ...STANDALONE, ...labels }, growing(2)),
  ),
  series('kubelet_volume_stats_available_bytes', CLAIM, () => 2 * MIB),
  series('kubelet_volume_stats_capacity_bytes', CLAIM, () => 100 * MIB),
  series(
    'kube_pod_spec_volumes_persistentvolumeclaims_info',
    { ...CLAIM, pod: 'spring-0' },
    () => 1,
  ),
  // The claim of another cluster, and one whose two exporters differ in their labels.
  series('kubelet_volume_stats_available_bytes', { ...CLAIM, cluster: 'other' }, () => 90 * MIB),
  series('kubelet_volume_stats_available_bytes', LOGS, () => MIB),
  series('kubelet_volume_stats_capacity_bytes', LOGS, () => 100 * MIB),
  series(
    'kube_pod_spec_volumes_persistentvolumeclaims_info',
    { ...CLAIM, pod: 'spring-7', cluster: 'other' },
    () => 1,
  ),
  series(
    'kube_pod_spec_volumes_persistentvolumeclaims_info',
    { ...LOGS, pod: 'node-0', env: 'infra' },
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
        ...scraped('caller'),
        reporter: 'source',
        response_code: failed ? '500' : '200',
        destination_workload_namespace: 'shop',
        destination_workload: 'breaking',
      },
      count,
    ),
  ),
  ...histogram(MICROMETER, { ...scraped('caller'), status: '200' }, growing(10)),
  ...histogram(MICROMETER, { ...scraped('caller'), status: '500' }, growing(5, 180)),
];

/** The Deployments of the namespace `shop`. */
export const WORKLOADS = [
  ...Object.keys(SERVING),
  'victim',
  'restarted',
  'silent',
  'breaking',
  'caller',
  'mixed',
];
const TEMPLATES: Readonly<Record<string, readonly string[]>> = {
  behind: ['v1', 'v1', 'v1'],
  mixed: ['v1', 'v2'],
};

/** Five minutes of scrapes, in the OpenMetrics format. */
export const everySource = (): string =>
  openMetrics([...Object.values(SERVING).flat(), ...OTHERS], {
    startMs: START_MS,
    seconds: 300,
    every: 30,
  });

/** Polls a server that holds {@link everySource} from the first scrape to the last. */
export const pollEverySource = (api: JsonApi): Promise<PolledWorld> => {
  const world = new PolledWorld(api, START_MS).deploy('ingress-nginx/nginx');
  for (const name of WORKLOADS) world.deploy(`shop/${name}`, TEMPLATES[name]);
  world.watch(
    ['MemoryLeak', 'shop/spring'],
    ['VolumeFilling', 'shop/spring'],
    ['VolumeFilling', 'shop/node'],
    ...['silent', 'breaking', 'caller'].map((name) => ['ErrorRate', `shop/${name}`] as const),
  );
  return world.run(320);
};
