// SPDX-License-Identifier: Apache-2.0
/** The traces of the demo, as an OpenTelemetry SDK would export them. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Random } from '../../theory/series/random.ts';
import type { ModelObject } from '../simulate/api-server.ts';
import { hasBug, SHOP } from './shop.ts';

const REQUESTS_PER_SECOND = 6;
const FAILING_SHARE = 0.6;
const KIND = { server: 2, client: 3 } as const;

/** The spans of one request, each the parent of the next. The bug fails those that are marked. */
const PATH = [
  { service: 'gateway', kind: KIND.server, route: '/shop', canFail: true },
  { service: 'gateway', kind: KIND.client, route: '/items', canFail: true },
  { service: 'web', kind: KIND.server, route: '/items', canFail: true, error: 'TypeError' },
  { service: 'web', kind: KIND.client, route: '/prices', canFail: false },
  { service: 'catalog', kind: KIND.server, route: '/prices', canFail: false },
];

const attributesOf = (all: Readonly<Record<string, string | number | undefined>>) =>
  Object.entries(all).map(([key, value]) => ({
    key,
    value: typeof value === 'number' ? { intValue: value } : { stringValue: value },
  }));

const nanos = (ms: number): string => `${Math.round(ms * 1_000)}000`;

const serviceOf = ({ metadata }: ModelObject) => metadata.labels?.['app'];

const traceOf = (pods: readonly ModelObject[], startMs: UnixMs, random: Random) => {
  const id = () =>
    Math.floor(random.between(1, 2 ** 52))
      .toString(16)
      .padStart(16, '0');
  const serving = [...Map.groupBy(pods, serviceOf).values()].flatMap(
    (own) => own[Math.floor(random.between(0, own.length))] ?? [],
  );
  const fails = serving.some(hasBug) && random.uniform() < FAILING_SHARE;
  const [traceId, ids, endMs] = [id() + id(), PATH.map(id), startMs + random.between(25, 45)];
  return PATH.map(({ service, kind, route, canFail, error }, depth) => {
    const isFailed = fails && canFail;
    const span = {
      traceId,
      spanId: ids[depth],
      parentSpanId: ids[depth - 1],
      name: `GET ${route}`,
      kind,
      startTimeUnixNano: nanos(startMs + 2 * depth),
      endTimeUnixNano: nanos(endMs - 2 * depth),
      attributes: attributesOf({
        'http.request.method': 'GET',
        'http.route': route,
        'http.response.status_code': isFailed ? 500 : 200,
        ...(isFailed && error && { 'error.type': error }),
      }),
      status: isFailed ? { code: 2, message: error && `${error}: price is undefined` } : {},
    };
    return { pod: serving.find((each) => serviceOf(each) === service), span };
  });
};

/** Returns the requests of a period as the body of an OTLP/JSON export. */
export const tracesOf = (
  pods: readonly ModelObject[],
  fromMs: UnixMs,
  toMs: UnixMs,
  random: Random,
): ArrayBuffer => {
  const length = (REQUESTS_PER_SECOND * (toMs - fromMs)) / 1_000;
  const spans = Array.from({ length }, (_, index) =>
    traceOf(pods, fromMs + (1_000 * index) / REQUESTS_PER_SECOND, random),
  ).flat();
  const resourceSpans = pods.map((pod) => ({
    resource: {
      attributes: attributesOf({
        'service.name': serviceOf(pod),
        'k8s.namespace.name': SHOP,
        'k8s.pod.name': pod.metadata.name,
        'k8s.pod.uid': pod.metadata.uid,
        'k8s.container.name': 'app',
      }),
    },
    scopeSpans: [{ spans: spans.filter((each) => each.pod === pod).map(({ span }) => span) }],
  }));
  return new TextEncoder().encode(JSON.stringify({ resourceSpans })).buffer;
};

/** Returns a pod's log, with the node's timestamps. The shop logs only its start and its errors. */
export const logOf = (pod: ModelObject, nowMs: UnixMs): string => {
  const startMs = Date.parse(pod.metadata.creationTimestamp);
  const length = hasBug(pod) ? (nowMs - startMs) / 1_000 : 0;
  const errors = Array.from({ length }, () => 'ERROR GET /items TypeError: price is undefined');
  return ['INFO listening on port 8080', ...errors]
    .map((text, second) => `${new Date(startMs + 1_000 * second).toISOString()} ${text}\n`)
    .join('');
};
