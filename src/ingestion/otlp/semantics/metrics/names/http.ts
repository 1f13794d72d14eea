// SPDX-License-Identifier: Apache-2.0
import { distribution, level, type Quantity, spanMetric } from './quantity.ts';

const SERVER = [
  'http.request.method',
  'http.route',
  'http.response.status_code',
  'error.type',
  // A proxy, and the spanmetrics connector, count gRPC calls among the requests.
  'rpc.status_code',
  'otel.status_code',
] as const;
const CLIENT = [
  'http.request.method',
  'server.address',
  'server.port',
  'http.response.status_code',
  'error.type',
] as const;
/** Tags of Micrometer, which Spring Boot measures with. */
const MICROMETER = {
  method: 'http.request.method',
  uri: 'http.route',
  status: 'http.response.status_code',
};
const ON_CLIENT = {
  'net.peer.name': 'server.address',
  'net.peer.port': 'server.port',
  'client.name': 'server.address',
};

/** Requests that Istio's sidecar let in; those that it let out are the client's. */
const ISTIO = {
  name: 'istio_request_duration_milliseconds',
  unit: 'ms',
  where: ['reporter', 'destination'],
} as const;

/** What Micrometer calls the requests of one side, by OTLP and by Prometheus. */
const micrometer = (side: 'server' | 'client') => [
  { name: `http.${side}.requests`, unit: 'ms', isForeign: true } as const,
  { name: `http_${side}_requests_seconds` },
];

/** HTTP servers and clients. */
export const HTTP: readonly Quantity[] = [
  distribution('http.server.request.duration', 'time', {
    attributes: SERVER,
    rename: {
      ...MICROMETER,
      response_code: 'http.response.status_code',
      grpc_response_status: 'rpc.status_code',
      // Python's instrumentations put the route there unless they are set to the new conventions.
      'http.target': 'http.route',
    },
    old: [
      { name: 'http.server.duration', unit: 'ms' },
      [...micrometer('server'), ISTIO],
      spanMetric('SERVER'),
    ],
  }),
  distribution('http.client.request.duration', 'time', {
    attributes: CLIENT,
    rename: { ...MICROMETER, ...ON_CLIENT },
    old: [{ name: 'http.client.duration', unit: 'ms' }, micrometer('client')],
  }),
  level('http.server.active_requests', 'count'),
  // Istio's sidecar. It is no other name for the above, in which the deadlock detector reads the program's own count.
  level('proxy.server.active_requests', 'count', {
    old: [
      {
        name: 'envoy_http_downstream_rq_active',
        wherePrefix: ['http_conn_manager_prefix', 'inbound_'],
      },
    ],
  }),
  level('http.client.active_requests', 'count'),
  level('http.client.open_connections', 'count'),
  level('kestrel.active_connections', 'count'),
  level('kestrel.queued_connections', 'count'),
  level('kestrel.queued_requests', 'count'),
];
