// SPDX-License-Identifier: Apache-2.0
import type { Said } from '../../domain/service-graph.ts';

/**
 * Divides the room of a table among those whose word its entries are. Senders that may speak for some
 * namespaces only get, for each of these, no more than is still free: one takes at most half, and however
 * many of them take all that they can, something is left for the next. Who may speak for all may take all.
 * Source: A. Choudhury and E. Hahne, "Dynamic queue length thresholds for shared-memory packet switches".
 */
export class FairRoom {
  readonly #max: number;
  readonly #taken = new Map<string, number>();
  #size = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** True when there is room for another entry. */
  has({ saidBy }: Said): boolean {
    const free = this.#max - this.#size;
    if (saidBy === undefined) return free > 0;
    return (this.#taken.get(saidBy) ?? 0) < free * saidBy.split(',').length;
  }

  /** Takes the room of one entry. */
  take({ saidBy }: Said): void {
    this.#size += 1;
    if (saidBy !== undefined) this.#taken.set(saidBy, (this.#taken.get(saidBy) ?? 0) + 1);
  }

  /** Gives the room of one entry back. */
  giveBack({ saidBy }: Said): void {
    this.#size -= 1;
    if (saidBy === undefined) return;
    const left = (this.#taken.get(saidBy) ?? 0) - 1;
    if (left > 0) this.#taken.set(saidBy, left);
    else this.#taken.delete(saidBy);
  }
}
