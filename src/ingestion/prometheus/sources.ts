// SPDX-License-Identifier: Apache-2.0
/** What is read from Prometheus. The rows here need more than a declaration can say; see ../declared/built-in.ts for the others. */
import { NGINX_CANARIES } from '../../base/domain/telemetry/proxy-exporters.ts';
import { withBuiltIn } from '../declared/built-in.ts';
import { type Declaration, histogramOf } from '../declared/declaration.ts';
import { usedLabels } from '../declared/labels.ts';
import { matching } from './promql.ts';
import type { Place, Requests, Source } from './source.ts';

const places = (kind: Place['kind'], ...pairs: readonly (readonly [string, string])[]): Place[] =>
  pairs.map(([namespace, name]) => ({ kind, namespace, name }));

const CONTAINER = places('pod', ['namespace', 'pod']);
/** The pod that was scraped, as the Prometheus Operator and the older example configuration name it. */
const SCRAPED = [...CONTAINER, ...places('pod', ['kubernetes_namespace', 'kubernetes_pod_name'])];
/** The pod that an agent or a Collector speaks for. */
const ATTRIBUTED = places('pod', ['k8s_namespace_name', 'k8s_pod_name']);

const histogram = (name: string) => ({
  count: `${name}_count`,
  sum: `${name}_sum`,
  bucket: `${name}_bucket`,
});

const HTTP = 'http.server.request.duration';
const [STATUS, GRPC_STATUS] = ['http.response.status_code', 'rpc.status_code'];
const [METHOD, ROUTE] = ['http.request.method', 'http.route'];
/** The numbers of the gRPC codes that are errors of the server. */
const GRPC_ERRORS = '2|4|12|13|14|15';
/** Prometheus' own requests are no work. */
const SCRAPES = '/metrics|/actuator/.*|/q/metrics';
const PROBES = '(GET )?(/api|/q|/-)?/(health|ready|readiness|live)(z|y|ness|-?check)?(/.*)?';

const CADVISOR = {
  exporter: 'cAdvisor',
  subject: CONTAINER,
  where: 'container!="",container!="POD"',
  // The control group tells a restarted container from the one that has ended.
  labels: { namespace: 'namespace', pod: 'pod', container: 'container', id: 'id' },
} as const;

const RUNTIME_LABEL = 'container_label_io_kubernetes';

const ISTIO = {
  exporter: 'Istio',
  unit: 'ms',
  labels: { response_code: STATUS, grpc_response_status: GRPC_STATUS },
} as const;
const ISTIO_SERIES = histogram('istio_request_duration_milliseconds');

const CONTROLLER = places('pod', ['controller_namespace', 'controller_pod']);
const NGINX = {
  reporter: CONTROLLER,
  exporter: 'ingress-nginx',
  unit: 's',
  // Prometheus renames the labels that the controller's own namespace and Service take.
  subject: places(
    'service',
    ['exported_namespace', 'exported_service'],
    ['exported_namespace', 'service'],
    ['namespace', 'exported_service'],
    ['namespace', 'service'],
  ),
  // A canary's requests name the main Service, and those that match no Ingress the controller's own.
  where: 'canary=~"-?",ingress!=""',
  labels: { status: STATUS },
} as const;
const NGINX_SERIES = histogram('nginx_ingress_controller_request_duration_seconds');

const OPENTELEMETRY = {
  kind: 'requests',
  exporter: 'Beyla or an OpenTelemetry SDK',
  subject: [...ATTRIBUTED, ...SCRAPED],
} as const;

const micrometer = (id: string, name: string, unit: 's' | 'ms'): Requests => ({
  id,
  kind: 'requests',
  exporter: 'Micrometer',
  metric: HTTP,
  unit,
  subject: [...ATTRIBUTED, ...SCRAPED],
  series: histogram(name),
  where: `uri!~"${SCRAPES}"`,
  labels: { method: METHOD, uri: ROUTE, status: STATUS },
  history: { failed: ['status=~"5.."'], work: `uri!~"${PROBES}"` },
});

const http = (id: string, name: string): Source => ({
  ...OPENTELEMETRY,
  id,
  metric: HTTP,
  unit: 's',
  series: histogram(name),
  where: `http_route!~"${SCRAPES}"`,
  labels: {
    http_request_method: METHOD,
    http_route: ROUTE,
    http_response_status_code: STATUS,
    error_type: 'error.type',
  },
  history: { failed: ['http_response_status_code=~"5.."'], work: `http_route!~"${PROBES}"` },
});

