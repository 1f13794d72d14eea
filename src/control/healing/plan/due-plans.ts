// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which plans of an offer are submitted in this pass. The root cause controller calls it after it has written
 * the status of the Incident. A fix waits for the status that explains it, and a refused fix waits for its backoff.
 */

import type { Incident } from '../../../api/incident.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import { FairMap } from '../../../base/domain/runtime/bounded-cache.ts';
import { isGivenUp } from '../../incidents/status.ts';
import type { HealingPorts } from '../ports.ts';
import type { Refusals } from './refusals.ts';
import type { Offer } from './remedy.ts';

/**
 * After this many failures, plans go ahead without the status: an Incident that cannot be written must not stop
 * healing.
 */
const MAX_FAILED_WRITES = 3;
const MAX_INCIDENTS = 1_024;

/**
 * Cuts the list at the first revert or trial, because an approver must be able to read their reasons in the Incident.
 */
const plansThatNeedNoStatus = (plans: readonly Plan[]): readonly Plan[] => {
  const index = plans.findIndex(({ revert, trial }) => revert ?? trial);
  return index < 0 ? plans : plans.slice(0, index);
};

export class DuePlans {
  readonly #clock: HealingPorts['clock'];
  readonly #refusals: Refusals;
  /** How often in a row the status could not be written, by the uid of the Incident. */
  readonly #failedWrites = new FairMap<number>(MAX_INCIDENTS);

  constructor(clock: HealingPorts['clock'], refusals: Refusals) {
    this.#clock = clock;
    this.#refusals = refusals;
  }

  /**
   * Returns the plans to submit now. There are none if the Incident has been handed over to a user, if its status could
   * not be written yet, or during the backoff after a refusal. It also counts the failed writes, so call it once for
   * each attempt to write the status.
   */
  afterWrite(incident: Incident, { plans, policy }: Offer, isWritten: boolean): readonly Plan[] {
    const failures = this.#countFailures(incident, isWritten);
    if (isGivenUp(incident.status)) return [];
    if (!isWritten && failures < MAX_FAILED_WRITES) return [];
    const possible = isWritten ? plans : plansThatNeedNoStatus(plans);
    const { name } = incident.metadata;
    // A remedy that was not on offer at the last refusal need not wait out that refusal's backoff.
    if (this.#refusals.isNewOffer(name, possible)) return possible;
    const nowMs = this.#clock.monoMs();
    return this.#refusals.isBackingOff(name, policy.metadata.generation, nowMs) ? [] : possible;
  }

  #countFailures({ metadata: { namespace, uid } }: Incident, isWritten: boolean): number {
    if (isWritten) {
      this.#failedWrites.delete(uid);
      return 0;
    }
    const failures = (this.#failedWrites.get(uid) ?? 0) + 1;
    this.#failedWrites.set(namespace, uid, failures);
    return failures;
  }
}
