// SPDX-License-Identifier: Apache-2.0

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
  /** Answers `/series`, for loopback connections only. */
  series?(url: URL): Promise<Page>;
  /** Answers `/requests`, for loopback connections only. */
  requests?(url: URL): Promise<Page>;
  /** Answers a POST to `/notifications/test`, for loopback connections only. */
  testNotifications?(url: URL): Promise<Page>;
}

/** The addresses that a port-forward connects to. No other pod can reach them, so the API server has authorized the caller. */
const LOOPBACK: ReadonlySet<string | undefined> = new Set(['127.0.0.1', '::1', '::ffff:127.0.0.1']);

const notForwarded = ({ pathname }: URL): Page =>
  text(
    403,
    `${pathname} requires permission: it is served only through \`kubectl port-forward\`\n`,
  );

const answer = (
  response: ServerResponse,
  status: number,
  body: string,
  contentType = 'text/plain; charset=utf-8',
): void => {
  response.writeHead(status, {
    'content-type': contentType,
    'content-length': Buffer.byteLength(body),
  });
  response.end(body);
};

const pageOf = (
  probes: Probes,
  url: URL,
  { socket }: IncomingMessage,
): Page | null | undefined | Promise<Page | null> => {
  const isForwarded = LOOPBACK.has(socket.localAddress);
  if (url.pathname === '/series') return isForwarded ? probes.series?.(url) : notForwarded(url);
  if (url.pathname === '/requests') return isForwarded ? probes.requests?.(url) : notForwarded(url);
  if (url.pathname === '/decisions') return probes.decisions?.(url);
  if (url.pathname === '/history') return probes.history?.(url);
  return probes.telemetry?.(url);
};

/** The only route with an effect. A web page could reach an open port-forward, but a browser always sends `Origin` with a POST. */
const testNotifications = (
  probes: Probes,
  url: URL,
  { method, headers, socket }: IncomingMessage,
): Page | Promise<Page> => {
  if (!LOOPBACK.has(socket.localAddress) || probes.testNotifications === undefined)
    return notForwarded(url);
  if (method !== 'POST') return text(405, 'only POST is served here\n');
  return headers.origin === undefined
    ? probes.testNotifications(url)
    : text(403, 'a request from a web page is refused\n');
};

const handle = async (probes: Probes, request: IncomingMessage, response: ServerResponse) => {
  const url = URL.parse(request.url ?? '/', 'http://localhost');
  if (url?.pathname === '/notifications/test') {
    const { status, body, contentType } = await testNotifications(probes, url, request);
    answer(response, status, body, contentType);
    return;
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    answer(response, 405, 'only GET is served here\n');
    return;
  }
  const path = (request.url ?? '/').split('?', 1)[0];
  if (path === '/metrics') {
    const { contentType, body } = await probes.metrics();
    answer(response, 200, body, contentType);
    return;
  }
  if (path === '/healthz' || path === '/readyz') {
    const { ok, message } = path === '/healthz' ? probes.healthy() : probes.ready();
    answer(response, ok ? 200 : 503, `${message}\n`);
    return;
  }
  const reply = url && (await pageOf(probes, url, request));
  if (reply) {
    answer(response, reply.status, reply.body, reply.contentType);
    return;
  }
  answer(
    response,
    404,
    'served here: /healthz /readyz /metrics /decisions /history /series /requests /telemetry/services /telemetry/graph /telemetry/coverage /telemetry/concurrency /telemetry/proxies /telemetry/metrics /telemetry/sources\n',
  );
};

/**
 * Serves /healthz, /readyz, /metrics, /decisions, /history, /series, /requests, /telemetry/ and /notifications/test.
 * @returns the listening server and its port, which differs from the asked one when that was 0
 * @throws the listen error, for example EADDRINUSE
 */
export const startHttp = async (
  address: { readonly host: string; readonly port: number },
  probes: Probes,
): Promise<{ readonly server: Server; readonly port: number; close(): Promise<void> }> => {
  const server = createServer(
    { requestTimeout: 10_000, headersTimeout: 5_000 },
    (request, response) => {
      handle(probes, request, response).catch(() => {
        if (!response.headersSent) answer(response, 500, 'internal error, see the log\n');
      });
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
