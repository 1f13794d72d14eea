// SPDX-License-Identifier: Apache-2.0

/**
 * Keeps one of several watched namespaces from the loop until all its lists are in. So a namespace that was deleted, or
 * whose Role is missing, can be left out without stopping the others; and the loop never sees its ReplicaHolds
 * without its policies.
 */
export class NamespaceGate {
  readonly #waiting: (() => void)[] = [];
  readonly #forbidden = Promise.withResolvers<void>();
  #state: 'listing' | 'forbidden' | 'open' = 'listing';

  /** `forbidden`: the API server refused a list. The watches keep trying, and it opens when they succeed. */
  get state(): 'listing' | 'forbidden' | 'open' {
    return this.#state;
  }

  /** Resolves when a list was forbidden. */
  get forbidden(): Promise<void> {
    return this.#forbidden.promise;
  }

  /** Has something done when it opens. */
  onOpen(run: () => void): void {
    this.#waiting.push(run);
  }

  /** Notes that a list was forbidden. */
  forbid(): void {
    if (this.#state === 'listing') this.#state = 'forbidden';
    this.#forbidden.resolve();
  }

  /** Lets the loop see the namespace. */
  open(): void {
    this.#state = 'open';
    for (const run of this.#waiting.splice(0)) run();
  }
}