const rpc = (id: string, name: string, unit: 's' | 'ms'): Source => ({
  ...OPENTELEMETRY,
  id,
  unit,
  metric: 'rpc.server.call.duration',
  series: histogram(name),
  labels: {
    rpc_service: 'rpc.service',
    rpc_method: 'rpc.method',
    rpc_grpc_status_code: 'rpc.grpc.status_code',
    rpc_response_status_code: GRPC_STATUS,
  },
  history: {
    failed: [
      `rpc_grpc_status_code=~"${GRPC_ERRORS}"`,
      'rpc_response_status_code=~"UNKNOWN|DEADLINE_EXCEEDED|UNIMPLEMENTED|INTERNAL|UNAVAILABLE|DATA_LOSS"',
    ],
    work: 'rpc_service!="grpc.health.v1.Health",rpc_method!~"/?grpc.health.v1.Health/.*"',
  },
});

const spanMetrics = (id: string, name: string, unit: 's' | 'ms'): Source => ({
  id,
  kind: 'requests',
  exporter: 'spanmetrics',
  subject: ATTRIBUTED,
  unit,
  metric: 'traces.span.metrics.duration',
  series: histogram(name),
  where: 'span_kind=~"SPAN_KIND_SERVER|SPAN_KIND_CONSUMER"',
  labels: {
    span_kind: 'span.kind',
    span_name: 'span.name',
    status_code: 'status.code',
    otel_status_code: 'otel.status_code',
    http_response_status_code: STATUS,
  },
  history: {
    failed: ['status_code="STATUS_CODE_ERROR"', 'otel_status_code="ERROR"'],
    work: `span_name!~"${PROBES}|(.* )?(receive|poll|settle)( .*)?"`,
  },
});

const graphEnd = (end: 'client' | 'server'): readonly Place[] => [
  ...places('workload', [`${end}_k8s_namespace_name`, end], [`${end}_service_namespace`, end]),
  { kind: 'workload', name: end },
];

