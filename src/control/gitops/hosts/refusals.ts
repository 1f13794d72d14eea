// SPDX-License-Identifier: Apache-2.0
/** What a response with an error status means: its reason, and whether and when to try again. Pure. */
import { redact } from '../../../base/domain/text/redact.ts';
import { at } from '../../../kubernetes/objects/raw-json.ts';
import { GitHostError } from '../git-host.ts';
import { rateLimitOf } from './rate-limit.ts';

const MAX_REASON = 400;
/** The least that GitHub asks for after a secondary rate limit, which may come without any header. */
const SECONDARY_LIMIT_MS = 60_000;
const RATE_LIMITED = /rate limit|abuse detection|too quickly/i;
/** Statuses with which hosts enforce their rules on a write. After 401 or 404, a new token may help. */
const FINAL = new Set([400, 403, 405, 409, 410, 413, 422, 423, 451]);
/** An earlier attempt has arrived late, or the branch has moved; the next attempt sees that. */
const OVERTAKEN = /already exists|does not match \[|deadline exceeded/i;

const HINTS: Readonly<Record<number, string>> = {
  401: 'the token is invalid or has expired',
  403: 'the token lacks a permission',
  404: 'the repository does not exist, or the token has no access to it',
};

/** A refusal that holds for every user of the token. */
export class RateLimitError extends GitHostError {}

/** GitHub has a list of `errors`; GitLab's `message` may be a list, or lists by field. */
const textsOf = (value: unknown, depth = 0): readonly string[] => {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null || depth > 3) return [];
  return textsOf(at(value, 'message'), depth + 1).length > 0
    ? textsOf(at(value, 'message'), depth + 1)
    : [
        Object.values(value)
          .flatMap((each) => textsOf(each, depth + 1))
          .join(' '),
      ];
};

/** Anything but JSON is the page of a proxy, and is not quoted. */
const reasonOf = (text: string, secrets: readonly string[]): string => {
  try {
    const body: unknown = JSON.parse(text);
    const parts = ['message', 'errors', 'error', 'error_description'].flatMap((field) =>
      textsOf(at(body, field)),
    );
    return redact(parts.filter(Boolean).join('; '), secrets)
      .replaceAll(/[\s\p{C}]+/gu, ' ')
      .trim()
      .slice(0, MAX_REASON);
  } catch {
    return '';
  }
};

/** How long a host asks us to wait; `null` if it does not. */
const waitOf = ({ status, headers }: Response, reason: string, nowMs: number): number | null => {
  const after = headers.get('retry-after');
  if (after !== null)
    return (/^\d+$/.test(after) ? Number(after) * 1_000 : Date.parse(after) - nowMs) || 0;
  const limit = rateLimitOf(headers);
  if (limit?.remaining === 0) return limit.resetMs - nowMs;
  const isLimited = status === 429 || ([403, 422].includes(status) && RATE_LIMITED.test(reason));
  return isLimited ? SECONDARY_LIMIT_MS : null;
};

/** Builds the error for a response. @param text its body */
export const refusalOf = (
  response: Response,
  text: string,
  request: {
    readonly isWrite: boolean;
    readonly secrets: readonly string[];
    readonly nowMs: number;
  },
): GitHostError => {
  const { status } = response;
  const reason = reasonOf(text, request.secrets);
  const say = (hint: string | undefined): string =>
    `the Git host answered HTTP ${status}${hint ? ` (${hint})` : ''}${reason && `: ${reason}`}`;
  if (status < 400)
    return new GitHostError(say('redirects are not followed, so configure the final URL'));
  const waitMs = waitOf(response, reason, request.nowMs);
  if (waitMs !== null)
    return status < 500
      ? new RateLimitError(say('its rate limit is reached'), { waitMs })
      : new GitHostError(say(undefined), { waitMs });
  const isFinal = request.isWrite && FINAL.has(status) && !OVERTAKEN.test(reason);
  // With a reason, a 403 may as well be a rule of the repository.
  return new GitHostError(say(status === 403 && reason !== '' ? undefined : HINTS[status]), {
    isFinal,
  });
};
