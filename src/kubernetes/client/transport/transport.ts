// SPDX-License-Identifier: Apache-2.0
//
// Transport: the one way from Homeostat to an API server.
//
// It answers: what did the server say to this request, and if nothing, did the request reach it?
// It never: resends a write whose reply was lost, parses objects into classes, or decides anything.
//
//   const pods = await transport.request({ method: 'GET', path: '/api/v1/pods', query: { limit: '500' } });
//
// Every failure is an ApiError. `request` repeats a call when the server asks for that with Retry-After
// (429 or 5xx, all verbs, at most 10 times, inside the deadline), a GET whose connection broke, and once
// after a 401 with credentials read anew.
import { backoffMs } from '../../../base/domain/runtime/backoff.ts';
import type { Clock, UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Unread } from '../../../base/domain/runtime/unread.ts';
import { ApiError, apiErrorFromStatus, redactStatus, type Sent } from '../api-error.ts';
import {
  type Connection,
  ConnectionSource,
  type Credentials,
  type Endpoint,
} from './credentials.ts';
import { type Deadline, startDeadline } from './deadline.ts';
import { Exchange, type ExchangeRequest } from './http-exchange.ts';
import {
  type ForwardedRequest,
  type ForwardedResponse,
  getForwarded,
  type PortForwarding,
} from './port-forward.ts';
import { DEFAULT_RATE_LIMITS, type Priority, RateLimiter, type RateLimits } from './rate-limit.ts';
import { JsonReader } from './read-json.ts';
import { RequestSlots } from './request-slots.ts';
import { type Method, requestTarget } from './request-target.ts';
import { openWatch, type WatchStream } from './watch-stream.ts';

export type { Method };

/** One call. */
export interface ApiRequest {
  readonly method: Method;
  /** Absolute path without query; build it with `objectPath` or `collectionPath`. */
  readonly path: string;
  /** Parameters; undefined ones are left out. */
  readonly query?: Readonly<Record<string, string | undefined>> | undefined;
  /** Written as JSON. */
  readonly body?: unknown;
  /** Another form of JSON than the plain one. */
  readonly accept?: string | undefined;
  /** Default `application/json`. */
  readonly contentType?: string | undefined;
  /** Milliseconds for the whole call: waiting for the budget, all attempts and pauses. Default 30 000. */
  readonly deadlineMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Default `normal`. */
  readonly priority?: Priority | undefined;
  /** Most repetitions of the call; 0 for an effect that must be judged again first. Default 10. */
  readonly retries?: number | undefined;
  /**
   * Runs in the same turn in which the first byte is written, before it, at every attempt. Throwing aborts
   * the call with `sent: 'no'` and reason `Fenced`.
   */
  readonly beforeSend?: (() => void) | undefined;
  /** Members of the answer that are left out; nothing by default. */
  readonly unread?: Unread | undefined;
  /** The body of a successful answer is text, such as a log. */
  readonly isText?: boolean | undefined;
  /** Instead of the transport's own setting. */
  readonly waitsForLogin?: boolean | undefined;
}

/** An answer with a status below 300. */
export interface ApiResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  /** The parsed JSON as it came, no field dropped but those that were not wanted; null for an empty body. */
  readonly body: unknown;
}

/** A call that opens a watch: always GET, never repeated here, not counted against the budget. */
export interface WatchRequest {
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
  /** Milliseconds until the head of the answer. Default 30 000. */
  readonly deadlineMs?: number | undefined;
  /** Ends the stream as well. */
  readonly signal?: AbortSignal | undefined;
  /** Members of the objects that are left out; nothing by default. */
  readonly unread?: Unread | undefined;
}

/** One attempt, for the request log. */
export interface RequestLogEntry {
  readonly atMs: UnixMs;
  readonly method: Method | 'WATCH';
  readonly path: string;
  readonly query: string;
  /** 1 for the first. */
  readonly attempt: number;
  /** 0: no answer. */
  readonly status: number;
  readonly durationMs: number;
  readonly sent: Sent;
  /** Empty when the call succeeded. */
  readonly reason: string;
  /** What the server said to it; empty when the call succeeded. */
  readonly message: string;
}