/** Of those that count the same requests, `simulate` takes the first that has any. */
export const SOURCES: readonly Source[] = [
  {
    ...CADVISOR,
    id: 'memory',
    kind: 'levels',
    series: {
      'container.memory.working_set': 'container_memory_working_set_bytes',
      'container.memory.rss': 'container_memory_rss',
    },
    // cAdvisor has no series for shared memory. The kernel counts it as cache, but keeps it off both lists of files.
    derived: {
      name: 'container.memory.unreclaimable',
      plus: ['container_memory_rss', 'container_memory_cache'],
      minus: [
        'container_memory_total_active_file_bytes',
        'container_memory_total_inactive_file_bytes',
      ],
    },
  },
  {
    id: 'jvm-heap',
    kind: 'levels',
    exporter: 'Micrometer',
    subject: SCRAPED,
    labels: {},
    series: {
      'jvm.memory.used_after_last_gc': 'jvm_gc_live_data_size_bytes',
      'jvm.memory.limit': 'jvm_gc_max_data_size_bytes',
    },
  },
  {
    id: 'jvm-old-generation',
    kind: 'levels',
    exporter: 'Micrometer',
    subject: SCRAPED,
    labels: { id: 'jvm.memory.pool.name' },
    series: { 'jvm.memory.used': 'jvm_memory_used_bytes{id="G1 Old Gen"}' },
  },
  {
    id: 'node-heap',
    kind: 'levels',
    exporter: 'prom-client',
    subject: SCRAPED,
    labels: {},
    series: { 'v8js.memory.heap.used': 'nodejs_heap_size_used_bytes' },
  },
  {
    ...CADVISOR,
    id: 'cpu',
    idle: { series: 'container_cpu_usage_seconds_total', perSecond: 0.05 },
    kind: 'counters',
    series: { 'container.cpu.time': 'container_cpu_usage_seconds_total' },
  },
  {
    ...CADVISOR,
    id: 'throttling',
    idle: { series: 'container_cpu_cfs_throttled_periods_total', perSecond: 0 },
    kind: 'share',
    metric: 'container.cpu.throttled',
    series: {
      count: 'container_cpu_cfs_periods_total',
      marked: 'container_cpu_cfs_throttled_periods_total',
    },
  },
  {
    id: 'retransmits',
    kind: 'counters',
    // The kubelet's cAdvisor does not export them.
    exporter: 'a standalone cAdvisor',
    subject: places('pod', [`${RUNTIME_LABEL}_pod_namespace`, `${RUNTIME_LABEL}_pod_name`]),
    // The containers of a pod share its network, so only its sandbox is read.
    where: `${RUNTIME_LABEL}_container_name=~"|POD"`,
    labels: { id: 'id' },
    series: {
      'k8s.pod.network.tcp.retransmits':
        'container_network_advance_tcp_stats_total{tcp_state="retranssegs"}',
    },
  },
  {
    id: 'volumes',
    kind: 'levels',
    exporter: 'the kubelet with kube-state-metrics',
    subject: CONTAINER,
    labels: { persistentvolumeclaim: 'k8s.persistentvolumeclaim.name' },
    series: {
      'k8s.pod.volume.available': 'kubelet_volume_stats_available_bytes',
      'k8s.pod.volume.capacity': 'kubelet_volume_stats_capacity_bytes',
      'k8s.pod.volume.inode.free': 'kubelet_volume_stats_inodes_free',
      'k8s.pod.volume.inode.count': 'kubelet_volume_stats_inodes',
    },
    join: {
      info: 'kube_pod_spec_volumes_persistentvolumeclaims_info',
      on: ['namespace', 'persistentvolumeclaim'],
    },
  },
  {
    ...ISTIO,
    id: 'istio',
    kind: 'requests',
    metric: HTTP,
    subject: SCRAPED,
    series: ISTIO_SERIES,
    where: 'reporter="destination"',
    history: { failed: ['response_code=~"5.."', `grpc_response_status=~"${GRPC_ERRORS}"`] },
  },
  {
    ...ISTIO,
    id: 'istio-calls',
    kind: 'calls',
    subject: SCRAPED,
    series: { count: ISTIO_SERIES.count, sum: ISTIO_SERIES.sum },
    where: 'reporter="source"',
    // A call that reached no pod names only the Service.
    peer: [
      ...places('workload', ['destination_workload_namespace', 'destination_workload']),
      ...places('service', ['destination_service_namespace', 'destination_service_name']),
    ],
  },
  {
    id: 'linkerd',
    kind: 'requests',
    exporter: 'Linkerd',
    metric: HTTP,
    unit: 'ms',
    subject: SCRAPED,
    series: {
      ...histogram('response_latency_ms'),
      // A request that got no response has no status code, and is not in the histogram.
      count: 'response_total',
      // gRPC fails inside an HTTP 200.
      marked: 'response_total{classification="failure",status_code=~"(200)?"}',
    },
    where: 'direction="inbound",authz_name!="probe",target_port!="4191",srv_port!="4191"',
    labels: { status_code: STATUS },
    history: { failed: ['status_code=~"5.."'] },
  },
  {
    id: 'linkerd-calls',
    kind: 'calls',
    exporter: 'Linkerd',
    unit: 'ms',
    subject: SCRAPED,
    series: {
      count: 'response_total',
      sum: 'response_latency_ms_sum',
      marked: 'response_total{classification="failure"}',
    },
    where: 'direction="outbound"',
    labels: {},
    peer: [
      ...places('workload', ['dst_namespace', 'dst_deployment']),
      ...places('workload', ['dst_namespace', 'dst_statefulset']),
      ...places('service', ['dst_namespace', 'dst_service']),
    ],
  },
  micrometer('micrometer', 'http_server_requests_seconds', 's'),
  // An application may have both registries, so this one has its own exporter too.
  {
    ...micrometer('micrometer-otlp', 'http_server_requests_milliseconds', 'ms'),
    exporter: 'Micrometer (OTLP)',
    mayLackBounds: true,
  },
  http('http', 'http_server_request_duration_seconds'),
  // These two have their own exporter, so that they are not added to the same requests under the name above.
  {
    ...http('http-unitless', 'http_server_request_duration'),
    exporter: 'an OpenTelemetry SDK (no unit suffix)',
  },
  {
    ...OPENTELEMETRY,
    id: 'http-milliseconds',
    metric: HTTP,
    unit: 'ms',
    exporter: 'an OpenTelemetry SDK (old HTTP names)',
    series: histogram('http_server_duration_milliseconds'),
    where: `http_route!~"${SCRAPES}",http_target!~"${SCRAPES}"`,
    labels: {
      http_method: METHOD,
      http_route: ROUTE,
      http_target: 'http.target',
      http_status_code: STATUS,
    },
    history: {
      failed: ['http_status_code=~"5.."'],
      work: `http_route!~"${PROBES}",http_target!~"${PROBES}"`,
    },
  },
  rpc('rpc', 'rpc_server_call_duration_seconds', 's'),
  rpc('rpc-seconds', 'rpc_server_duration_seconds', 's'),
  rpc('rpc-milliseconds', 'rpc_server_duration_milliseconds', 'ms'),
  spanMetrics('spanmetrics', 'traces_span_metrics_duration_milliseconds', 'ms'),
  spanMetrics('spanmetrics-seconds', 'traces_span_metrics_duration_seconds', 's'),
  {
    id: 'servicegraph',
    kind: 'calls',
    exporter: 'servicegraph',
    unit: 's',
    labels: {},
    subject: graphEnd('client'),
    peer: graphEnd('server'),
    series: {
      count: 'traces_service_graph_request_total',
      sum: 'traces_service_graph_request_client_seconds_sum',
      marked: 'traces_service_graph_request_failed_total',
    },
  },
  {
    ...NGINX,
    id: 'ingress-nginx',
    kind: 'requests',
    metric: HTTP,
    series: NGINX_SERIES,
    history: { failed: ['status=~"5.."'] },
  },
  {
    ...NGINX,
    id: 'ingress-nginx-canaries',
    exporter: NGINX_CANARIES,
    kind: 'requests',
    metric: HTTP,
    // The label is `NAMESPACE-SERVICE-PORT`, which the analysis resolves.
    subject: places('service', ['exported_namespace', 'canary'], ['namespace', 'canary']),
    where: 'canary!~"-?",ingress!=""',
    series: NGINX_SERIES,
    history: { failed: ['status=~"5.."'] },
  },
  {
    ...NGINX,
    id: 'ingress-nginx-calls',
    kind: 'calls',
    isIncoming: true,
    series: { count: NGINX_SERIES.count, sum: NGINX_SERIES.sum },
    peer: CONTROLLER,
  },
];

