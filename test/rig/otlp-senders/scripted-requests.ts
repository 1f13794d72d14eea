// SPDX-License-Identifier: Apache-2.0
import { randomBytes } from 'node:crypto';

/** A transaction that takes a second connection, as the instrumentation of node-postgres shows it. */
export const NESTED_ACQUISITION = [
  'connect',
  'BEGIN',
  'connect',
  "SELECT n FROM stock WHERE id = 'secret'",
  'COMMIT',
];

const attributesOf = (values: Readonly<Record<string, string>>) =>
  Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }));

interface Sender {
  readonly uid: string;
  readonly language?: string;
}

/** The OTLP/JSON resource of a pod. */
export const resourceOf = ({ uid, language = 'nodejs' }: Sender) => ({
  attributes: attributesOf({
    'k8s.pod.uid': uid,
    'service.name': 'web',
    'telemetry.sdk.language': language,
  }),
});

/** An OTLP/JSON export with one request for each list of statements, which begin at a time and are 5 ms apart. */
export const scriptedRequests = (
  pod: Sender,
  atMs: number,
  requests: readonly (readonly [route: string, statements: readonly string[]])[],
): string => {
  const spans = requests.flatMap(([route, statements]) => {
    const [traceId, root] = [16, 8].map((bytes) => randomBytes(bytes).toString('hex'));
    const timed = (fromMs: number, toMs: number) => ({
      traceId,
      startTimeUnixNano: `${atMs + fromMs}000000`,
      endTimeUnixNano: `${atMs + toMs}000000`,
    });
    const steps = statements.map((text, at) => ({
      ...timed(5 * at, 5 * at + 2),
      spanId: randomBytes(8).toString('hex'),
      parentSpanId: root,
      kind: 3,
      name: text === 'connect' ? 'pg-pool.connect' : text === '' ? 'shop' : 'pg.query',
      attributes: attributesOf({
        'db.system': 'postgresql',
        'db.name': 'shop',
        'server.address': 'db',
        ...(text !== 'connect' && { 'db.statement': text }),
      }),
    }));
    const attributes = attributesOf({ 'http.request.method': 'GET', 'http.route': route });
    return [
      ...steps,
      { ...timed(0, 5 * steps.length), spanId: root, kind: 2, name: `GET ${route}`, attributes },
    ];
  });
  return JSON.stringify({
    resourceSpans: [{ resource: resourceOf(pod), scopeSpans: [{ spans }] }],
  });
};
