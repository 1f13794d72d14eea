// SPDX-License-Identifier: Apache-2.0
/** Requests to Prometheus or Alertmanager: with credentials, and bounded in time and size. */
import { join } from 'node:path';
import { createSecureContext, getCACertificates } from 'node:tls';
import { Agent, fetch } from 'undici';
import { readOptionalCredential } from '../../base/credential-file.ts';
import { readLimited } from '../../base/domain/runtime/read-limited.ts';
import { trustOf } from '../../base/domain/runtime/tls-trust.ts';
import { redact, secretsOfHeader } from '../../base/domain/text/redact.ts';

/** Longest wait for a whole response. */
const TIMEOUT_MS = 10_000;
const MAX_BODY_BYTES = 8 * 2 ** 20;
const CONNECTIONS = 4;
const MAX_ERROR_CHARACTERS = 400;
/** An error may quote a query several times. */
const MAX_ERROR_BYTES = 2 ** 18;

/** Where an API is. Only an administrator sets this. */
export interface ApiAddress {
  readonly url: string;
  /** Directory with any of `token`, `username`, `password`, `ca.crt`, `tls.crt` and `tls.key`; empty: none. */
  readonly access: string;
  /** Such as the tenant header. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A request that gave nothing usable. */
export class ApiFailure extends Error {
  override readonly name = 'ApiFailure';
  /** It exceeded a limit, so a request for less may succeed. */
  readonly isTooLarge: boolean;
  /** It did, or it failed in a way that both a large request and a failing server do. */
  readonly mayBeTooLarge: boolean;

  constructor(message: string, isTooLarge = false, mayBeTooLarge = isTooLarge) {
    super(message);
    this.isTooLarge = isTooLarge;
    this.mayBeTooLarge = mayBeTooLarge;
  }
}

/** How Prometheus, Mimir, Cortex, Thanos and VictoriaMetrics say that a query exceeds their limits. */
const OVER_LIMIT =
  /too many samples|too long query|max(?:imum)?[- ]?(?:number of )?(?:unique|samples|series|chunk)|(?:series|samples|chunks?) limit|timeseries exceeds|not enough memory for processing/i;
/** Any error during a query, such as that of one store, and timeouts of the server or a proxy. */
const UNCLEAR_STATUSES = [422, 503, 504];

/**
 * The reason in an error response. VictoriaMetrics quotes the query first, which would push the reason out of the
 * message, and let the name of a namespace pass for the words of a limit.
 */
const reasonIn = (body: string): string => {
  const text = body.slice(0, MAX_ERROR_BYTES);
  try {
    const { error } = JSON.parse(text);
    // Matchers first: their quotes are not always escaped.
    return (error.message ?? error)
      .replace(/\{[^{}]*\}/g, '{…}')
      .replace(/"(?:[^"\\]|\\.)*"/g, (each: string) => (/[{(]/.test(each) ? '"…"' : each));
  } catch {
    return text;
  }
};

/** Programs in Go put the cause of an error last. */
const shortened = (text: string): string => {
  const [line, half] = [text.replace(/\s+/g, ' ').trim(), MAX_ERROR_CHARACTERS / 2];
  return line.length <= 2 * half ? line : `${line.slice(0, half)}…${line.slice(-half)}`;
};

const refusalOf = (status: number, reason: string, said: string): ApiFailure => {
  const isTooLarge = status === 413 || status === 414 || OVER_LIMIT.test(reason);
  const isUnsigned = status === 403 && reason.includes('Missing Authentication Token');
  const hint = isUnsigned ? ": Amazon's service needs a sidecar that signs requests" : '';
  const message = `HTTP ${status} ${said}${hint}`.trim();
  return new ApiFailure(message, isTooLarge, isTooLarge || UNCLEAR_STATUSES.includes(status));
};

/** For `catch`: turns a failure after which a smaller request may succeed into `null`. */
export const nullIfTooLarge = (error: unknown): null => {
  if (error instanceof ApiFailure && error.isTooLarge) return null;
  throw error;
};

/** Splits the namespaces of such a request. One cannot be split. */
export const halvesOf = (names: readonly string[]): string[][] => {
  const half = names.length >> 1;
  return half === 0 ? [] : [names.slice(0, half), names.slice(half)];
};

/** The part of {@link HttpApi} that its users need. */
export type JsonApi = Pick<HttpApi, 'json'>;

const ACCESS_FILES = ['token', 'username', 'password', 'ca.crt', 'tls.crt', 'tls.key'] as const;
type Access = Partial<Record<(typeof ACCESS_FILES)[number], string>>;

