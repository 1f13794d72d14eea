// SPDX-License-Identifier: Apache-2.0
/** Divides the rate limit of one token among the namespaces that use it. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { GitHostError } from '../git-host.ts';

/** No host is waited for longer, whatever it asks for. */
export const MAX_WAIT_MS = 3_600_000;

/** Reads what is left of the rate limit; `null` if the host reports none. */
export const rateLimitOf = (
  headers: Headers,
): { readonly remaining: number; readonly resetMs: UnixMs } | null => {
  const header = (name: string) =>
    headers.get(`x-ratelimit-${name}`) ?? headers.get(`ratelimit-${name}`) ?? '';
  const remaining = header('remaining');
  return /^\d+$/.test(remaining)
    ? { remaining: Number(remaining), resetMs: Number(header('reset')) * 1_000 || 0 }
    : null;
};

/** A namespace stops when it has used as many requests as are left, so there are always some for the next one. */
export class RateLimit {
  readonly #isShared: boolean;
  readonly #used = new Map<string, number>();
  #remaining = Number.POSITIVE_INFINITY;
  #resetMs: UnixMs = 0;
  #reached = { message: '', untilMs: 0 };

  /** @param isShared whether the token is listed for more than one namespace */
  constructor(isShared: boolean) {
    this.#isShared = isShared;
  }

  /** @throws if the namespace may send no request now */
  check(namespace: string, nowMs: UnixMs): void {
    const { message, untilMs } = this.#reached;
    if (nowMs < untilMs) throw new GitHostError(message, { waitMs: untilMs - nowMs });
    const used = this.#used.get(namespace) ?? 0;
    if (this.#isShared && nowMs < this.#resetMs && used > this.#remaining)
      throw new GitHostError(
        `namespace ${namespace} has used its share of the Git host's rate limit, ${used} requests; the rest is kept for other namespaces`,
        { waitMs: this.#resetMs - nowMs },
      );
  }

  /** Counts a response. */
  count(namespace: string, headers: Headers, nowMs: UnixMs): void {
    const limit = rateLimitOf(headers);
    if (limit === null) return;
    if (nowMs >= this.#resetMs) this.#used.clear();
    this.#remaining = limit.remaining;
    this.#resetMs = Math.min(limit.resetMs, nowMs + MAX_WAIT_MS);
    this.#used.set(namespace, (this.#used.get(namespace) ?? 0) + 1);
  }

  /** Stops the requests of all namespaces: a host may ban a token that goes on. */
  reach({ message, waitMs }: GitHostError, nowMs: UnixMs): void {
    this.#reached = { message, untilMs: nowMs + Math.min(MAX_WAIT_MS, waitMs) };
  }
}
