// SPDX-License-Identifier: Apache-2.0

const NOTHING: readonly never[] = [];

/**
 * Stores the parsed objects of one collection by namespace and name. Lists are built on demand and cached
 * until an object in them changes, so a round without changes builds none.
 */
export class ObjectStore<T> {
  readonly #namespaces = new Map<string, Map<string, T>>();
  readonly #lists = new Map<string, readonly T[]>();
  #all: readonly T[] | null = null;

  /** Reads one object; `undefined`: it is not here. */
  get(namespace: string, name: string): T | undefined {
    return this.#namespaces.get(namespace)?.get(name);
  }

  /** Stores an object, or deletes it for `null`. @returns the previous object */
  set(namespace: string, name: string, value: T | null): T | undefined {
    const objects = this.#namespaces.get(namespace) ?? new Map<string, T>();
    const before = objects.get(name);
    if (value === null && before === undefined) return undefined;
    if (value === null) objects.delete(name);
    else objects.set(name, value);
    if (objects.size === 0) this.#namespaces.delete(namespace);
    else this.#namespaces.set(namespace, objects);
    this.#lists.delete(namespace);
    this.#all = null;
    return before;
  }

  /** The namespaces that have objects. */
  namespaces(): readonly string[] {
    return [...this.#namespaces.keys()];
  }

  /** Lists the objects of one namespace, or of all. */
  list(namespace?: string): readonly T[] {
    if (namespace === undefined) {
      this.#all ??= [...this.#namespaces.values()].flatMap((each) => [...each.values()]);
      return this.#all;
    }
    const known = this.#lists.get(namespace);
    if (known !== undefined) return known;
    const objects = this.#namespaces.get(namespace);
    if (objects === undefined) return NOTHING;
    const list = [...objects.values()];
    this.#lists.set(namespace, list);
    return list;
  }
}