const readAccess = async (folder: string): Promise<Access> => {
  const access: Access = {};
  for (const name of folder === '' ? [] : ACCESS_FILES) {
    const text = await readOptionalCredential(join(folder, name));
    if (text !== undefined) access[name] = text.trim();
  }
  return access;
};

const authorization = ({ token, username, password = '' }: Access): Record<string, string> => {
  // The error for an invalid header would quote it.
  if (token !== undefined && !/^[\x21-\x7e]+$/.test(token))
    throw new ApiFailure('the file `token` must have one line without spaces');
  if (token !== undefined) return { authorization: `Bearer ${token}` };
  if (username === undefined) return {};
  return { authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}` };
};

const readBody = async (body: AsyncIterable<Uint8Array> | null): Promise<string> => {
  const bytes = await readLimited(body, MAX_BODY_BYTES);
  if (bytes !== null) return bytes.toString();
  throw new ApiFailure(`the response exceeds ${MAX_BODY_BYTES / 2 ** 20} MiB`, true);
};

const failureOf = (error: unknown, timeoutMs: number, secrets: readonly string[]): ApiFailure => {
  if (error instanceof ApiFailure) return error;
  if (error instanceof SyntaxError)
    return new ApiFailure('the response is not JSON: check the URL');
  const { name, message, cause } = error as Error;
  if (name === 'TimeoutError')
    return new ApiFailure(`no response within ${timeoutMs / 1_000} s`, false, true);
  const { message: why, code } = Object(cause) as NodeJS.ErrnoException;
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER')
    return new ApiFailure('the server does not use TLS: try http://');
  return new ApiFailure(redact(why || code || message, secrets));
};

/** Prometheus 2 puts its remarks on an expression among the warnings. */
export const REMARK = /^PromQL (?:info|warning):/;

/** Other warnings are the only text of a successful response that errors quote. */
const parseBody = (text: string, secrets: readonly string[]): unknown => {
  const body = JSON.parse(text);
  if (Array.isArray(body?.warnings))
    body.warnings = body.warnings.map((each: unknown) =>
      typeof each !== 'string' || REMARK.test(each) ? each : redact(each, secrets),
    );
  return body;
};

/** One API. Its files are read for each request, so a Secret can be rotated. */
export class HttpApi {
  readonly #address: ApiAddress;
  readonly #timeoutMs: number;
  #connected: { readonly tls: string; readonly agent: Agent } | null = null;

  constructor(address: ApiAddress, timeoutMs = TIMEOUT_MS) {
    this.#address = address;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Sends a GET, or a POST of a form.
   * @throws ApiFailure and nothing else
   */
  async json(path: string, form?: Readonly<Record<string, string>>): Promise<unknown> {
    const { url, access: folder, headers } = this.#address;
    // Prometheus then stops a query that nobody waits for any more.
    const timeout = String(this.#timeoutMs / 1_000);
    let secrets: readonly string[] = [];
    try {
      const access = await readAccess(folder);
      const credentials = { ...headers, ...authorization(access) };
      secrets = Object.values(credentials).flatMap((value) => secretsOfHeader(value));
      const response = await fetch(`${url.replace(/\/+$/, '')}${path}`, {
        ...(form !== undefined && {
          method: 'POST',
          body: new URLSearchParams({ ...form, timeout }),
        }),
        headers: { accept: 'application/json', ...credentials },
        // A redirect would send the credentials to an address that no administrator gave.
        redirect: 'manual',
        dispatcher: this.#agent(access),
        signal: AbortSignal.timeout(this.#timeoutMs),
      });
      const text = await readBody(response.body);
      if (response.ok) return parseBody(text, secrets);
      const reason = reasonIn(text);
      const said = shortened(redact(reason, secrets));
      if (response.status === 404)
        throw new ApiFailure(
          `HTTP 404 ${said}: the URL must be the part before ${path.split('?')[0]}`,
        );
      throw refusalOf(response.status, reason, said);
    } catch (error) {
      throw failureOf(error, this.#timeoutMs, secrets);
    }
  }

  /** Ends all connections. */
  async close(): Promise<void> {
    await this.#connected?.agent.destroy();
    this.#connected = null;
  }

  #agent({ 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key }: Access): Agent {
    const tls = JSON.stringify([ca, cert, key]);
    if (this.#connected?.tls !== tls) {
      const own = cert && key ? { cert, key } : {};
      const trust = () => trustOf(ca || undefined, getCACertificates);
      const connect = /^https:/i.test(this.#address.url)
        ? { secureContext: createSecureContext({ ...trust(), ...own }) }
        : {};
      this.#connected?.agent.close().catch(() => undefined);
      this.#connected = { tls, agent: new Agent({ connect, connections: CONNECTIONS }) };
    }
    return this.#connected.agent;
  }
}
