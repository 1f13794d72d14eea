// SPDX-License-Identifier: Apache-2.0
/**
 * JSON over HTTP to one repository of a Git host: bounded in time and size, and silent for a while after a failure.
 * Each namespace has its own connection, so that its failures pause no other.
 */
import { backoffMs } from '../../../base/domain/runtime/backoff.ts';
import type { Clock, MonoMs } from '../../../base/domain/runtime/clock.ts';
import { readLimited } from '../../../base/domain/runtime/read-limited.ts';
import { redactFields } from '../../../base/domain/text/redact.ts';
import { GitHostError } from '../git-host.ts';
import { MAX_WAIT_MS, type RateLimit } from './rate-limit.ts';
import { RateLimitError, refusalOf } from './refusals.ts';

/** Gitea stops a push when its client gives up, and may then keep a branch that its API neither shows nor creates again. */
const TIMEOUT_MS = { read: 10_000, write: 60_000 } as const;
const MAX_RESPONSE_BYTES = 4 * 2 ** 20;
const MAX_REFUSAL_BYTES = 2 ** 16;
const BACKOFF = { firstMs: 5_000, maxMs: 300_000 };

/** Commit subjects and links are copied into the Incident. File contents must stay as they are: they are written back. */
const SHOWN_FIELDS = /^(?:message|html_url|web_url)$/;

/** Stands for a response that was not read. That is a fact about a file or a commit, and no failure of the host. */
export const TOO_LARGE = Symbol('too large');

/** A token that changes. */
export interface TokenSource {
  get(): Promise<string>;
  /** Called when the host has refused the token. */
  forget?(): void;
}

/** Where a repository's API is, and how to authenticate. */
export interface ConnectionOptions {
  /** What the paths of requests are appended to. */
  readonly base: string;
  readonly token: string | TokenSource | undefined;
  readonly clock: Pick<Clock, 'monoMs' | 'wallMs'>;
  readonly timeoutMs?: number | undefined;
  /** The limit of the token, and who the requests count for. */
  readonly share?: { readonly limit: RateLimit; readonly namespace: string };
}

const readText = async ({ body }: Response, maxBytes: number): Promise<string | null> =>
  (await readLimited(body, maxBytes))?.toString() ?? null;

/** The message of a foreign error may quote the request or the response, so only its code is used. */
const failureOf = (error: unknown): GitHostError => {
  if (error instanceof GitHostError) return error;
  const { name, cause } = Object(error) as { name?: unknown; cause?: unknown };
  if (name === 'TimeoutError') return new GitHostError('the Git host did not answer in time');
  if (name === 'SyntaxError')
    return new GitHostError('the Git host did not answer with JSON: check `api`');
  const { code } = Object(cause) as { code?: unknown };
  const isCode = typeof code === 'string' && /^[A-Z0-9_]+$/.test(code);
  return new GitHostError(`the Git host cannot be reached${isCode ? ` (${code})` : ''}`);
};

/** Sends requests. All three hosts take the token as a bearer token. */
export class Connection {
  readonly #options: ConnectionOptions;
  #paused: { readonly message: string; readonly untilMs: MonoMs } | null = null;
  #failures = 0;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /** Reads something that may be {@link TOO_LARGE}, or not exist; `null` if the host answers with one of these statuses. */
  find(path: string, absent: readonly number[] = [404]): Promise<unknown> {
    return this.#request('GET', path, undefined, absent);
  }

  /** Sends a request that must succeed. */
  async send(
    method: 'GET' | 'POST' | 'PATCH' | 'PUT',
    path: string,
    body?: unknown,
  ): Promise<unknown> {
    const answer = await this.#request(method, path, body, []);
    if (answer === TOO_LARGE)
      throw new GitHostError('the Git host sent a response that is too large');
    return answer;
  }

  async #request(method: string, path: string, body: unknown, absent: readonly number[]) {
    const { clock, share } = this.#options;
    const leftMs = (this.#paused?.untilMs ?? Number.NEGATIVE_INFINITY) - clock.monoMs();
    if (this.#paused !== null && leftMs > 0)
      throw new GitHostError(this.#paused.message, { waitMs: leftMs });
    share?.limit.check(share.namespace, clock.wallMs());
    try {
      const answer = await this.#exchange(method, path, body, absent);
      this.#failures = 0;
      return answer;
    } catch (error) {
      const failure = failureOf(error);
      if (failure.isFinal) throw failure;
      if (failure instanceof RateLimitError) share?.limit.reach(failure, clock.wallMs());
      const { message } = failure;
      const waitMs = Math.max(
        backoffMs(BACKOFF, ++this.#failures),
        Math.min(MAX_WAIT_MS, failure.waitMs),
      );
      this.#paused = { message, untilMs: clock.monoMs() + waitMs };
      throw new GitHostError(message, { waitMs });
    }
  }

  async #exchange(method: string, path: string, body: unknown, absent: readonly number[]) {
    const { base, token: source, clock, share, timeoutMs } = this.#options;
    const token = typeof source === 'object' ? await source.get() : source;
    const response = await fetch(`${base}${path}`, {
      method,
      // A redirect may lead to another host.
      redirect: 'manual',
      signal: AbortSignal.timeout(timeoutMs ?? TIMEOUT_MS[method === 'GET' ? 'read' : 'write']),
      headers: {
        accept: 'application/json',
        'user-agent': 'homeostat',
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    share?.limit.count(share.namespace, response.headers, clock.wallMs());
    const text = await readText(response, response.ok ? MAX_RESPONSE_BYTES : MAX_REFUSAL_BYTES);
    if (absent.includes(response.status)) return null;
    if (response.status === 401 && typeof source === 'object') source.forget?.();
    const secrets = token === undefined ? [] : [token];
    if (!response.ok)
      throw refusalOf(response, text ?? '', {
        isWrite: method !== 'GET',
        secrets,
        nowMs: clock.wallMs(),
      });
    if (text === null) return TOO_LARGE;
    if (token === undefined) return JSON.parse(text) as unknown;
    return redactFields(JSON.parse(text.replaceAll(token, 'REDACTED')), SHOWN_FIELDS, secrets);
  }
}