/** Carries calls to one API server; fakes of it drive the same code without a network. */
export interface Transport {
  /** @throws ApiError for every status from 300 on and every failure on the way */
  request(request: ApiRequest): Promise<ApiResponse>;
  /** Resolves when the server accepted the watch. @throws ApiError as `request` does */
  watch(request: WatchRequest): Promise<WatchStream>;
  /** Cuts all connections; calls under way fail. */
  close(): Promise<void>;
}

/** What a transport is made of. */
export interface TransportOptions {
  readonly endpoint: Endpoint;
  readonly clock: Clock;
  /** Asked at every attempt, because the epoch in it changes. */
  readonly userAgent: () => string;
  readonly requestLog?: ((entry: RequestLogEntry) => void) | undefined;
  readonly limits?: RateLimits | undefined;
  /** Sockets beyond the usual bound, for a process that is known to need that many more watches. */
  readonly extraConnections?: number | undefined;
  /** A login is waited for before a deadline starts, since a person may have to answer it. Never for the operator's writes. */
  readonly waitsForLogin?: boolean | undefined;
  /** Milliseconds; replaces the deadline of every call. */
  readonly deadlineMs?: number | undefined;
  /** Uniform in [0, 1); spreads the pauses after a broken connection. */
  readonly random?: (() => number) | undefined;
}

const DEFAULT_DEADLINE_MS = 30_000;
const MAX_RETRIES = 10;
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
const BREAK_BACKOFF = { firstMs: 50, maxMs: 2_000 };
const HEADERS_TIMEOUT_MS = 30_000;
const BODY_TIMEOUT_MS = 30_000;

/** How often a call was tried. */
interface Tries {
  attempt: number;
  deadline: Deadline;
  /** That of the last attempt. */
  connection?: Connection;
}

/** What the deadline of a call depends on. */
type Timed = Pick<ApiRequest, 'deadlineMs' | 'signal' | 'waitsForLogin'>;

/** Reads a Retry-After header: seconds or an HTTP date. */
function retryAfterOf(header: string | string[] | undefined, nowMs: UnixMs): number | null {
  const value = Array.isArray(header) ? header[0] : header;
  if (value === undefined) return null;
  if (/^[0-9]{1,9}$/.test(value.trim())) return Number(value) * 1000;
  const at = Date.parse(value);
  return Number.isNaN(at) ? null : Math.max(0, at - nowMs);
}

function parseBody(bytes: Buffer, unread: Unread | undefined): unknown {
  if (bytes.length === 0) return null;
  try {
    return new JsonReader(unread).read(bytes);
  } catch {
    return undefined;
  }
}

function queryString(query: ApiRequest['query']): string {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query ?? {})) {
    if (value !== undefined) parameters.append(name, value);
  }
  return parameters.toString();
}

/** Collects one answer into memory, up to a bound. */
export function collect(exchange: ExchangeRequest, dispatcher: Parameters<Exchange['start']>[0]) {
  return new Promise<{ status: number; headers: ApiResponse['headers']; bytes: Buffer }>(
    (resolve, reject) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      let status = 0;
      let headers: ApiResponse['headers'] = {};
      const running = new Exchange(exchange, {
        head: (code, fields) => {
          status = code;
          headers = fields;
        },
        data: (chunk) => {
          bytes += chunk.length;
          if (bytes > MAX_RESPONSE_BYTES) {
            const message = `the response is longer than ${MAX_RESPONSE_BYTES} bytes`;
            running.abort(
              new ApiError({ code: status, reason: 'ResponseTooLarge', message, sent: 'unknown' }),
            );
            return;
          }
          chunks.push(chunk);
        },
        ended: () => resolve({ status, headers, bytes: Buffer.concat(chunks) }),
        failed: reject,
      });
      running.start(dispatcher);
    },
  );
}

class HttpTransport implements Transport, PortForwarding {
  readonly #options: TransportOptions;
  readonly #clock: Clock;
  readonly #connections: ConnectionSource;
  readonly #limiter: RateLimiter;
  readonly #slots = new RequestSlots();
  readonly #origin: string;
  readonly #prefix: string;

