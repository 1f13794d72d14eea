// SPDX-License-Identifier: Apache-2.0
import { Quota } from '../../core/sender-quota.ts';

/** A quota at two levels: a workload may hold as much as is still free, and its namespace twice that. */
export class SharedMemory extends Quota {
  readonly #busy = new Map<string, Set<object>>();

  /** Returns how many more units a workload may take that holds some already. */
  spare(namespace: string, held: number): number {
    return Math.min((this.free - held) / 2, (2 * this.free - this.heldBy(namespace)) / 3);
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
}