/** Returns whether one of {@link SOURCES} reads a metric. */
export const isFixedMetric = (name: string): boolean =>
  SOURCES.some(({ series }) =>
    Object.values(series).some((each) => each === name || each === `${name}_sum`),
  );

const subjectOf = ({ pod, namespace = [], requests }: Declaration): readonly Place[] => {
  if (pod !== undefined)
    return namespace.flatMap((of) => pod.flatMap((name) => places('pod', [of, name])));
  // Of a proxy only the namespace matters, so it may be scraped through its Service.
  return [
    ...ATTRIBUTED,
    ...SCRAPED,
    ...(requests?.backend ? places('pod', ['namespace', 'instance']) : []),
  ];
};

const sourceOf = (declaration: Declaration): Source => {
  const { name, type, exporter, where, requests } = declaration;
  const labels = Object.fromEntries(usedLabels(declaration).map((label) => [label, label]));
  const common = {
    id: name,
    exporter,
    declaration,
    labels,
    subject: subjectOf(declaration),
    where: matching(where),
    ...(requests?.backend && { reporter: [...ATTRIBUTED, ...SCRAPED] }),
  };
  if (requests === undefined)
    return { ...common, kind: type === 'gauge' ? 'levels' : 'counters', series: { value: name } };
  const timed = histogramOf(declaration);
  if (timed === undefined) return { ...common, kind: 'requests', series: { count: name } };
  const series = histogram(timed);
  return {
    ...common,
    kind: 'requests',
    series: timed === name ? series : { ...series, count: name, timed: series.count },
  };
};

/** Every source: the rows above, the built-in declarations, and those of the chart. */
export const sourcesWith = (declared: readonly Declaration[] = []): readonly Source[] => [
  ...SOURCES,
  ...withBuiltIn(declared).map(sourceOf),
];
