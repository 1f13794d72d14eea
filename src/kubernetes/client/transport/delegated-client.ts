// SPDX-License-Identifier: Apache-2.0
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import { ApiError } from '../api-error.ts';
import { ConnectionSource, type Credentials, type Endpoint } from './credentials.ts';
import type { ExchangeRequest } from './http-exchange.ts';
import { collect } from './transport.ts';

/** A request that only reads, on behalf of a caller. */
export interface DelegatedRequest extends Pick<ExchangeRequest, 'method' | 'path' | 'signal'> {
  /** The caller's `authorization` and impersonation headers. */
  readonly headers: Credentials['headers'];
  readonly body?: unknown;
}

/** The signal of each request is its deadline; this only ends what nobody waits for. */
const SOCKET_TIMEOUT_MS = 30_000;

/**
 * Sends requests with the credentials of others, on connections of its own. It takes from the endpoint only whom to
 * trust: with a client certificate, the server would take every caller for this process.
 */
export class DelegatedClient {
  readonly #url: URL;
  readonly #connections: ConnectionSource;

  /** @throws Error unless the server uses TLS */
  constructor(endpoint: Omit<Endpoint, 'namespace'>, clock: Clock) {
    const { server, proxyUrl } = endpoint;
    this.#url = new URL(server);
    if (this.#url.protocol !== 'https:')
      throw new Error(`${this.#url.origin} must use https: it receives the tokens of users`);
    const loadCredentials = async (signal?: AbortSignal): Promise<Credentials> => {
      const { cert: _, key: __, ...tls } = (await endpoint.loadCredentials(signal)).tls;
      return { tls, headers: {} };
    };
    const anonymous = { server, proxyUrl, namespace: '', loadCredentials };
    this.#connections = new ConnectionSource(anonymous, clock);
  }

  /** Returns the response, whatever its status. A connection that broke is tried once more. @throws ApiError */
  async send(request: DelegatedRequest): Promise<{ status: number; text: string }> {
    const { method, path, headers, body, signal } = request;
    const { dispatcher } = await this.#connections.get(signal);
    const exchange = {
      origin: this.#url.origin,
      path: `${this.#url.pathname.replace(/\/+$/, '')}${path}`,
      method,
      headers: { ...headers, ...(body !== undefined && { 'content-type': 'application/json' }) },
      body: body === undefined ? null : JSON.stringify(body),
      headersTimeoutMs: SOCKET_TIMEOUT_MS,
      bodyTimeoutMs: SOCKET_TIMEOUT_MS,
      signal,
    };
    const { status, bytes } = await collect(exchange, dispatcher).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.reason !== 'ConnectionLost') throw error;
      return collect(exchange, dispatcher);
    });
    return { status, text: bytes.toString() };
  }

  close(): Promise<void> {
    return this.#connections.close();
  }
}
