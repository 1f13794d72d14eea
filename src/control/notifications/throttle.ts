// SPDX-License-Identifier: Apache-2.0
import { nextBackoffMs } from '../../base/domain/backoff.ts';
import type { Clock, MonoMs } from '../../base/domain/clock.ts';
import type { PostReply } from './notification.ts';

const BACKOFF = { firstMs: 5_000, maxMs: 300_000 };
/** Caps the Retry-After of a receiver. */
const MAX_RETRY_AFTER_MS = 3_600_000;

/**
 * Rate limit and backoff for one receiver. A failure pauses only the namespace whose message failed. The whole receiver
 * is paused only if it sends Retry-After.
 */
export class ReceiverThrottle {
  readonly #clock: Clock;
  readonly #backoffs = new Map<string, { readonly ms: number; readonly untilMs: MonoMs }>();
  #pausedUntilMs: MonoMs = Number.NEGATIVE_INFINITY;
  #freeAtMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether messages of a namespace must wait. */
  isPaused(namespace: string): boolean {
    const untilMs = this.#backoffs.get(namespace)?.untilMs ?? Number.NEGATIVE_INFINITY;
    return this.#clock.monoMs() < Math.max(untilMs, this.#pausedUntilMs);
  }

  /** Waits for the next free slot. Each namespace queues one message at a time, so namespaces alternate. */
  async turn(gapMs: number, signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monoMs();
    const atMs = Math.max(nowMs, this.#freeAtMs);
    this.#freeAtMs = atMs + gapMs;
    if (atMs > nowMs) await this.#clock.sleep(atMs - nowMs, signal);
  }

  /** Updates the backoff after a response. */
  note(namespace: string, reply: PostReply): void {
    if (reply.kind === 'taken') {
      this.#backoffs.delete(namespace);
      return;
    }
    const nowMs = this.#clock.monoMs();
    const ms = nextBackoffMs(BACKOFF, this.#backoffs.get(namespace)?.ms);
    this.#backoffs.set(namespace, { ms, untilMs: nowMs + ms });
    const askedMs = Math.min(MAX_RETRY_AFTER_MS, reply.retryAfterMs ?? 0);
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, nowMs + askedMs);
  }

  /** Forgets the other namespaces. */
  retain(namespaces: ReadonlySet<string>): void {
    for (const each of this.#backoffs.keys())
      if (!namespaces.has(each)) this.#backoffs.delete(each);
  }
}