  constructor(options: TransportOptions) {
    const url = new URL(options.endpoint.server);
    this.#options = options;
    this.#clock = options.clock;
    this.#connections = new ConnectionSource(
      options.endpoint,
      options.clock,
      options.extraConnections,
    );
    this.#limiter = new RateLimiter(options.clock, options.limits ?? DEFAULT_RATE_LIMITS);
    this.#origin = url.origin;
    this.#prefix = url.pathname.replace(/\/+$/, '');
  }

  request(request: ApiRequest): Promise<ApiResponse> {
    return this.#call(request, async (tries) => {
      for (; ; tries.attempt += 1) {
        try {
          return await this.#attempt(request, tries);
        } catch (error) {
          if (!(error instanceof ApiError) || error.code === 401) throw error;
          await this.#beforeNext(request, tries, error);
        }
      }
    });
  }

  watch(request: WatchRequest): Promise<WatchStream> {
    return this.#call({ deadlineMs: request.deadlineMs }, (tries) =>
      this.#openWatch(request, tries),
    );
  }

  forward(request: ForwardedRequest): Promise<ForwardedResponse> {
    return this.#call(request, async (tries) => {
      const { dispatcher, headers } = await this.#connect(tries);
      return getForwarded(request, {
        server: `${this.#origin}${this.#prefix}`,
        dispatcher,
        signal: tries.deadline.signal,
        headers: { 'user-agent': this.#options.userAgent(), ...headers },
      });
    });
  }

  close(): Promise<void> {
    return this.#connections.close();
  }

  /** Runs a call within its deadline, and once more with new credentials after a 401. */
  async #call<T>(call: Timed, run: (tries: Tries) => Promise<T>): Promise<T> {
    const { signal, waitsForLogin = this.#options.waitsForLogin } = call;
    const ms = this.#options.deadlineMs ?? call.deadlineMs ?? DEFAULT_DEADLINE_MS;
    if (waitsForLogin) await this.#connections.get(signal);
    const tries: Tries = { attempt: 1, deadline: startDeadline(this.#clock, ms, signal) };
    try {
      return await run(tries);
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 401)) throw error;
      await this.#connections.get(waitsForLogin ? signal : tries.deadline.signal, tries.connection);
      if (waitsForLogin) {
        tries.deadline.end();
        tries.deadline = startDeadline(this.#clock, ms, signal);
      }
      tries.attempt += 1;
      return await run(tries);
    } finally {
      tries.deadline.end();
    }
  }

  /** Waits until the next attempt may start. @throws `error` when there must be none */
  async #beforeNext(request: ApiRequest, tries: Tries, error: ApiError): Promise<void> {
    const { deadline } = tries;
    const waitMs = this.#pauseAfter(error, request, tries.attempt);
    if (waitMs === null || this.#clock.monoMs() + waitMs >= deadline.at) throw error;
    await this.#clock.sleep(waitMs, deadline.signal);
    if (deadline.signal.aborted) throw error;
  }

  /** Milliseconds to wait before the next attempt; `null`: there must be none. */
  #pauseAfter(error: ApiError, request: ApiRequest, attempt: number): number | null {
    if (attempt > (request.retries ?? MAX_RETRIES)) return null;
    const busy = error.code === 429 || error.code >= 500;
    if (busy && error.retryAfterMs !== null) return error.retryAfterMs;
    if (request.method !== 'GET' || error.reason !== 'ConnectionLost') return null;
    return backoffMs(BREAK_BACKOFF, attempt) * (1 + (this.#options.random ?? Math.random)());
  }

  #attempt(request: ApiRequest, tries: Tries): Promise<ApiResponse> {
    const { method, path, priority = 'normal' } = request;
    const group = `${priority} ${requestTarget(method, path)?.namespace ?? ''}`;
    return this.#slots.run(group, tries.deadline.signal, () => this.#send(request, tries));
  }

  async #send(request: ApiRequest, tries: Tries): Promise<ApiResponse> {
    const { signal } = tries.deadline;
    await this.#limiter.take(request.priority ?? 'normal', signal);
    const note = this.#startNote(request.method, request, tries.attempt);
    try {
      const { dispatcher, headers } = await this.#connect(tries);
      const exchange = {
        ...this.#exchange(request, headers, signal),
        beforeSend: request.beforeSend,
      };
      const { status, headers: fields, bytes } = await collect(exchange, dispatcher);
      const body =
        request.isText && status < 300 ? String(bytes) : parseBody(bytes, request.unread);
      if (status >= 300) {
        const wait = retryAfterOf(fields['retry-after'], this.#clock.wallMs());
        throw apiErrorFromStatus(redactStatus(body, headers), status, wait);
      }
      if (body === undefined) throw this.#notJson(status);
      note(status, 'yes');
      const isStatus = Object(body).kind === 'Status';
      return { status, headers: fields, body: isStatus ? redactStatus(body, headers) : body };
    } catch (error) {
      if (error instanceof ApiError) note(error.code, error.sent, error);
      throw error;
    }
  }

  async #connect(tries: Tries): Promise<Connection> {
    tries.connection = await this.#connections.get(tries.deadline.signal);
    return tries.connection;
  }

  async #openWatch(request: WatchRequest, tries: Tries): Promise<WatchStream> {
    const note = this.#startNote('WATCH', request, tries.attempt);
    try {
      const { dispatcher, headers } = await this.#connect(tries);
      const { signal = new AbortController().signal } = request;
      const exchange = this.#exchange({ ...request, method: 'GET' }, headers, signal);
      const stream = await openWatch(
        { ...exchange, bodyTimeoutMs: 0 },
        {
          dispatcher,
          opening: tries.deadline.signal,
          clock: this.#clock,
          retryAfterOf,
          unread: request.unread ?? {},
        },
      );
      note(200, 'yes');
      return stream;
    } catch (error) {
      if (error instanceof ApiError) note(error.code, error.sent, error);
      throw error;
    }
  }

  #exchange(
    request: Pick<ApiRequest, 'method' | 'path' | 'query' | 'body' | 'contentType' | 'accept'>,
    credentials: Credentials['headers'],
    signal: AbortSignal,
  ): ExchangeRequest {
    const query = queryString(request.query);
    const headers: Record<string, string | string[]> = {
      // The second half is for paths that have a media type of their own, such as `/openid/v1/jwks`.
      accept: request.accept ?? 'application/json, */*',
      'user-agent': this.#options.userAgent(),
      ...credentials,
    };
    if (request.body !== undefined) {
      headers['content-type'] = request.contentType ?? 'application/json';
    }
    return {
      origin: this.#origin,
      path: `${this.#prefix}${request.path}${query === '' ? '' : `?${query}`}`,
      method: request.method,
      headers,
      body: request.body === undefined ? null : JSON.stringify(request.body),
      headersTimeoutMs: Math.max(HEADERS_TIMEOUT_MS, this.#options.deadlineMs ?? 0),
      bodyTimeoutMs: Math.max(BODY_TIMEOUT_MS, this.#options.deadlineMs ?? 0),
      signal,
    };
  }

  #notJson(status: number): ApiError {
    const message = 'the response is not JSON';
    return new ApiError({ code: status, reason: 'BadResponse', message, sent: 'unknown' });
  }

  #startNote(
    method: RequestLogEntry['method'],
    request: Pick<ApiRequest, 'path' | 'query'>,
    attempt: number,
  ): (status: number, sent: Sent, failure?: ApiError) => void {
    const startedAt = this.#clock.monoMs();
    const atMs = this.#clock.wallMs();
    return (status, sent, failure) =>
      this.#options.requestLog?.({
        atMs,
        method,
        path: request.path,
        query: queryString(request.query),
        attempt,
        status,
        durationMs: this.#clock.monoMs() - startedAt,
        sent,
        reason: failure?.reason ?? '',
        message: failure?.message ?? '',
      });
  }
}

/**
 * Makes the transport to one API server. It connects at the first call and keeps its connections until
 * `close`.
 */
export const createTransport = (options: TransportOptions): Transport & PortForwarding =>
  new HttpTransport(options);
