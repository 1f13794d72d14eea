// SPDX-License-Identifier: Apache-2.0
import type { Said } from '../../base/domain/service-graph.ts';

/**
 * A capacity that tenants share by dynamic thresholds: a tenant may hold no more than is still free. So one takes at
 * most half, and however many take all that they can, something is left for the next.
 * Source: A. Choudhury and E. Hahne, "Dynamic queue length thresholds for shared-memory packet switches".
 */
export class Quota {
  readonly #held = new Map<string, number>();
  #free: number;

  constructor(capacity: number) {
    this.#free = capacity;
  }

  get free(): number {
    return this.#free;
  }

  heldBy(tenant: string): number {
    return this.#held.get(tenant) ?? 0;
  }

  /** Takes units, or releases them if negative. */
  add(tenant: string | undefined, units: number): void {
    this.#free -= units;
    if (tenant === undefined) return;
    const held = this.heldBy(tenant) + units;
    if (held > 0) this.#held.set(tenant, held);
    else this.#held.delete(tenant);
  }

  /** Whether a sender may add an entry. It gets one share for each of its namespaces, or all if it is unrestricted. */
  has({ saidBy }: Said): boolean {
    if (saidBy === undefined) return this.#free > 0;
    return this.heldBy(saidBy) < this.#free * saidBy.split(',').length;
  }

  take({ saidBy }: Said): void {
    this.add(saidBy, 1);
  }

  giveBack({ saidBy }: Said): void {
    this.add(saidBy, -1);
  }
}
