// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/**
 * State that is kept only while something reads it. Detectors and queries call {@link read}. Ingestion calls
 * {@link peek}, so telemetry that nobody queries costs one lookup and no memory.
 */
export class OnDemand<Key, Value> {
  readonly #keptMs: number;
  readonly #entries = new Map<Key, { readonly value: Value; readMs: UnixMs }>();

  /** @param keptMs how long an entry outlives its last read */
  constructor(keptMs: number) {
    this.#keptMs = keptMs;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** Finds or creates an entry, and renews it. */
  read(key: Key, nowMs: UnixMs, create: () => Value): Value {
    const known = this.#entries.get(key);
    if (known === undefined) return this.set(key, nowMs, create());
    known.readMs = nowMs;
    return known.value;
  }

  /** Creates or replaces an entry, and renews it. */
  set(key: Key, nowMs: UnixMs, value: Value): Value {
    this.#entries.set(key, { value, readMs: nowMs });
    return value;
  }

  /** Neither creates nor renews. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  delete(key: Key): void {
    this.#entries.delete(key);
  }

  /** In the order of their creation. */
  values(): Value[] {
    return Array.from(this.#entries.values(), ({ value }) => value);
  }

  /** Drops what has not been read for too long, and calls `visit` for each entry, dropped or not. */
  expire(nowMs: UnixMs, visit?: (value: Value, isDropped: boolean) => void): void {
    for (const [key, entry] of this.#entries) {
      // A clock that was set back must not keep an entry until it has caught up.
      if (entry.readMs - nowMs > this.#keptMs) entry.readMs = nowMs;
      const isDropped = nowMs - entry.readMs > this.#keptMs;
      if (isDropped) this.#entries.delete(key);
      visit?.(entry.value, isDropped);
    }
  }
}
