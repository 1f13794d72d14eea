// SPDX-License-Identifier: Apache-2.0
import { createHash } from 'node:crypto';
import type { Dispatcher } from 'undici';
import type { Clock, MonoMs, UnixMs } from '../../../base/domain/runtime/clock.ts';
import { HomeostatError } from '../../../base/errors.ts';
import { ApiError } from '../api-error.ts';
import { buildDispatcher, type Route, type TlsMaterial } from './dispatcher.ts';
import { abortReason } from './http-exchange.ts';

/** How to prove who we are, at this moment. */
export interface Credentials {
  readonly tls: TlsMaterial;
  /** `authorization` and impersonation headers, lower case; a list is sent as several headers. */
  readonly headers: Readonly<Record<string, string | string[]>>;
  /** They are kept until then, or until the server refuses them. Absent: they are read again about once a minute. */
  readonly validUntilMs?: UnixMs;
}

/** Credentials that a plugin or an issuer gave. Getting others may need a person. */
export type Login = Required<Credentials>;

/** One API server: where it is and how to get credentials for it. */
export interface Endpoint extends Route {
  /** Name of the kubeconfig context; missing inside a pod. */
  readonly context?: string;
  /** Default namespace of the context or of the pod. */
  readonly namespace: string;
  /** Reads the files again, and logs in if they say so. The signal ends a login. */
  loadCredentials(signal?: AbortSignal): Promise<Credentials>;
}

/** client-go re-reads a token file each minute, 10 s before the minute ends (transport/token_source.go). */
const RELOAD_AFTER_MS = 50_000;
/** After a failure. Without a pause, each request would start another login. */
const RETRY_RELOAD_MS = 10_000;
/** A login is used for this long even if it has expired by this machine's clock. */
const MIN_LOGIN_MS = 1_000;
/** Bound of sockets. Each watch holds one, 14 for each namespace in `watchNamespaces`, and so does a request that hangs. */
const MAX_CONNECTIONS = 1_024;

function fingerprint(tls: TlsMaterial): string {
  const hash = createHash('sha256');
  for (const part of [tls.ca, tls.cert, tls.key, tls.servername]) {
    hash.update(part === undefined ? '-' : `${part.length}:`).update(part ?? '');
  }
  return hash.update(String(tls.rejectUnauthorized)).digest('hex');
}

/** What a request needs to leave. */
export interface Connection {
  readonly dispatcher: Dispatcher;
  readonly headers: Credentials['headers'];
}

interface Loaded extends Connection {
  readonly fingerprint: string;
  readonly validUntilMs: UnixMs | undefined;
}

/**
 * Keeps one dispatcher and the current credentials of an endpoint. The dispatcher is built anew only when
 * the bytes of the certificates change; requests that run on the old one end there.
 */
export class ConnectionSource {
  readonly #endpoint: Endpoint;
  readonly #clock: Clock;
  readonly #maxConnections: number;
  readonly #retired = new Set<Dispatcher>();
  readonly #closed = new AbortController();
  #current: Loaded | null = null;
  /** Why the last login failed. */
  #failure: unknown = null;
  #reloadAt: MonoMs = Number.NEGATIVE_INFINITY;
  #loading: Promise<Connection> | null = null;

  constructor(endpoint: Endpoint, clock: Clock, extraConnections = 0) {
    this.#maxConnections = MAX_CONNECTIONS + extraConnections;
    this.#endpoint = endpoint;
    this.#clock = clock;
  }

  /**
   * Gives the connection, and reads credentials again when they are old. A login goes on after the signal has aborted.
   * @param refused a connection whose credentials the server did not accept
   * @throws ApiError
   */
  async get(signal?: AbortSignal, refused?: Connection): Promise<Connection> {
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const onAbort = (): void => reject(new Error('the login has not finished'));
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      if (signal?.aborted) onAbort();
      return await Promise.race([this.#fresh(refused), aborted]);
    } catch (cause) {
      const isGivenUp = signal?.aborted && abortReason(signal) === 'Aborted';
      const reason = isGivenUp ? 'Aborted' : 'LoginFailed';
      const detail = cause instanceof HomeostatError && cause.details['detail'];
      const message = `no credentials for the API server: ${detail || (cause as Error).message}`;
      throw new ApiError({ code: 0, reason, message, sent: 'no', cause });
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Cuts all connections, and ends a login. */
  async close(): Promise<void> {
    this.#closed.abort();
    const all = [...this.#retired];
    if (this.#current !== null) all.push(this.#current.dispatcher);
    this.#retired.clear();
    await Promise.all(all.map((each) => each.destroy()));
  }

  /** Callers at the same time share one read. */
  #fresh(refused: Connection | undefined): Promise<Connection> {
    const current = this.#current;
    const isRecent = this.#clock.monoMs() < this.#reloadAt;
    if (this.#failure !== null) {
      if (isRecent) return Promise.reject(this.#failure);
    } else if (current !== null && current !== refused) {
      const isValid = this.#clock.wallMs() < (current.validUntilMs ?? 0);
      if (isRecent || isValid) return Promise.resolve(current);
    }
    this.#loading ??= this.#load().finally(() => {
      this.#loading = null;
    });
    return this.#loading;
  }

  async #load(): Promise<Connection> {
    const before = this.#current;
    try {
      const { tls, headers, validUntilMs } = await this.#endpoint.loadCredentials(
        this.#closed.signal,
      );
      const print = fingerprint(tls);
      const dispatcher =
        before?.fingerprint === print
          ? before.dispatcher
          : buildDispatcher(this.#endpoint, tls, this.#maxConnections);
      if (before !== null && before.dispatcher !== dispatcher) this.#retire(before.dispatcher);
      const keptMs = validUntilMs === undefined ? RELOAD_AFTER_MS : MIN_LOGIN_MS;
      this.#reloadAt = this.#clock.monoMs() + keptMs;
      this.#failure = null;
      this.#current = { dispatcher, headers, fingerprint: print, validUntilMs };
      return this.#current;
    } catch (error) {
      this.#reloadAt = this.#clock.monoMs() + RETRY_RELOAD_MS;
      // A token volume is swapped now and then; the old token is good for a while yet.
      if (before !== null && before.validUntilMs === undefined) return before;
      this.#failure = error;
      throw error;
    }
  }

  #retire(dispatcher: Dispatcher): void {
    this.#retired.add(dispatcher);
    // Resolves when the last request on it ended; a watch may take minutes.
    const forget = (): void => {
      this.#retired.delete(dispatcher);
    };
    dispatcher.close().then(forget, forget);
  }
}
