// SPDX-License-Identifier: Apache-2.0
/** Maps with a size limit, so that no input can make the operator's memory grow without bound. */

/** Deletes the entries that were inserted first, until at most `max` are left. */
export const dropOldest = <Key>(entries: Map<Key, unknown> | Set<Key>, max: number): void => {
  while (entries.size > max) entries.delete(entries.keys().next().value as Key);
};

/** Sets an entry and makes it the newest, in a map that keeps at most `max`. */
export const setNewest = <Key, Value>(
  map: Map<Key, Value>,
  key: Key,
  value: Value,
  max: number,
): void => {
  map.delete(key);
  map.set(key, value);
  dropOldest(map, max);
};

/** A bounded map that namespaces share. When it is full, the namespace with the most entries loses its oldest. */
export class FairMap<Value> {
  readonly #max: number;
  readonly #entries = new Map<string, { readonly namespace: string; readonly value: Value }>();
  /** The keys of each namespace, oldest first. */
  readonly #keys = new Map<string, Set<string>>();

  constructor(max: number) {
    this.#max = max;
  }

  get(key: string): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  *entries(): Generator<readonly [string, Value]> {
    for (const [key, { value }] of this.#entries) yield [key, value];
  }

  /** Sets an entry and makes it the newest. */
  set(namespace: string, key: string, value: Value): void {
    this.delete(key);
    this.#entries.set(key, { namespace, value });
    this.#keys.getOrInsert(namespace, new Set()).add(key);
    if (this.#entries.size <= this.#max) return;
    const largest = [...this.#keys.values()].reduce((a, b) => (b.size > a.size ? b : a));
    const [oldest = ''] = largest;
    this.delete(oldest);
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    this.#entries.delete(key);
    const keys = this.#keys.get(entry.namespace);
    keys?.delete(key);
    if (keys?.size === 0) this.#keys.delete(entry.namespace);
  }
}
