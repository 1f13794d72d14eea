// SPDX-License-Identifier: Apache-2.0
import type { LookupAddress } from 'node:dns';
import { readFile } from 'node:fs/promises';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { redact, secretsOfHeader } from '../../base/domain/text/redact.ts';
import type { NotificationFormat, Post, PostReply } from './notification.ts';
import { NO_RECEIVERS, parseReceivers, type Receivers } from './receivers.ts';
import { addressesOf, postTo } from './replicas.ts';

/** A receiver that does not respond within this time is considered unavailable. */
const TIMEOUT_MS = 10_000;
/** Once one replica has accepted a message, the others get this long. The next renewal makes up for a miss. */
const STRAGGLER_MS = 1_000;
const MAX_BODY_CHARACTERS = 65_536;
const MAX_QUOTED = 200;

/** The port through which notifications leave the cluster. */
export interface Notifier {
  /** Links begin with it. Missing or empty: no links. */
  readonly consoleUrl?: string;
  /** Why the last read of the receivers file failed, without any of its values; empty if it did not. */
  readonly fault?: string;
  /** Returns the currently configured receivers. */
  receivers(): Promise<Receivers>;
  /** Sends one message; never rejects. */
  post(post: Post): Promise<PostReply>;
}

/** Returns the code of a failed request, such as ECONNREFUSED. The error message would reveal the host. */
const codeOf = (error: unknown): string => {
  const { name, cause } = Object(error) as { name?: unknown; cause?: unknown };
  if ([name, Object(cause).name].includes('TimeoutError'))
    return `no response within ${TIMEOUT_MS / 1000} s`;
  const { code } = Object(cause ?? error) as { code?: unknown };
  return typeof code === 'string' && /^[A-Z0-9_]+$/.test(code) ? code : 'it cannot be reached';
};

/** Reads `Retry-After`: seconds, or a date. */
const retryAfterMs = (header: string | null): number | null => {
  if (header === null) return null;
  const ms = /^[0-9]+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - Date.now();
  return Number.isFinite(ms) ? Math.max(0, ms) : null;
};

const failed = (message: string, header: string | null = null): PostReply => ({
  kind: 'failed',
  message,
  retryAfterMs: retryAfterMs(header),
});

const readBody = async ({ body }: Response): Promise<string> => {
  let text = '';
  const decoder = new TextDecoder();
  for await (const chunk of body ?? []) {
    text += decoder.decode(chunk, { stream: true });
    if (text.length > MAX_BODY_CHARACTERS) break;
  }
  return text;
};

/** A proxy's page of HTML says no more than its status. */
const quoted = (body: string, secrets: readonly string[]): string => {
  const text = redact(body, secrets)
    .replace(/[\s\p{Cc}\p{Cf}]+/gu, ' ')
    .trim();
  return text === '' || text.startsWith('<') ? '' : `: ${text.slice(0, MAX_QUOTED).toWellFormed()}`;
};

const refused = (status: number, retryAfter: string | null, said = ''): PostReply => {
  const isRedirect = status >= 300 && status < 400;
  const hint = isRedirect ? ': it redirects; configure the final URL' : said;
  return { ...failed(`HTTP ${status}${hint}`, retryAfter), status };
};

const requestOf = ({ authorization, body }: Post) => ({
  signal: AbortSignal.timeout(TIMEOUT_MS),
  headers: {
    'content-type': 'application/json; charset=utf-8',
    ...(authorization === undefined ? {} : { authorization }),
  },
  body: JSON.stringify(body),
});

const postToAll = (message: Post, addresses: readonly LookupAddress[]): Promise<PostReply> => {
  const { promise, resolve } = Promise.withResolvers<PostReply>();
  const [url, request] = [new URL(message.url), requestOf(message)];
  const taken = { kind: 'taken', body: '' } as const;
  const replies = addresses.map(async (address): Promise<PostReply> => {
    try {
      const { statusCode = 0, headers } = await postTo(url, address, request);
      if (statusCode >= 300) return refused(statusCode, headers['retry-after'] ?? null);
      setTimeout(resolve, STRAGGLER_MS, taken).unref();
      return taken;
    } catch (error) {
      return failed(codeOf(error));
    }
  });
  void Promise.all(replies).then((all) =>
    resolve(all.includes(taken) ? taken : (all[0] as PostReply)),
  );
  return promise;
};

/** Sends a message. A redirect is not followed: it may lead to another host, with the secrets of this one. */
export const post = async (message: Post): Promise<PostReply> => {
  const { url, toEveryAddress, quoteWithout } = message;
  try {
    const addresses = toEveryAddress ? await addressesOf(new URL(url).hostname) : [];
    if (addresses.length > 1) return await postToAll(message, addresses);
    const response = await fetch(url, {
      method: 'POST',
      redirect: 'manual',
      ...requestOf(message),
    });
    if (response.ok)
      return { kind: 'taken', body: await readBody(response), status: response.status };
    if (quoteWithout !== undefined)
      return refused(response.status, null, quoted(await readBody(response), quoteWithout));
    await response.body?.cancel();
    return refused(response.status, response.headers.get('retry-after'));
  } catch (error) {
    return failed(codeOf(error));
  }
};

/** Reads the thread of a reply, and a refusal that came with status 200. */
export const readReply = (
  format: NotificationFormat,
  { url, authorization }: Post,
  reply: PostReply,
): PostReply & { readonly thread?: string } => {
  if (reply.kind === 'failed') return reply;
  try {
    return { ...reply, thread: format.threadOf?.(reply.body) ?? '' };
  } catch (error) {
    // The end of a webhook's URL is its secret.
    const secrets = [...secretsOfHeader(authorization), url.split('/').at(-1) ?? ''];
    return failed(redact((error as Error).message, secrets));
  }
};

/**
 * Creates a notifier that reads the receivers file on every call, so that changes apply immediately. While the file is
 * unreadable or invalid, the previous version stays in use.
 * @param onError called once for each new error
 */
export const createNotifier = (
  path: string,
  onError: (message: string) => void,
  {
    consoleUrl = '',
    kinds,
  }: { readonly consoleUrl?: string; readonly kinds?: readonly string[] } = {},
): Notifier => {
  let text = '';
  let fault = '';
  let now = NO_RECEIVERS;
  return {
    post,
    consoleUrl,
    get fault() {
      return fault;
    },
    receivers: async () => {
      try {
        const next = legacyHookDecode(await readFile(path));
        if (next !== text) now = parseReceivers(next, kinds);
        text = next;
        fault = '';
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (fault !== (code ?? message)) onError(code ?? message);
        fault = code ?? message;
      }
      return now;
    },
  };
};
