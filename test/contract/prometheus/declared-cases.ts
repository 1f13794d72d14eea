// SPDX-License-Identifier: Apache-2.0
/** Series of declared metrics, and what must come of them whether they are polled or forwarded. */
import { expect, it } from 'vitest';
import { outcomeOf } from '../../../src/analysis/requests/definition.ts';
import type { MetricPoint } from '../../../src/base/domain/telemetry/metrics.ts';
import { declaredMetrics } from '../../../src/ingestion/declared/setting.ts';

type Labels = Readonly<Record<string, string>>;

/** One series that a pod exposes. A counter or histogram grows by `value` each second. */
export interface Exposed {
  readonly type: 'counter' | 'histogram' | 'gauge';
  readonly name: string;
  readonly labels: Labels;
  readonly value: number;
}

export const START_MS = 1_699_999_200_000;
export const DECLARED = {
  api_latency_ms: {
    type: 'histogram',
    unit: 'ms',
    statusLabel: 'result',
    matchLabels: { tier: 'a.b' },
  },
  gateway_calls_total: {
    type: 'counter',
    statusLabel: 'code',
    serviceLabel: 'to',
    namespaceLabel: 'in',
  },
  agent_requests_total: {
    type: 'counter',
    statusLabel: 'code',
    podLabel: 'of',
    namespaceLabel: 'in',
  },
  queue_depth: { type: 'gauge', labels: ['queue'] },
  jobs_total: { type: 'counter', labels: ['outcome'] },
  misspelled: { type: 'gauge' },
};
export const OPTIONS = {
  declaredMetrics: declaredMetrics.parse(JSON.stringify(DECLARED)),
  trustedNamespaces: ['edge'],
};

const of =
  (type: Exposed['type'], name: string) =>
  (labels: Labels, value = 10): Exposed => ({ type, name, labels, value });
const [total, seconds] = [
  of('counter', 'http_requests_total'),
  of('histogram', 'http_request_duration_seconds'),
];
const [traefik, envoy] = [
  of('histogram', 'traefik_service_request_duration_seconds'),
  of('counter', 'envoy_cluster_upstream_rq'),
];
const [grpc, agent] = [
  of('counter', 'grpc_server_handled_total'),
  of('counter', 'agent_requests_total'),
];

/** Ten requests a second, of which one fails. */
const tenth = (
  metric: typeof total,
  label: string,
  labels: Labels = {},
  [good, bad] = ['200', '503'],
) => [metric({ ...labels, [label]: good }, 9), metric({ ...labels, [label]: bad }, 1)];

const CALL = { grpc_type: 'unary', grpc_service: 'shop.Cart', grpc_method: 'Get' };
const WEB = { service: 'shop-web-80@kubernetes', protocol: 'http' };

