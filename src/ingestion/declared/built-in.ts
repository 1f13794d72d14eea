// SPDX-License-Identifier: Apache-2.0
/** The metrics that need no declaration in the chart. A new one is a row here, and one in docs/reference/declarations.md. */
import { ENTRY_POINTS } from '../../base/domain/telemetry/proxy-exporters.ts';
import { type Declaration, exportedOr, type Matcher, namesOf } from './declaration.ts';

export const STATUS_LABELS = [
  'code',
  'status',
  'status_code',
  'statusCode',
  'http_status',
  'response_code',
];
export const ROUTE_LABELS = ['route', 'handler', 'path', 'uri', 'url', ...exportedOr('endpoint')];

/** Some programs count the requests that they send under the same name as those that they serve. */
export const NOT_OUTGOING = ['direction', 'kind', 'side', 'type'].map(
  (label): Matcher => [
    label,
    '!~',
    '[Cc]lient|CLIENT|[Oo]ut(bound|going)?|OUT(BOUND|GOING)?|egress',
  ],
);

/** A server may have one of these labels too, but then it takes a declaration to say so. */
export const NO_CALLEE: readonly Matcher[] = [
  ...['client', 'destination', 'host', 'peer', 'target', 'target_service', 'upstream'].map(
    (label): Matcher => [label, '!~', '.+'],
  ),
  ...['url', 'uri', ...exportedOr('endpoint')].map(
    (label): Matcher => [label, '!~', 'https?://.*'],
  ),
];

const LIBRARY = 'a Prometheus client library';

const traefik = (of: 'service' | 'router', exporter: string): Declaration => ({
  name: `traefik_${of}_request_duration_seconds`,
  type: 'histogram',
  exporter,
  // Traefik gives a sound WebSocket the code 0, and a sound gRPC call can get 2, which is UNKNOWN.
  where: [['protocol', '=~', 'http']],
  requests: { protocol: 'http', status: ['code'], route: [], backend: exportedOr('service') },
});

const BUILT_IN: readonly Declaration[] = [
  traefik('service', 'Traefik'),
  // Only these have the 503 of a Service without endpoints, but they are off by default.
  traefik('router', 'Traefik routers'),
  // Only these have the 404 of a route that is gone. They count for no workload.
  {
    name: 'traefik_entrypoint_requests_total',
    type: 'counter',
    exporter: ENTRY_POINTS,
    where: [['protocol', '=~', 'http']],
    requests: { protocol: 'http', status: ['code'], route: [], backend: ['entrypoint'] },
  },
  {
    name: 'envoy_cluster_upstream_rq',
    type: 'counter',
    exporter: 'Envoy',
    durations: 'envoy_cluster_upstream_rq_time',
    unit: 'ms',
    // The clusters of Envoy Gateway and Contour. Those of a sidecar count its pod's outgoing calls.
    where: [
      [
        'envoy_cluster_name',
        '=~',
        '(httproute|grpcroute|service|backend)/.+|[-a-z0-9]+_[-a-z0-9]+_[0-9]+',
      ],
    ],
    requests: {
      protocol: 'http',
      status: ['envoy_response_code'],
      route: [],
      backend: ['envoy_cluster_name'],
    },
  },
  {
    name: 'haproxy_backend_http_responses_total',
    type: 'counter',
    exporter: 'HAProxy',
    where: [['code', '!~', '1xx|other']],
    requests: { protocol: 'http', status: ['code'], route: [], backend: ['proxy'] },
  },
  // Only these two have the errors of filters, such as an external authorization. They count for no workload.
  {
    name: 'envoy_http_downstream_rq_xx',
    type: 'counter',
    exporter: 'Envoy listeners',
    where: [['envoy_http_conn_manager_prefix', '=~', '(ingress_)?https?(-[0-9]+)?']],
    requests: {
      protocol: 'http',
      status: ['envoy_response_code_class'],
      route: [],
      backend: ['envoy_http_conn_manager_prefix'],
    },
  },
  {
    name: 'haproxy_frontend_http_responses_total',
    type: 'counter',
    exporter: 'HAProxy frontends',
    where: [
      ['code', '!~', '1xx|other'],
      ['proxy', '!~', 'stats|healthz|prometheus'],
    ],
    requests: { protocol: 'http', status: ['code'], route: [], backend: ['proxy'] },
  },
  {
    name: 'http_requests_total',
    type: 'counter',
    exporter: LIBRARY,
    durations: 'http_request_duration_seconds',
    where: [],
    requests: {
      protocol: 'http',
      status: STATUS_LABELS,
      route: ROUTE_LABELS,
      served: [...NOT_OUTGOING, ...NO_CALLEE],
    },
  },
  {
    name: 'grpc_server_handled_total',
    type: 'counter',
    exporter: LIBRARY,
    durations: 'grpc_server_handling_seconds',
    // A stream often ends with UNAVAILABLE only because its client has left.
    where: [['grpc_type', '!~', '.*(stream|STREAM).*']],
    requests: { protocol: 'grpc', status: ['grpc_code', 'code'], route: ['grpc_method'] },
  },
  {
    name: 'flask_http_request_duration_seconds',
    type: 'histogram',
    exporter: 'prometheus-flask-exporter',
    where: [],
    requests: { protocol: 'http', status: ['status'], route: ['url_rule', ...ROUTE_LABELS] },
  },
  {
    name: 'django_http_responses_total_by_status_view_method_total',
    type: 'counter',
    exporter: 'django-prometheus',
    durations: 'django_http_requests_latency_seconds_by_view_method',
    where: [['view', '!~', 'prometheus-django-metrics']],
    requests: { protocol: 'http', status: ['status'], route: ['view'] },
  },
];

/** Adds the built-in declarations, except those whose metrics are declared again. */
export const withBuiltIn = (declared: readonly Declaration[]): readonly Declaration[] => {
  const taken = new Set(declared.flatMap(namesOf));
  return [
    ...BUILT_IN.filter((each) => !namesOf(each).some((name) => taken.has(name))),
    ...declared,
  ];
};
