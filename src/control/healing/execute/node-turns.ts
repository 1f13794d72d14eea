// SPDX-License-Identifier: Apache-2.0

/**
 * Admits the plans that take memory from one node one after the other, so that each counts the HealingActions of those
 * before it. Admitted together, they would see each other only in the check before their writes, and all be refused.
 */
export class NodeTurns {
  /** The last turn of each node, as long as it is in progress. */
  readonly #last = new Map<string, Promise<unknown>>();

  async run<T>(node: string, work: () => Promise<T>): Promise<T> {
    const turn = (this.#last.get(node) ?? Promise.resolve()).then(work, work);
    this.#last.set(node, turn);
    try {
      return await turn;
    } finally {
      if (this.#last.get(node) === turn) this.#last.delete(node);
    }
  }
}
