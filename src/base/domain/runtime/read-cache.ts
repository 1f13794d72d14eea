// SPDX-License-Identifier: Apache-2.0
import { dropOldest } from './bounded-cache.ts';
import type { Clock, MonoMs } from './clock.ts';

/** Keeps the results of reads for a time. Callers that arrive during a read share it. */
export class ReadCache<Value = unknown> {
  readonly #clock: Pick<Clock, 'monoMs'>;
  readonly #maxEntries: number;
  readonly #entries = new Map<string, { readonly result: Promise<Value>; untilMs: MonoMs }>();

  /** @param maxEntries if omitted, the owner must call {@link sweep} to bound the cache */
  constructor(clock: Pick<Clock, 'monoMs'>, maxEntries = Number.POSITIVE_INFINITY) {
    this.#clock = clock;
    this.#maxEntries = maxEntries;
  }

  /** Returns a result that is at most `ttlMs` old, counted from the start of its read. A failure is not cached. */
  get(key: string, ttlMs: number, read: () => Promise<Value>): Promise<Value> {
    const nowMs = this.#clock.monoMs();
    return this.#find(key) ?? this.#start(key, read, (isOk) => (isOk ? nowMs + ttlMs : nowMs));
  }

  /**
   * Limits the load on a server: a result or a failure is reused for `pauseMs` after the read has ended. All reads of
   * one key must have the same type.
   */
  throttle<T extends Value>(key: string, pauseMs: number, read: () => Promise<T>): Promise<T> {
    const cached = this.#find(key);
    if (cached === undefined) this.sweep();
    return (cached ?? this.#start(key, read, () => this.#clock.monoMs() + pauseMs)) as Promise<T>;
  }

  /** Removes expired entries. */
  sweep(): void {
    const nowMs = this.#clock.monoMs();
    for (const [key, { untilMs }] of this.#entries) if (nowMs >= untilMs) this.#entries.delete(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  #find(key: string): Promise<Value> | undefined {
    const entry = this.#entries.get(key);
    return entry !== undefined && this.#clock.monoMs() < entry.untilMs ? entry.result : undefined;
  }

  #start(
    key: string,
    read: () => Promise<Value>,
    expiry: (isOk: boolean) => MonoMs,
  ): Promise<Value> {
    const entry = { result: read(), untilMs: Number.POSITIVE_INFINITY };
    const end = (isOk: boolean) => (): void => {
      entry.untilMs = expiry(isOk);
    };
    entry.result.then(end(true), end(false));
    this.#entries.set(key, entry);
    dropOldest(this.#entries, this.#maxEntries);
    return entry.result;
  }
}
