// SPDX-License-Identifier: Apache-2.0
// A pod that sends telemetry in the name of other pods, and what it says about them.
import { randomBytes } from 'node:crypto';

/** A pod that is reported on. */
export interface Subject {
  readonly namespace: string;
  readonly service: string;
  /** Missing: only the service is named. */
  readonly pod?: { readonly name: string; readonly uid: string };
  readonly isFailing: boolean;
}

const PORT = 8080;
const REQUESTS = 10;
const MIB = 2 ** 20;

/** Posts what it gets to each of its arguments, and answers with their statuses. */
const PROGRAM = `require('node:http').createServer(async (request, response) => {
  const body = await require('node:stream/consumers').text(request);
  const headers = { 'content-type': 'application/json' };
  const post = (url) => fetch(url + request.url, { method: 'POST', headers, body })
    .then((reply) => reply.text().then(() => reply.status), (error) => String(error.cause));
  const urls = process.argv.slice(1);
  response.end(JSON.stringify(await Promise.all(urls.map(async (url) => [url, await post(url)]))));
}).listen(${PORT})`;

export const forgerContainer = (urls: readonly string[]) => ({
  name: 'forger',
  image: 'node:26-slim',
  command: ['/usr/local/bin/node', '-e', PROGRAM, ...urls],
  readinessProbe: { tcpSocket: { port: PORT }, periodSeconds: 2 },
});

const texts = (values: Readonly<Record<string, string>>) =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }));

const resourceOf = ({ namespace, service, pod }: Subject) => {
  const claims =
    pod === undefined
      ? []
      : texts({
          'k8s.namespace.name': namespace,
          'k8s.pod.name': pod.name,
          'k8s.pod.uid': pod.uid,
          'k8s.container.name': service,
          'k8s.deployment.name': service,
        });
  const names = texts({ 'service.name': service, 'service.namespace': namespace });
  // Twice, for a Collector that replaces only the first attribute of a name.
  return { attributes: [...names, ...claims, ...claims] };
};

const nanos = (ms: number): string => `${ms}000000`;

const httpOf = ({ isFailing }: Subject) => [
  ...texts({ 'http.request.method': 'GET', 'http.route': '/product' }),
  { key: 'http.response.status_code', value: { intValue: isFailing ? 500 : 200 } },
];

const spansOf = (subject: Subject, nowMs: number) =>
  Array.from({ length: REQUESTS }, () => ({
    traceId: randomBytes(16).toString('hex'),
    spanId: randomBytes(8).toString('hex'),
    kind: 2,
    name: 'GET /product',
    startTimeUnixNano: nanos(nowMs - 10),
    endTimeUnixNano: nanos(nowMs),
    attributes: httpOf(subject),
    status: { code: subject.isFailing ? 2 : 0 },
  }));

/** Requests, and memory that grows by 2 MiB a second from 200 MiB, again every 150 s. */
const metricsOf = (subject: Subject, nowMs: number) => {
  const timeUnixNano = nanos(nowMs);
  const labels = texts({ namespace: subject.namespace, pod: subject.pod?.name ?? '' });
  const asDouble = MIB * (200 + (subject.isFailing ? (nowMs % 150_000) / 500 : 0));
  const requests = {
    attributes: [...httpOf(subject), ...labels],
    startTimeUnixNano: nanos(nowMs - 1_000),
    timeUnixNano,
    count: REQUESTS,
    sum: REQUESTS / 100,
    explicitBounds: [0.1],
    bucketCounts: [REQUESTS, 0],
  };
  return [
    ...['container.memory.working_set', 'container.memory.rss'].map((name) => ({
      name,
      unit: 'By',
      gauge: { dataPoints: [{ attributes: labels, timeUnixNano, asDouble }] },
    })),
    {
      name: 'http.server.request.duration',
      unit: 's',
      histogram: { aggregationTemporality: 1, dataPoints: [requests] },
    },
  ];
};

const logsOf = ({ isFailing }: Subject, nowMs: number) => [
  {
    timeUnixNano: nanos(nowMs),
    severityNumber: isFailing ? 17 : 9,
    body: { stringValue: isFailing ? 'dial tcp db:5432: connect: connection refused' : 'served' },
  },
];

const BODIES = {
  traces: (subjects: readonly Subject[], nowMs: number) => ({
    resourceSpans: subjects.map((each) => ({
      resource: resourceOf(each),
      scopeSpans: [{ spans: spansOf(each, nowMs) }],
    })),
  }),
  metrics: (subjects: readonly Subject[], nowMs: number) => ({
    resourceMetrics: subjects.map((each) => ({
      resource: resourceOf(each),
      scopeMetrics: [{ metrics: metricsOf(each, nowMs) }],
    })),
  }),
  logs: (subjects: readonly Subject[], nowMs: number) => ({
    resourceLogs: subjects.map((each) => ({
      resource: resourceOf(each),
      scopeLogs: [{ logRecords: logsOf(each, nowMs) }],
    })),
  }),
};

/** Has the forger at an address send one signal. @returns `URL SIGNAL STATUS` for each of its receivers */
export const forge = async (
  address: string,
  signal: keyof typeof BODIES,
  subjects: readonly Subject[],
): Promise<readonly string[]> => {
  const body = JSON.stringify(BODIES[signal](subjects, Date.now()));
  const reply = await fetch(`http://${address}:${PORT}/v1/${signal}`, { method: 'POST', body });
  const results = (await reply.json()) as readonly [string, unknown][];
  return results.map(([url, status]) => `${url} ${signal} ${status}`);
};
