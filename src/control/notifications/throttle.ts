// SPDX-License-Identifier: Apache-2.0
import { nextBackoffMs } from '../../base/domain/runtime/backoff.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import type { PostReply, RateLimit } from './notification.ts';

const BACKOFF = { firstMs: 5_000, maxMs: 300_000 };
/** Caps the Retry-After of a receiver. */
const MAX_RETRY_AFTER_MS = 3_600_000;
/** One namespace gets this part of a rate with bursts. The rest lets the message of another go out at once. */
const NAMESPACE_SHARE = 0.75;
const NEVER: MonoMs = Number.NEGATIVE_INFINITY;

/** A token bucket, kept as the time at which it is full again. */
class Bucket {
  readonly #rate: RateLimit;
  #fullAtMs = NEVER;

  constructor(rate: RateLimit) {
    this.#rate = rate;
  }

  /** When the next message may be sent. */
  get freeAtMs(): MonoMs {
    return this.#fullAtMs - (this.#rate.burst - 1) * this.#rate.gapMs;
  }

  take(atMs: MonoMs): void {
    this.#fullAtMs = Math.max(atMs, this.#fullAtMs) + this.#rate.gapMs;
  }
}

/**
 * Rate limit and backoff for one receiver. A failure pauses only the namespace whose message failed. The whole receiver
 * is paused only if it asks for that.
 */
export class ReceiverThrottle {
  readonly #clock: Clock;
  readonly #rate: RateLimit;
  readonly #bucket: Bucket;
  readonly #shares = new Map<string, Bucket>();
  readonly #backoffs = new Map<string, { readonly ms: number; readonly untilMs: MonoMs }>();
  #pausedUntilMs = NEVER;

  constructor(clock: Clock, rate: RateLimit = { gapMs: 0, burst: 1 }) {
    this.#clock = clock;
    this.#rate = rate;
    this.#bucket = new Bucket(rate);
  }

  /** Whether messages of a namespace must wait. */
  isPaused(namespace: string): boolean {
    const untilMs = Math.max(
      this.#backoffs.get(namespace)?.untilMs ?? NEVER,
      this.#shares.get(namespace)?.freeAtMs ?? NEVER,
      this.#pausedUntilMs,
    );
    return this.#clock.monoMs() < untilMs;
  }

  /** Waits for the next free slot. Each namespace queues one message at a time, so namespaces alternate. */
  async turn(signal: AbortSignal): Promise<void> {
    const nowMs = this.#clock.monoMs();
    const atMs = Math.max(nowMs, this.#bucket.freeAtMs);
    this.#bucket.take(atMs);
    if (atMs > nowMs) await this.#clock.sleep(atMs - nowMs, signal);
  }

  /** Counts a message against its namespace, and updates the backoff. @param isFinal a failure is not retried */
  note(namespace: string, reply: PostReply, isFinal: boolean): void {
    const nowMs = this.#clock.monoMs();
    this.#charge(namespace, nowMs);
    if (reply.kind === 'taken' || isFinal) {
      this.#backoffs.delete(namespace);
      return;
    }
    const ms = nextBackoffMs(BACKOFF, this.#backoffs.get(namespace)?.ms);
    this.#backoffs.set(namespace, { ms, untilMs: nowMs + ms });
    const askedMs = reply.retryAfterMs ?? (reply.status === 429 ? this.#rate.pauseMs : 0) ?? 0;
    this.#pausedUntilMs = Math.max(
      this.#pausedUntilMs,
      nowMs + Math.min(MAX_RETRY_AFTER_MS, askedMs),
    );
  }

  #charge(namespace: string, nowMs: MonoMs): void {
    const { gapMs, burst } = this.#rate;
    if (burst === 1) return;
    const share = this.#shares.getOrInsertComputed(
      namespace,
      () =>
        new Bucket({ gapMs: gapMs / NAMESPACE_SHARE, burst: Math.floor(burst * NAMESPACE_SHARE) }),
    );
    share.take(nowMs);
  }

  /** Ends every pause after a failure. */
  resume(): void {
    this.#backoffs.clear();
    this.#pausedUntilMs = NEVER;
  }

  /** Forgets the other namespaces. */
  retain(namespaces: ReadonlySet<string>): void {
    for (const table of [this.#backoffs, this.#shares])
      for (const each of table.keys()) if (!namespaces.has(each)) table.delete(each);
  }
}
