// SPDX-License-Identifier: Apache-2.0
/** JSON over HTTP to one repository of a Git host: bounded in time and size, and silent for a while after a failure. */
import { backoffMs } from '../../../base/domain/backoff.ts';
import type { Clock, MonoMs } from '../../../base/domain/clock.ts';
import { redactFields } from '../../../base/domain/redact.ts';
import { GitHostError } from '../git-host.ts';

const TIMEOUT_MS = 10_000;
const MAX_RESPONSE_BYTES = 4 * 2 ** 20;
const BACKOFF = { firstMs: 5_000, maxMs: 300_000 };
const MAX_RETRY_AFTER_MS = 3_600_000;

/** Commit subjects and links are copied into the Incident. File contents must stay as they are: they are written back. */
const SHOWN_FIELDS = /^(?:message|html_url|web_url)$/;

const HINTS: Readonly<Record<number, string>> = {
  401: 'the token is invalid or has expired',
  403: 'the token lacks a permission',
  404: 'the repository does not exist, or the token has no access to it',
};

/** Where a repository's API is, and how to authenticate. */
export interface ConnectionOptions {
  /** What the paths of requests are appended to. */
  readonly base: string;
  readonly token: string | undefined;
  readonly clock: Pick<Clock, 'monoMs' | 'wallMs'>;
  readonly timeoutMs?: number | undefined;
}

const readText = async ({ body }: Response): Promise<string> => {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body ?? []) {
    size += chunk.length;
    if (size > MAX_RESPONSE_BYTES) throw new GitHostError('sent a response that is too large');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
};

/** How long a host asks us to wait; `null` if it is not limiting the rate. */
const rateLimitMs = ({ status, headers }: Response, nowMs: number): number | null => {
  const after = headers.get('retry-after');
  if (after !== null)
    return (/^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - nowMs) || 0;
  const header = (name: string) =>
    headers.get(`x-ratelimit-${name}`) ?? headers.get(`ratelimit-${name}`);
  if (header('remaining') === '0') return Number(header('reset')) * 1_000 - nowMs || 0;
  return status === 429 ? 60_000 : null;
};

const refusalOf = (response: Response, nowMs: number): GitHostError => {
  const { status } = response;
  const waitMs = rateLimitMs(response, nowMs);
  const redirect =
    status < 400 ? 'redirects are not followed, so configure the final URL' : undefined;
  const hint =
    waitMs !== null && status < 500 ? 'its rate limit is reached' : (redirect ?? HINTS[status]);
  return new GitHostError(`answered HTTP ${status}${hint ? `: ${hint}` : ''}`, waitMs ?? 0);
};

/** The message of a foreign error may quote the request or the response, so only its code is used. */
const failureOf = (error: unknown): GitHostError => {
  if (error instanceof GitHostError) return error;
  const { name, cause } = Object(error) as { name?: unknown; cause?: unknown };
  if (name === 'TimeoutError') return new GitHostError('did not answer in time');
  if (name === 'SyntaxError') return new GitHostError('did not answer with JSON: check `api`');
  const { code } = Object(cause) as { code?: unknown };
  const isCode = typeof code === 'string' && /^[A-Z0-9_]+$/.test(code);
  return new GitHostError(`cannot be reached${isCode ? ` (${code})` : ''}`);
};

/** Sends requests. All three hosts take the token as a bearer token. */
export class Connection {
  readonly #options: ConnectionOptions;
  #paused: { readonly message: string; readonly untilMs: MonoMs } | null = null;
  #failures = 0;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** Reads something that may not exist; `null` if the host answers with one of these statuses. */
  find(path: string, absent: readonly number[] = [404]): Promise<unknown> {
    return this.#request('GET', path, undefined, absent);
  }

  /** Sends a request that must succeed. */
  send(method: 'GET' | 'POST' | 'PATCH' | 'PUT', path: string, body?: unknown): Promise<unknown> {
    return this.#request(method, path, body, []);
  }

  async #request(method: string, path: string, body: unknown, absent: readonly number[]) {
    const { clock } = this.#options;
    const leftMs = (this.#paused?.untilMs ?? Number.NEGATIVE_INFINITY) - clock.monoMs();
    if (this.#paused !== null && leftMs > 0) throw new GitHostError(this.#paused.message, leftMs);
    try {
      const answer = await this.#exchange(method, path, body, absent);
      this.#failures = 0;
      return answer;
    } catch (error) {
      const failure = failureOf(error);
      const message = `the Git host ${failure.message}`;
      const waitMs = Math.max(
        backoffMs(BACKOFF, ++this.#failures),
        Math.min(MAX_RETRY_AFTER_MS, failure.waitMs),
      );
      this.#paused = { message, untilMs: clock.monoMs() + waitMs };
      throw new GitHostError(message, waitMs);
    }
  }

  async #exchange(method: string, path: string, body: unknown, absent: readonly number[]) {
    const { base, token, clock, timeoutMs = TIMEOUT_MS } = this.#options;
    const response = await fetch(`${base}${path}`, {
      method,
      // A redirect may lead to another host.
      redirect: 'manual',
      signal: AbortSignal.timeout(timeoutMs),
      headers: {
        accept: 'application/json',
        'user-agent': 'homeostat',
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    if (!response.ok) {
      await response.body?.cancel();
      if (absent.includes(response.status)) return null;
      throw refusalOf(response, clock.wallMs());
    }
    const text = await readText(response);
    if (token === undefined) return JSON.parse(text) as unknown;
    return redactFields(JSON.parse(text.replaceAll(token, 'REDACTED')), SHOWN_FIELDS, [token]);
  }
}
