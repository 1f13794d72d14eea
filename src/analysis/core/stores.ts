// SPDX-License-Identifier: Apache-2.0
/** Returns the engine's one instance of a store class. */
export type Use = <Store extends object>(store: new (...args: never[]) => Store) => Store;

/** The stores of all modules that have started. Finding them by class spares the core a list of features. */
export class Stores {
  readonly #byClass = new Map<unknown, object>();

  add(stores: readonly object[]): void {
    for (const store of stores) this.#byClass.set(store.constructor, store);
  }

  readonly use: Use = (store) => {
    const found = this.#byClass.get(store);
    if (found instanceof store) return found;
    throw new Error(`no module provides ${store.name}: list its module earlier in registry.ts`);
  };
}
