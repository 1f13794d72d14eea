// SPDX-License-Identifier: Apache-2.0
import type { Clock, MonoMs } from '../../domain/clock.ts';

const MAX_ENTRIES = 1_024;

/** Shares a read among all screens and tabs while it runs, and for a while after. */
export class Recent {
  readonly #clock: Pick<Clock, 'monoMs'>;
  readonly #entries = new Map<string, { untilMs: MonoMs; readonly result: Promise<unknown> }>();

  constructor(clock: Pick<Clock, 'monoMs'>) {
    this.#clock = clock;
  }

  /** Returns the recent result of this key, or reads it. Each key must always be read as the same type. */
  get<T>(key: string, keepMs: number, read: () => Promise<T>): Promise<T> {
    const nowMs = this.#clock.monoMs();
    const known = this.#entries.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.result as Promise<T>;
    for (const [each, { untilMs }] of this.#entries)
      if (untilMs <= nowMs || this.#entries.size >= MAX_ENTRIES) this.#entries.delete(each);
    const result = read().finally(() => {
      entry.untilMs = this.#clock.monoMs() + keepMs;
    });
    const entry = { untilMs: Number.POSITIVE_INFINITY, result };
    this.#entries.set(key, entry);
    return result;
  }

  /** Forgets every result, as after a write. */
  clear(): void {
    this.#entries.clear();
  }
}
