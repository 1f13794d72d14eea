// SPDX-License-Identifier: Apache-2.0
/**
 * The query routes describe all namespaces and have no authentication of their own, so they answer only on loopback.
 * Only a port-forward reaches that: the API server authenticates and authorizes each caller, whatever kind of
 * credentials they have.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { listenHost } from '../../base/domain/runtime/listen-host.ts';
import { type Page, text } from './page.ts';

/** What the operator says about itself; each answer is computed at the time of the request. */
export interface Probes {
  /** False: the process should be restarted. The text says why. */
  healthy(): { readonly ok: boolean; readonly message: string };
  /** False: telemetry should not be sent here now. */
  ready(): { readonly ok: boolean; readonly message: string };
  /** Metrics in Prometheus text format. */
  metrics(): Promise<{ readonly contentType: string; readonly body: string }>;
  /** Answers a path below `/telemetry/`; `null`: there is no such page. */
  telemetry?(url: URL): Promise<Page | null>;
  /** Answers `/decisions`. */
  decisions?(url: URL): Page;
  /** Answers `/history`. */
  history?(url: URL): Page;
  /** Answers `/series`. */
  series?(url: URL): Promise<Page>;
  /** Answers `/requests`. */
  requests?(url: URL): Promise<Page>;
  /** Answers a POST to `/notifications/test`. */
  testNotifications?(url: URL): Promise<Page>;
}

/** The addresses that a port-forward connects to. */
const LOOPBACK: ReadonlySet<string | undefined> = new Set(['127.0.0.1', '::1', '::ffff:127.0.0.1']);

const answer = (response: ServerResponse, { status, body, contentType }: Page): void => {
  response.writeHead(status, {
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
};

const pageOf = (probes: Probes, url: URL): Page | undefined | Promise<Page | null> => {
  if (url.pathname === '/series') return probes.series?.(url);
  if (url.pathname === '/requests') return probes.requests?.(url);
  if (url.pathname === '/decisions') return probes.decisions?.(url);
  if (url.pathname === '/history') return probes.history?.(url);
  return probes.telemetry?.(url);
};

/** The only route with an effect. A web page could reach an open port-forward, but a browser always sends `Origin` with a POST. */
const testNotifications = (
  probes: Probes,
  url: URL,
  { method, headers }: IncomingMessage,
): Page | Promise<Page> => {
  if (probes.testNotifications === undefined) return text(404, 'not served here\n');
  if (method !== 'POST') return text(405, 'only POST is served here\n');
  return headers.origin === undefined
    ? probes.testNotifications(url)
    : text(403, 'a request from a web page is refused\n');
};

/** @param elsewhere where the queries are served, if this connection may not read them */
const openPageOf = async (probes: Probes, path: string, elsewhere: string | null) => {
  if (path === '/metrics') return { status: 200, ...(await probes.metrics()) };
  if (path !== '/healthz' && path !== '/readyz') return null;
  const { ok, message } = path === '/healthz' ? probes.healthy() : probes.ready();
  if (path === '/healthz' || elsewhere === null) return text(ok ? 200 : 503, `${message}\n`);
  // The full message names the namespaces in which a permission is missing.
  return ok
    ? text(200, 'ok\n')
    : text(503, `not ready: the reason is at /readyz on ${elsewhere}\n`);
};

const replyTo = async (
  probes: Probes,
  queryPort: number | undefined,
  request: IncomingMessage,
): Promise<Page> => {
  const { localAddress, localPort } = request.socket;
  const elsewhere =
    queryPort === undefined && LOOPBACK.has(localAddress)
      ? null
      : `port ${queryPort ?? localPort} of this pod, through \`kubectl port-forward\``;
  const url = URL.parse(request.url ?? '/', 'http://localhost');
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  const open = isRead && (await openPageOf(probes, url?.pathname ?? '', elsewhere));
  if (open) return open;
  if (elsewhere !== null)
    return text(403, `queries are restricted: they are served on ${elsewhere}\n`);
  if (url?.pathname === '/notifications/test') return testNotifications(probes, url, request);
  if (!isRead) return text(405, 'only GET is served here\n');
  return (
    (url && (await pageOf(probes, url))) ??
    text(
      404,
      'served here: /healthz /readyz /metrics /decisions /history /series /requests /telemetry/services /telemetry/graph /telemetry/coverage /telemetry/concurrency /telemetry/proxies /telemetry/metrics /telemetry/sources\n',
    )
  );
};

/**
 * Serves /healthz, /readyz, /metrics, /decisions, /history, /series, /requests, /telemetry/ and /notifications/test.
 * @param queryPort where the query routes are served instead; this server then refuses them on loopback too
 * @returns the listening server and its port, which differs from the asked one when that was 0
 * @throws the listen error, for example EADDRINUSE
 */
export const startHttp = async (
  address: { readonly host: string; readonly port: number },
  probes: Probes,
  queryPort?: number,
): Promise<{ readonly server: Server; readonly port: number; close(): Promise<void> }> => {
  const server = createServer(
    { requestTimeout: 10_000, headersTimeout: 5_000 },
    (request, response) => {
      void replyTo(probes, queryPort, request)
        .catch(() => text(500, 'internal error, see the log\n'))
        .then((page) => answer(response, page));
    },
  );
  server.maxConnections = 128;
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(address.port, listenHost(address.host), resolve);
  });
  const bound = server.address();
  return {
    server,
    port: typeof bound === 'object' && bound !== null ? bound.port : address.port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
};
