// SPDX-License-Identifier: Apache-2.0
import type { MonoMs } from '../../base/domain/clock.ts';

const PAUSE_MS = 10_000;

/**
 * What other policies of a namespace do shows in a status only through shared budgets, which no guard reads there. While
 * many act, every status of the namespace would be computed again each second. So their changes count once in a while.
 */
export class OthersChanges {
  readonly #seen = new Map<string, { readonly lists: readonly unknown[]; readonly atMs: MonoMs }>();

  /** Returns a value that changes with the lists: at once after a quiet time, and then at most every ten seconds. */
  of(namespace: string, lists: readonly unknown[], nowMs: MonoMs): unknown {
    const before = this.#seen.get(namespace);
    const isSame = before?.lists.every((each, at) => each === lists[at]) === true;
    if (before !== undefined && (isSame || nowMs - before.atMs < PAUSE_MS)) return before;
    const now = { lists, atMs: before === undefined ? Number.NEGATIVE_INFINITY : nowMs };
    this.#seen.set(namespace, now);
    return now;
  }

  /** Forgets the namespaces without policies. */
  retain(namespaces: ReadonlySet<string>): void {
    for (const each of this.#seen.keys()) if (!namespaces.has(each)) this.#seen.delete(each);
  }
}
