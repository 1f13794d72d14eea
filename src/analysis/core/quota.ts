// SPDX-License-Identifier: Apache-2.0

/** Who is charged for an entry of a table that namespaces share. */
export interface Tenant {
  /** A namespace, or those of a restricted sender joined by commas. Empty: all that is in no watched namespace. */
  readonly name: string;
  /** It may hold this many times what is still free. */
  readonly factor: number;
}

/** Three quarters: one namespace is often most of a cluster. */
export const namespaceTenant = (name: string): Tenant => ({ name, factor: 3 });

/** The capacity of a table in which one namespace can have this many entries. */
export const withReserve = (entries: number): number => Math.floor((4 * entries) / 3);

/** For telemetry of no known namespace. A restricted sender gets one share for each of its namespaces. */
export const senderTenant = (saidBy: string | undefined): Tenant =>
  saidBy === undefined
    ? { name: '', factor: Number.POSITIVE_INFINITY }
    : { name: saidBy, factor: saidBy.split(',').length };

/**
 * A capacity that tenants share by dynamic thresholds: a tenant may hold only a multiple of what is still free. So
 * however many take all that they can, something is left for the next.
 * Source: A. Choudhury and E. Hahne, "Dynamic queue length thresholds for shared-memory packet switches".
 */
export class Quota {
  readonly #held = new Map<string, number>();
  readonly #refused = new Map<string, Tenant>();
  readonly #scale: number;
  #free: number;

  /** @param scale multiplies the factor of every tenant */
  constructor(capacity: number, scale = 1) {
    this.#scale = scale;
    this.#free = capacity;
  }

  get free(): number {
    return this.#free;
  }

  /** How many hold anything. */
  get tenants(): number {
    return this.#held.size;
  }

  heldBy(name: string): number {
    return this.#held.get(name) ?? 0;
  }

  /** Takes units, or releases them if negative. */
  add(name: string, units: number): void {
    this.#free -= units;
    const held = this.heldBy(name) + units;
    if (held > 0) this.#held.set(name, held);
    else this.#held.delete(name);
  }

  /** Whether a tenant may take some units. A refusal is noted for {@link exceeded}. */
  has(tenant: Tenant, units = 1): boolean {
    if (this.#hasRoom(tenant, units)) return true;
    this.#refused.set(tenant.name, tenant);
    return false;
  }

  /** Takes one unit if the tenant may. */
  take(tenant: Tenant): boolean {
    const hasRoom = this.has(tenant);
    if (hasRoom) this.add(tenant.name, 1);
    return hasRoom;
  }

  giveBack({ name }: Tenant, units = 1): void {
    this.add(name, -units);
  }

  /** The tenants that were refused since the last call, or earlier and have had no room since. */
  exceeded(): readonly string[] {
    const all = [...this.#refused.values()];
    for (const tenant of all) if (this.#hasRoom(tenant, 1)) this.#refused.delete(tenant.name);
    return all.map(({ name }) => name);
  }

  #hasRoom({ name, factor }: Tenant, units: number): boolean {
    return this.#free >= units && this.heldBy(name) < this.#scale * factor * this.#free;
  }
}