/** By `namespace/pod`. */
export const EXPOSED: Readonly<Record<string, readonly Exposed[]>> = {
  'shop/both-0': [total, seconds].flatMap((each) => [
    ...tenth(each, 'status_code', { route: '/items' }),
    each({ route: '/metrics', status_code: '200' }),
  ]),
  'shop/histogram-0': tenth(seconds, 'code', { method: 'get' }),
  'shop/counter-0': tenth(total, 'status'),
  'shop/fastapi-0': [
    ...tenth(total, 'status', { handler: '/', method: 'GET' }, ['2xx', '5xx']),
    seconds({ handler: '/' }),
  ],
  'shop/endpoints-0': [
    total({ code: '200', endpoint: '/a' }, 5),
    total({ code: '200', endpoint: '/b' }, 4),
    total({ code: '500', endpoint: '/b' }, 1),
  ],
  'shop/caller-0': [
    ...tenth(total, 'code'),
    ...[total, seconds].flatMap((each) => [
      each({ code: '500', direction: 'outbound' }),
      each({ code: '500', host: 'bank' }),
      each({ code: '500', url: 'https://bank/pay' }),
    ]),
    ...tenth(of('counter', 'http_client_requests_total'), 'code'),
    envoy({
      envoy_cluster_name: 'outbound|80||web.shop.svc.cluster.local',
      envoy_response_code: '500',
    }),
  ],
  'shop/statusless-0': [total({}), seconds({})],
  'shop/grpc-0': [
    ...tenth(grpc, 'grpc_code', CALL, ['OK', 'DeadlineExceeded']),
    grpc({ ...CALL, grpc_type: 'bidi_stream', grpc_code: 'Unavailable' }),
    of('histogram', 'grpc_server_handling_seconds')(CALL),
  ],
  'shop/flask-0': tenth(of('histogram', 'flask_http_request_duration_seconds'), 'status', {
    path: '/',
  }),
  'shop/django-0': [
    ...tenth(of('counter', 'django_http_responses_total_by_status_view_method_total'), 'status', {
      view: 'home',
    }),
    of('histogram', 'django_http_requests_latency_seconds_by_view_method')({ view: 'home' }),
  ],
  'shop/api-0': ['a.b', 'a-b'].flatMap((tier) =>
    tenth(of('histogram', 'api_latency_ms'), 'result', { tier }, ['ok', 'error']),
  ),
  'shop/worker-0': [
    of('gauge', 'queue_depth')({ queue: 'mail' }, 7),
    of('gauge', 'queue_depth')({ queue: 'print' }, -2),
    ...tenth(of('counter', 'jobs_total'), 'outcome', {}, ['done', 'lost']),
  ],
  'shop/echo-0': [
    ...tenth(of('histogram', 'echo_request_duration_seconds'), 'code'),
    ...tenth(of('counter', 'echo_requests_total'), 'code'),
    ...tenth(of('counter', 'promhttp_metric_handler_requests_total'), 'code'),
  ],
  // Traefik 3.7 wrote these codes for a WebSocket and a gRPC call that both succeeded.
  'edge/traefik-0': [
    ...tenth(traefik, 'code', WEB),
    ...tenth(of('counter', 'traefik_entrypoint_requests_total'), 'code', {
      entrypoint: 'websecure',
      protocol: 'http',
    }),
    traefik({ ...WEB, protocol: 'websocket', code: '0' }),
    traefik({ ...WEB, protocol: 'grpc', code: '2' }),
    traefik({ ...WEB, service: 'shop-idle-80@kubernetes', code: '200' }, 0),
    ...tenth(of('histogram', 'traefik_router_request_duration_seconds'), 'code', {
      ...WEB,
      service: 'metrics',
      exported_service: 'shop-routed-80@kubernetes',
    }),
  ],
  'edge/envoy-0': ['shop_contour_80', 'httproute/shop/gateway/rule/0'].flatMap(
    (envoy_cluster_name) => [
      ...tenth(envoy, 'envoy_response_code', { envoy_cluster_name }),
      of('histogram', 'envoy_cluster_upstream_rq_time')({ envoy_cluster_name }, 9),
    ],
  ),
  'edge/haproxy-0': tenth(
    of('counter', 'haproxy_backend_http_responses_total'),
    'code',
    { proxy: 'shop_haproxy_80' },
    ['2xx', '5xx'],
  ),
  'edge/gateway-0': tenth(of('counter', 'gateway_calls_total'), 'code', {
    in: 'shop',
    to: 'named',
  }),
  'edge/agent-0': tenth(agent, 'code', { in: 'shop', of: 'watched-0' }),
  'other/agent-0': tenth(agent, 'code', { in: 'shop', of: 'victim-0' }),
};

/** Every request takes 80 ms. */
export const durationIn = (name: string): number => (/_(ms|time)$/.test(name) ? 80 : 0.08);

const TIMED = [
  'both-0',
  'histogram-0',
  'fastapi-0',
  'grpc-0',
  'flask-0',
  'django-0',
  'api-0',
  'shop-web-80@kubernetes',
  'shop-routed-80@kubernetes',
  'shop_contour_80',
  'httproute/shop/gateway/rule/0',
];
const UNTIMED = [
  'counter-0',
  'endpoints-0',
  'caller-0',
  'watched-0',
  'shop_haproxy_80',
  'shop/named',
  'websecure',
];

/** @param points what came of scrapes that are 30 s apart */
export const checkDeclared = (points: () => readonly MetricPoint[], more: object = {}): void => {
  const last = () => points().filter(({ timeMs }) => timeMs === START_MS + 120_000);

  it('counts each served request once, and no other', () => {
    const found: Record<string, { count: number; failed: number; ms: number }> = {};
    for (const point of last().filter((each) => each.kind === 'distribution')) {
      const [attributes, { count, sum }] = [new Map(point.series.attributes), point.distribution];
      const key = attributes.get('proxy.backend') ?? point.series.claim.podName ?? '';
      found[key] ??= { count: 0, failed: 0, ms: 0 };
      found[key].count += count;
      found[key].failed +=
        outcomeOf(attributes) === 'failure' ||
        (key === 'shop_haproxy_80' && attributes.get('http.response.status_code') === '5xx')
          ? count
          : 0;
      found[key].ms += Math.round(1_000 * (sum ?? 0));
      expect(point.series.via).toBeDefined();
    }
    expect(found).toEqual({
      ...Object.fromEntries(TIMED.map((key) => [key, { count: 300, failed: 30, ms: 24_000 }])),
      ...Object.fromEntries(UNTIMED.map((key) => [key, { count: 300, failed: 30, ms: 0 }])),
      'shop-idle-80@kubernetes': { count: 0, failed: 0, ms: 0 },
      ...more,
    });
  });

  it('keeps gauges and counters with their labels', () => {
    const values = last().flatMap((point) =>
      'value' in point ? `${point.series.quantity} ${point.series.attributes} ${point.value}` : [],
    );
    expect(values.sort()).toEqual([
      'counter:jobs_total outcome,done 270',
      'counter:jobs_total outcome,lost 30',
      'gauge:queue_depth queue,mail 7',
      'gauge:queue_depth queue,print -2',
    ]);
  });
};
