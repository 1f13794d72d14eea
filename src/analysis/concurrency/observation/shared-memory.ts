// SPDX-License-Identifier: Apache-2.0

/**
 * Divides memory between workloads by dynamic thresholds, as `FairRoom` does: a workload may hold as much as is still
 * free, and a namespace twice that. So something is always left for another namespace.
 */
export class SharedMemory {
  readonly #byNamespace = new Map<string, number>();
  readonly #busy = new Map<string, Set<object>>();
  #free: number;

  constructor(units: number) {
    this.#free = units;
  }

  /** Returns how many more units a workload may take that holds some already. */
  spare(namespace: string, held: number): number {
    const ofNamespace = this.#byNamespace.get(namespace) ?? 0;
    return Math.min((this.#free - held) / 2, (2 * this.#free - ofNamespace) / 3);
  }

  /** Notes whether a workload sends much. @returns how many workloads of its namespace do */
  countBusy(namespace: string, workload: object, isBusy: boolean): number {
    const busy = this.#busy.get(namespace) ?? new Set();
    if (isBusy) busy.add(workload);
    else busy.delete(workload);
    if (busy.size > 0) this.#busy.set(namespace, busy);
    else this.#busy.delete(namespace);
    return busy.size;
  }

  /** Takes units, or gives them back if negative. */
  add(namespace: string, units: number): void {
    this.#free -= units;
    const held = (this.#byNamespace.get(namespace) ?? 0) + units;
    if (held > 0) this.#byNamespace.set(namespace, held);
    else this.#byNamespace.delete(namespace);
  }
}
