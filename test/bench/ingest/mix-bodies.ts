// SPDX-License-Identifier: Apache-2.0
/**
 * Requests in the proportions of the recordings that `mix-texts.ts` describes: six spans a trace, about a third each of
 * server, client and internal spans, seven attributes in old and new names, 4 % errors, and a feature flag on every tenth
 * span. Half of the bodies are encoded as SDKs do it, and half as the Collector does.
 */
import { SPAN_KIND, SPAN_STATUS } from '../../../src/base/domain/telemetry/telemetry.ts';
import { encode, type Message, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { inCollectorOrder } from '../../fixtures/otlp/rewrite-wire.ts';
import { seededRandom } from '../../rig/seeded-random.ts';
import {
  below,
  browserAgent,
  exception,
  libraryAgent,
  query,
  redisCommand,
  sql,
  word,
} from './mix-texts.ts';
import { podAddress, REPLICAS, SERVICES, shopPod } from './shop.ts';
import {
  BODIES,
  type Draw,
  idOf,
  pick,
  resource,
  SPANS_PER_BODY,
  text,
  whole,
} from './trace-bodies.ts';

type Values = Readonly<Record<string, string | number>>;

interface SpanTree {
  readonly service: number;
  readonly kind: number;
  readonly name: string;
  readonly values: Values;
  readonly isError?: boolean;
  readonly events?: readonly (readonly [name: string, Values])[];
  readonly children?: readonly SpanTree[];
}

/** What the two spans of a call say. */
interface Call {
  readonly names: readonly [client: string, server: string];
  readonly client: Values;
  readonly server: Values;
}

const ROUTES = ['/api/products/{id}', '/api/orders/{id}', '/api/cart', '/search'];
const FLAGS = ['newCheckoutFlowEnabled', 'recommendationCacheSize', 'freeShippingBanner'];
/** Of requests. */
const ERROR_SHARE = 0.077;
const MAX_DEPTH = 4;
const KINDS = [SPAN_KIND.internal, SPAN_KIND.server, SPAN_KIND.client];

const attributes = (values: Values): Message[] =>
  Object.entries(values).map(([key, value]) =>
    typeof value === 'string' ? text(key, value) : whole(key, value),
  );

const grpcCall = (draw: Draw, service: number, isError: boolean): Call => {
  const [api, method] = [
    `shop.${SERVICES[service]}.v1.Service`,
    pick(draw, ['GetItem', 'ListItems']),
  ];
  const server = {
    'rpc.system': 'grpc',
    'rpc.service': api,
    'rpc.method': method,
    'rpc.grpc.status_code': isError ? 13 : 0,
  };
  const client = { ...server, 'server.address': SERVICES[service]!, 'server.port': 8_080 };
  return { names: [`${api}/${method}`, `${api}/${method}`], client, server };
};

const httpCall = (draw: Draw, service: number, isError: boolean, agent: string): Call => {
  const [route, host, status] = [pick(draw, ROUTES), SERVICES[service]!, isError ? 500 : 200];
  const method = route === '/api/cart' ? 'POST' : 'GET';
  const path = route.replace('{id}', String(below(draw, 5_000)));
  const search = route === '/search' ? query(draw) : '';
  const target = search === '' ? path : `${path}?${search}`;
  const [url, port] = [`http://${host}:8080${target}`, 32_768 + below(draw, 3_000)];
  const names = [method, `${method} ${route}`] as const;
  if (service % 2 === 1) {
    const client = { 'http.method': method, 'http.url': url, 'http.status_code': status };
    const server = {
      ...client,
      'http.scheme': 'http',
      'http.host': `${host}:8080`,
      'http.flavor': '1.1',
      'http.target': target,
      'http.route': route,
      'http.user_agent': agent,
      'net.host.port': 8_080,
      'net.peer.ip': `10.42.50.${below(draw, 10)}`,
      'net.peer.port': port,
    };
    return { names, client, server };
  }
  const both = {
    'http.request.method': method,
    'http.response.status_code': status,
    'server.address': host,
    'server.port': 8_080,
    'url.scheme': 'http',
    'url.path': path,
    'url.query': search,
    'user_agent.original': agent,
    'network.protocol.version': '1.1',
    'network.peer.port': port,
  };
  const [callee, caller] = [podAddress(service, 0), `10.42.50.${below(draw, 10)}`];
  return {
    names,
    client: { ...both, 'url.full': url, 'network.peer.address': callee },
    server: {
      ...both,
      'http.route': route,
      'client.address': caller,
      'network.peer.address': caller,
    },
  };
};

const databaseCall = (draw: Draw, service: number): SpanTree => {
  const isSql = draw.random() < 0.45;
  const statement = isSql ? sql(draw) : redisCommand(draw);
  const values: Values = isSql
    ? {
        'db.system.name': 'postgresql',
        'db.namespace': 'shop',
        'db.query.text': statement,
        'server.address': 'postgres',
        'server.port': 5_432,
      }
    : {
        'db.system': 'redis',
        'db.statement': statement,
        'db.redis.database_index': 0,
        'net.peer.name': 'redis',
        'net.peer.port': 6_379,
        'net.transport': 'ip_tcp',
      };
  return { service, kind: SPAN_KIND.client, name: statement.split(' ', 1)[0]!, values };
};

const flag = (draw: Draw): Values => ({
  'feature_flag.key': pick(draw, FLAGS),
  'feature_flag.provider.name': 'flagd',
  'feature_flag.result.variant': 'off',
});

const internal = (draw: Draw, service: number): SpanTree => {
  const [kind, lot] = [SPAN_KIND.internal, draw.random()];
  if (lot < 0.2) return { service, kind, name: 'resolveBoolean', values: flag(draw) };
  const name = `middleware - ${pick(draw, ['session', 'jsonParser', 'router'])}`;
  const values = {
    'http.route': pick(draw, ROUTES),
    'express.name': name,
    'express.type': 'middleware',
    'app.product.name': word(draw),
  };
  const events = lot < 0.33 ? [['feature_flag.evaluation', flag(draw)] as const] : [];
  return { service, kind, name, values, events };
};

/** A request to a service, with the span of its caller unless that is a browser. */
const request = (draw: Draw, service: number, callers: readonly number[]): SpanTree => {
  const [caller, isError] = [callers.at(-1), draw.random() < ERROR_SHARE];
  const isGrpc = caller !== undefined && service >= SERVICES.length / 2;
  const { names, client, server } = isGrpc
    ? grpcCall(draw, service, isError)
    : httpCall(draw, service, isError, (caller === undefined ? browserAgent : libraryAgent)(draw));
  const children = Array.from({ length: pick(draw, [0, 0, 1, 1, 2]) }, () =>
    internal(draw, service),
  );
  if (draw.random() < 0.43) children.push(databaseCall(draw, service));
  const callee = service + 1 + below(draw, 3);
  if (callee < SERVICES.length && callers.length < MAX_DEPTH && draw.random() < 0.63)
    children.push(request(draw, callee, [...callers, service]));
  const message = ['message', { 'message.type': 'SENT', 'message.id': 1 }] as const;
  const events = isGrpc ? [message] : [];
  const served = {
    service,
    kind: SPAN_KIND.server,
    name: names[1],
    values: server,
    isError,
    events,
    children,
  };
  if (caller === undefined) return served;
  return {
    service: caller,
    kind: SPAN_KIND.client,
    name: names[0],
    values: client,
    isError,
    children: [served],
  };
};

const nanos = (ms: number): string => String(BigInt(Math.round(ms * 1e3)) * 1_000n);

const outcome = (draw: Draw, { isError, events = [] }: SpanTree, endMs: number): Message => {
  const thrown = isError && draw.random() < 0.45 ? exception(draw) : null;
  const all = [...events];
  if (thrown !== null) {
    const { type, message, stack } = thrown;
    all.push([
      'exception',
      { 'exception.type': type, 'exception.message': message, 'exception.stacktrace': stack },
    ]);
  }
  return {
    events: all.map(([name, values]) => ({
      name,
      timeUnixNano: nanos(endMs),
      attributes: attributes(values),
    })),
    status: isError ? { code: SPAN_STATUS.error, message: thrown?.message } : {},
  };
};

const trace = (draw: Draw): Message[] => {
  const traceId = idOf(draw, 4);
  const flatten = (
    tree: SpanTree,
    startMs: number,
    ms: number,
    parentSpanId?: Buffer,
  ): Message[] => {
    const { service, kind, name, values, children = [] } = tree;
    const [spanId, shareMs] = [idOf(draw, 2), ms / children.length];
    const span = {
      service,
      traceId,
      spanId,
      parentSpanId,
      name,
      kind,
      flags: kind === SPAN_KIND.server && parentSpanId !== undefined ? 0x301 : 0x101,
      startTimeUnixNano: nanos(startMs),
      endTimeUnixNano: nanos(startMs + ms),
      attributes: attributes(values),
      ...outcome(draw, tree, startMs + ms),
    };
    const inner = children.flatMap((child, at) =>
      flatten(child, startMs + (at + 0.1) * shareMs, 0.8 * shareMs, spanId),
    );
    return [...inner, span];
  };
  const startMs = draw.nowMs - 500 - 5_000 * draw.random();
  return flatten(request(draw, below(draw, 2), []), startMs, 5 + 80 * draw.random());
};

const PROCESS = attributes({
  'process.command_line': `/usr/local/bin/server ${'--option=/etc/shop/settings.yaml '.repeat(4)}`,
  'process.runtime.version': '1.26.1',
});

/** Makes the bodies; the same for the same seed and time. Every trace is whole. */
export const mixBodies = ({ seed = 1, bodies = BODIES, nowMs = Date.now() } = {}): Buffer[] => {
  const draw: Draw = { random: seededRandom(seed), isUnique: false, nowMs };
  return Array.from({ length: bodies }, (_, index) => {
    const spans: Message[] = [];
    while (spans.length < SPANS_PER_BODY) {
      const more = trace(draw);
      if (spans.length + more.length <= SPANS_PER_BODY) spans.push(...more);
    }
    const resourceSpans = SERVICES.map((_name, service) => {
      const replica = below(draw, REPLICAS);
      return {
        resource: {
          attributes: [...resource(shopPod(service, replica), service, replica), ...PROCESS],
        },
        scopeSpans: KINDS.map((kind) => ({
          scope: { name: `opentelemetry.instrumentation.library${kind}`, version: '0.63.0' },
          spans: spans.filter((span) => span['service'] === service && span['kind'] === kind),
        })),
      };
    });
    const body = encode(REQUEST_TYPES.traces, { resourceSpans });
    return index % 2 === 0 ? body : inCollectorOrder(REQUEST_TYPES.traces, body);
  });
};
