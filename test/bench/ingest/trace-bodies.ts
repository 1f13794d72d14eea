// SPDX-License-Identifier: Apache-2.0
/**
 * The requests of the bench: what a Collector's batch of a small shop looks like. 512 spans with 15
 * attributes from 8 processes with 16 resource attributes, about 360 kB; each trace is complete, with
 * both spans of every call, so that a service graph has all its work to do.
 */
import { encode, type Message, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { seededRandom } from '../../rig/seeded-random.ts';
import { DIGITS } from './renewal.ts';
import { NAMESPACE, NODES, podAddress, REPLICAS, SERVICES, type ShopPod, shopPod } from './shop.ts';

/** Spans of one body. */
export const SPANS_PER_BODY = 512;
/** Bodies in rotation. */
export const BODIES = 24;

/** Services that a trace passes: a server, an internal and a client span in each. */
const CALLS = 5;
const ROUTES = ['/', '/cart/{id}', '/checkout', '/product/{id}', '/ship/quote', '/pay'];
const METHODS = ['GET', 'GET', 'GET', 'POST'];
const QUERIES = ['SELECT orders', 'SELECT items', 'UPDATE stock', 'INSERT payments'];
const SPANS_PER_TRACE = 16;
const USER_AGENT =
  'Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Safari/537.36';

export const text = (key: string, stringValue: string): Message => ({
  key,
  value: { stringValue },
});
export const whole = (key: string, intValue: number): Message => ({
  key,
  value: { intValue: String(intValue) },
});

export const resource = (pod: ShopPod, service: number, replica: number): Message[] => [
  text('service.name', SERVICES[service] as string),
  text('service.namespace', NAMESPACE),
  text('service.version', '1.14.2'),
  text('service.instance.id', pod.uid),
  text('k8s.pod.uid', pod.uid),
  text('k8s.pod.name', pod.name),
  text('k8s.namespace.name', NAMESPACE),
  text('k8s.container.name', pod.container),
  text('k8s.deployment.name', SERVICES[service] as string),
  text('k8s.node.name', NODES[replica] as string),
  text('host.name', pod.name),
  text('os.type', 'linux'),
  whole('process.pid', 1),
  text('telemetry.sdk.name', 'opentelemetry'),
  text('telemetry.sdk.language', 'go'),
  text('telemetry.sdk.version', '1.38.0'),
];

/** How the bodies differ from the usual ones. */
export interface BodyOptions {
  readonly bodies?: number;
  readonly spans?: number;
  readonly seed?: number;
  /**
   * True: each span's name, route, called address and one more attribute are texts of their own, other
   * ones in each copy: see {@link DIGITS}.
   */
  readonly isUnique?: boolean;
  /** The pods that they come from; {@link shopPod} when missing. */
  readonly pods?: (service: number, replica: number) => ShopPod;
}

export interface Draw {
  readonly random: () => number;
  readonly isUnique: boolean;
  readonly nowMs: number;
}

export const pick = <T>({ random }: Draw, from: readonly T[]): T =>
  from[Math.floor(random() * from.length)] as T;

export const idOf = ({ random }: Draw, words: number): Buffer => {
  const id = Buffer.alloc(4 * words);
  for (let word = 0; word < words; word += 1) {
    id.writeUInt32BE(Math.floor(random() * 4_294_967_295) + 1, 4 * word);
  }
  return id;
};

const common = (draw: Draw): Message[] => [
  whole('thread.id', 1 + Math.floor(draw.random() * 64)),
  text('thread.name', `worker-${Math.floor(draw.random() * 64)}`),
  text('app.tenant', `tenant-${Math.floor(draw.random() * 200)}`),
  text('app.request.id', draw.isUnique ? DIGITS : idOf(draw, 4).toString('hex')),
];

const http = (draw: Draw, route: string, status: number): Message[] => [
  text('http.request.method', pick(draw, METHODS)),
  text('http.route', draw.isUnique ? `/r/${DIGITS}` : route),
  whole('http.response.status_code', status),
  text('url.scheme', 'http'),
  text('network.protocol.version', '1.1'),
  text('user_agent.original', USER_AGENT),
];

const serverAttributes = (
  draw: Draw,
  service: number,
  status: number,
  route: string,
): Message[] => [
  ...http(draw, route, status),
  text('url.path', route.replace('{id}', String(Math.floor(draw.random() * 1e6)))),
  text('server.address', `${SERVICES[service]}.${NAMESPACE}.svc.cluster.local`),
  whole('server.port', 8_080),
  text('client.address', `10.42.0.${Math.floor(draw.random() * 200)}`),
  whole('http.response.body.size', Math.floor(draw.random() * 20_000)),
  ...common(draw),
];

const clientAttributes = (draw: Draw, callee: number, status: number, route: string): Message[] => [
  ...http(draw, route, status),
  text(
    'url.full',
    `http://${SERVICES[callee]}.${NAMESPACE}:8080${route.replace('{id}', String(Math.floor(draw.random() * 1e6)))}`,
  ),
  text(
    'server.address',
    draw.isUnique ? `host-${DIGITS}` : `${SERVICES[callee]}.${NAMESPACE}.svc.cluster.local`,
  ),
  whole('server.port', 8_080),
  text('network.peer.address', podAddress(callee, Math.floor(draw.random() * REPLICAS))),
  whole('network.peer.port', 8_080),
  ...common(draw),
];

const databaseAttributes = (draw: Draw): Message[] => {
  const summary = pick(draw, QUERIES);
  const [verb, table = ''] = summary.split(' ');
  return [
    text('db.system.name', 'postgresql'),
    text('db.namespace', 'shop'),
    text('db.operation.name', verb as string),
    text('db.collection.name', table),
    text('db.query.summary', draw.isUnique ? `${summary} ${DIGITS}` : summary),
    text(
      'db.query.text',
      `${verb} id, name, price, amount FROM ${table} WHERE id = $1 AND tenant = $2`,
    ),
    whole('db.response.returned_rows', Math.floor(draw.random() * 50)),
    text('server.address', 'postgres.shop.svc.cluster.local'),
    whole('server.port', 5_432),
    text('network.peer.address', '10.42.99.1'),
    whole('network.peer.port', 5_432),
    ...common(draw),
  ];
};

const KIND = { internal: 1, server: 2, client: 3 } as const;

const SCOPE = { name: 'go.opentelemetry.io/contrib/net/http/otelhttp', version: '0.63.0' };

/** One trace: calls from service to service, with a span inside of each and a query at the end. */
const trace = (draw: Draw, byService: Message[][]): void => {
  const traceId = idOf(draw, 4);
  const first = Math.floor(draw.random() * SERVICES.length);
  const stride = pick(draw, [1, 3, 5, 7]);
  const hops = Array.from({ length: CALLS }, (_, hop) => (first + hop * stride) % SERVICES.length);
  let parent: Buffer | undefined;
  let startMs = draw.nowMs - 2_000 - draw.random() * 20_000;
  let lengthMs = 50 + draw.random() * 200;
  const add = (service: number, kind: number, name: string, attributes: Message[]): void => {
    const spanId = idOf(draw, 2);
    const isError = draw.random() < 0.02;
    byService[service]?.push({
      traceId,
      spanId,
      ...(parent !== undefined && { parentSpanId: parent }),
      name: draw.isUnique ? `${name} ${DIGITS}` : name,
      kind,
      flags: kind === KIND.server ? 0x301 : 0x101,
      startTimeUnixNano: String(BigInt(Math.round(startMs * 1e3)) * 1_000n),
      endTimeUnixNano: String(BigInt(Math.round((startMs + lengthMs) * 1e3)) * 1_000n),
      attributes,
      ...(isError && { status: { code: 2, message: 'upstream connect error' } }),
    });
    parent = spanId;
    startMs += 0.2 + draw.random();
    lengthMs *= 0.95;
  };
  for (const [hop, service] of hops.entries()) {
    const route = pick(draw, ROUTES);
    const status = draw.random() < 0.02 ? 500 : 200;
    const method = pick(draw, METHODS);
    add(service, KIND.server, `${method} ${route}`, serverAttributes(draw, service, status, route));
    add(service, KIND.internal, 'handle', serverAttributes(draw, service, status, route));
    const next = hops[hop + 1];
    if (next === undefined) {
      add(service, KIND.client, pick(draw, QUERIES), databaseAttributes(draw));
      add(service, KIND.client, pick(draw, QUERIES), databaseAttributes(draw));
    } else add(service, KIND.client, method, clientAttributes(draw, next, status, route));
  }
};

/** Makes the bodies; the same for the same seed but for their times, which end now. */
export const traceBodies = (options: BodyOptions = {}): Buffer[] => {
  const {
    bodies = BODIES,
    spans = SPANS_PER_BODY,
    seed = 1,
    isUnique = false,
    pods = shopPod,
  } = options;
  const draw: Draw = { random: seededRandom(seed), isUnique, nowMs: Date.now() };
  return Array.from({ length: bodies }, () => {
    const byService = SERVICES.map((): Message[] => []);
    for (let count = 0; count < spans; count += SPANS_PER_TRACE) trace(draw, byService);
    const resourceSpans = byService.map((each, service) => {
      const replica = Math.floor(draw.random() * REPLICAS);
      return {
        resource: { attributes: resource(pods(service, replica), service, replica) },
        scopeSpans: [{ scope: SCOPE, spans: each }],
      };
    });
    return encode(REQUEST_TYPES.traces, { resourceSpans });
  });
};
