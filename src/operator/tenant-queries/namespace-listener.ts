// SPDX-License-Identifier: Apache-2.0
/** Serves the routes of the shared console over TLS, on a port of their own, to callers whom the API server knows. */

import { once, setMaxListeners } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { listenHost } from '../../base/domain/runtime/listen-host.ts';
import { HomeostatError } from '../../base/errors.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { TlsCredentials } from '../../ingestion/otlp/trust/tls-credentials.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import { startDeadline } from '../../kubernetes/client/transport/deadline.ts';
import { DelegatedClient } from '../../kubernetes/client/transport/delegated-client.ts';
import { RateLimiter } from '../../kubernetes/client/transport/rate-limit.ts';
import { RequestSlots } from '../../kubernetes/client/transport/request-slots.ts';
import type { Config } from '../config.ts';
import { type Page, text } from '../serve/page.ts';
import { AccessReviews, Refusal } from './access-reviews.ts';
import { NamespacePages, type RouteSources } from './namespace-pages.ts';

/** For all reviews of one request. Those that were done are kept, so the next request gets further. */
const REVIEWS_DEADLINE_MS = 10_000;
/** Queries run on the thread that analyzes the telemetry of all namespaces. */
const QUERY_RATE = { qps: 101, burst: 200, reservedQps: 1 } as const;
const MAX_CONNECTIONS = 512;
/** The token of a user with hundreds of groups. */
const MAX_HEADER_BYTES = 65_536;

type Settings = Pick<
  Config,
  'namespaceQueryAddress' | 'namespaceQueryTlsCert' | 'namespaceQueryTlsKey'
>;

type Address = NonNullable<Settings['namespaceQueryAddress']>;

interface Parts extends RouteSources {
  readonly endpoint: Endpoint;
  readonly log: Log;
  /** Between two looks at the certificate; 5 s by default. */
  readonly reloadIntervalMs?: number;
}

const handlerOf = (parts: Parts, client: DelegatedClient) => {
  const [reviews, routes] = [new AccessReviews(client, parts.clock), new NamespacePages(parts)];
  const [slots, limiter] = [new RequestSlots(), new RateLimiter(parts.clock, QUERY_RATE)];
  return async (request: IncomingMessage): Promise<Page> => {
    if (request.method !== 'GET') return text(405, 'only GET is served here\n');
    const url = URL.parse(request.url ?? '/', 'https://localhost');
    if (url === null) return text(400, 'the path is not valid\n');
    const { signal, end } = startDeadline(parts.clock, REVIEWS_DEADLINE_MS, undefined);
    // One for each namespace whose review waits.
    setMaxListeners(0, signal);
    try {
      const caller = await reviews.authenticate(request, signal);
      // Each caller queues by itself first, so callers take turns.
      await slots.run(caller.id, signal, () => limiter.take('normal', signal));
      if (signal.aborted) return text(429, 'too many queries; try again in a moment\n');
      return await routes.serve(url, caller);
    } catch (error) {
      if (error instanceof Refusal) return text(error.status, `${error.message}\n`);
      parts.log.error('a query of the shared console failed', { error: String(error) });
      return text(500, 'internal error, see the log of the operator\n');
    } finally {
      end();
    }
  };
};

const listen = async (config: Settings, { host, port }: Address, parts: Parts) => {
  const client = new DelegatedClient(parts.endpoint, parts.clock);
  const tls = await TlsCredentials.load(
    { certFile: config.namespaceQueryTlsCert, keyFile: config.namespaceQueryTlsKey },
    {
      what: 'the certificate of the namespace queries',
      counters: { tls: { notAfterSeconds: 0, files: { loads: 0, failures: 0, isFailing: 0 } } },
      onNotice: ({ level, message }) =>
        parts.log[level]('the certificate of the namespace queries has changed', {
          detail: message,
        }),
      reloadIntervalMs: parts.reloadIntervalMs,
    },
  );
  const handle = handlerOf(parts, client);
  const limits = { requestTimeout: 10_000, headersTimeout: 5_000, maxHeaderSize: MAX_HEADER_BYTES };
  const server = createServer({ ...tls.options(['http/1.1']), ...limits }, (request, response) => {
    void handle(request).then(({ status, contentType, body }) => {
      response.writeHead(status, { 'content-type': contentType, 'cache-control': 'no-store' });
      response.end(body);
    });
  });
  server.maxConnections = MAX_CONNECTIONS;
  // Longer than the pause between two refreshes of a screen.
  server.keepAliveTimeout = 30_000;
  tls.keep(server);
  const close = async (): Promise<void> => {
    tls.stop();
    server.close();
    server.closeAllConnections();
    await client.close();
  };
  await once(server.listen(port, listenHost(host)), 'listening').catch(async (error: unknown) => {
    await close();
    throw error;
  });
  return { port: (server.address() as AddressInfo).port, close };
};

/**
 * @returns the bound port; 0: the routes are off
 * @throws HomeostatError `HOMEO_CONFIG_INVALID` for a port in use, an unusable certificate or an API server without TLS
 */
export const startNamespaceListener = async (
  config: Settings,
  parts: Parts,
): Promise<{ readonly port: number; close(): Promise<void> }> => {
  if (config.namespaceQueryAddress === null) return { port: 0, close: async () => undefined };
  return listen(config, config.namespaceQueryAddress, parts).catch((error: unknown) => {
    const detail = `cannot serve --namespace-query-address: ${(error as Error).message}`;
    throw new HomeostatError('HOMEO_CONFIG_INVALID', { details: { detail } });
  });
};
