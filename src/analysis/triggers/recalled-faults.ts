// SPDX-License-Identifier: Apache-2.0
/**
 * Faults that an earlier process found. A detector that starts during one learns it as usual, or has not seen its
 * next occurrence yet, so its all-clear is withheld until telemetry shows the end by the values that were recorded.
 * A recalled fault never fires: no action rests on a record alone.
 */

import type { OpenFault, RecordedFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** After this time, even a detector that saw the fault begin has learned it as the baseline. */
const NEW_BASELINE_MS = 3 * 86_400_000;

/** Returns whether a fault has ended. Called once in each evaluation. */
type Check<Input> = (input: Input, nowMs: UnixMs) => boolean;

interface Recalled<Input> {
  readonly fault: RecordedFault;
  /** `null`: the fault has ended, or this detector has seen it itself. */
  check: Check<Input> | null;
}

/** The id of the fault that came with restored state. */
const RESTORED = '';

/** The recalled faults of one detector and one workload. */
export class RecalledFaults<Input> {
  readonly #checkOf: (fault: RecordedFault) => Check<Input> | null;
  #all = new Map<string, Recalled<Input>>();

  /** @param checkOf returns `null` for a fault of another detector */
  constructor(checkOf: (fault: RecordedFault) => Check<Input> | null) {
    this.#checkOf = checkOf;
  }

  /** Syncs with the open Incidents. @param firedMs when the detector itself last fired */
  follow(faults: readonly OpenFault[], firedMs: UnixMs): void {
    if (faults.length + this.#all.size === 0) return;
    const restored = this.#all.get(RESTORED);
    this.#all = new Map(
      faults.map((fault) => [
        fault.id,
        this.#all.get(fault.id) ?? {
          fault,
          check: firedMs >= fault.sinceMs ? null : this.#checkOf(fault),
        },
      ]),
    );
    if (restored?.check) this.#all.set(RESTORED, restored);
  }

  /** The fault that came with restored state, until it has ended. */
  get restored(): RecordedFault | undefined {
    const { fault, check } = this.#all.get(RESTORED) ?? {};
    return check ? fault : undefined;
  }

  restore(fault: RecordedFault): void {
    this.#all.set(RESTORED, { fault, check: this.#checkOf(fault) ?? (() => true) });
  }

  /** Runs the checks. @returns a fault that has not been seen to end */
  lasting(input: Input, isFine: boolean, nowMs: UnixMs): RecordedFault | undefined {
    let lasting: RecordedFault | undefined;
    for (const each of this.#all.values()) {
      if (each.check === null) continue;
      const isOver = each.check(input, nowMs) || nowMs - each.fault.sinceMs > NEW_BASELINE_MS;
      if (isOver && isFine) each.check = null;
      else lasting ??= each.fault;
    }
    return lasting;
  }
}
