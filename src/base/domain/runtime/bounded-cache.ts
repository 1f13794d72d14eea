// SPDX-License-Identifier: Apache-2.0
/** Maps and caches with a size limit, so that no input can make the operator's memory grow without bound. */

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
    this.#keys.set(namespace, (this.#keys.get(namespace) ?? new Set<string>()).add(key));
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

/** Remembers results that are expensive to compute, up to a total weight; the oldest go first. */
export class BoundedCache<Value extends object, Key = string> {
  readonly #maxWeight: number;
  readonly #weigh: (value: Value) => number;
  readonly #keptShare: number;
  readonly #values = new Map<Key, Value>();
  #weight = 0;

  /**
   * @param weigh returns the weight of a value. By default each weighs 1, so `maxWeight` is the number of entries.
   * @param keptShare the fraction of `maxWeight` that is left after an eviction. Evicting many entries at once is faster,
   * because finding the oldest entry of a Map gets slower with each entry that is deleted.
   */
  constructor(maxWeight: number, weigh: (value: Value) => number = () => 1, keptShare = 0.75) {
    this.#maxWeight = maxWeight;
    this.#weigh = weigh;
    this.#keptShare = keptShare;
  }

  peek(key: Key): Value | undefined {
    return this.#values.get(key);
  }

  /** Returns the remembered value, or computes it. If `compute` throws, nothing is remembered. */
  get(key: Key, compute: () => Value): Value {
    const known = this.#values.get(key);
    if (known !== undefined) return known;
    const value = compute();
    this.#values.set(key, value);
    this.#weight += this.#weigh(value);
    if (this.#weight > this.#maxWeight) this.#evict();
    return value;
  }

  #evict(): void {
    for (const [key, value] of this.#values) {
      if (this.#weight <= this.#keptShare * this.#maxWeight) return;
      this.#values.delete(key);
      this.#weight -= this.#weigh(value);
    }
  }
}
