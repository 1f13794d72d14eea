// SPDX-License-Identifier: Apache-2.0
/** Finds the one replica that a cause names. If there is such a pod, a restart goes to that pod or to none. */

import { failsMoreThanOnePod, NOT_BY_POD } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { Decision } from '../model.ts';

/** Returns the uid of the one replica of a workload that a lead, or a confirmed cause, names. That pod may be gone. */
export const namedPodUid = (
  decision: Decision | undefined,
  workload: WorkloadRef,
): string | undefined => {
  if (!decision?.fault || !(restsOnLead(decision.check) || isSure(decision.fault)))
    return undefined;
  const [{ party, podUid }] = decision.fault.suspects;
  return party.workload?.uid === workload.uid ? (podUid ?? undefined) : undefined;
};

/**
 * Returns whether more requests fail than one pod serves. Then one replica makes its peers fail, or several have the
 * fault.
 */
export const failsBeyondOnePod = ({ measures }: Evidence, podCount: number): boolean =>
  NOT_BY_POD in measures && failsMoreThanOnePod(measures['errorShare'] ?? 0, podCount);
