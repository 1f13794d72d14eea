// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the leads of a fault are followed. Clients can write into logs, so leads count only where the earlier
 * steps have found where a workload fails, but not why. pass.ts calls `leadsToFollow` just before `checkLeads`.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Candidate } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { beganWithPods, cameWith } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import type { Weighing } from '../changes/weighing.ts';
import { detectsFailures } from '../faults/cases.ts';
import { hasOwnReason } from '../faults/outages.ts';
import type { Fault, Leads, Surroundings } from '../model.ts';
import { leadsOf } from './leads.ts';
import { clientOf, isWithoutReason } from './surroundings.ts';

/** What the steps `changes` and `leads` read about one Incident. */
export interface DecisionFacts {
  /** The verdicts on the recent changes. */
  readonly weighing?: Weighing | undefined;
  /** The verdict on the last release, if that is a suspect. */
  readonly verdict?: CauseVerdict | undefined;
  /** Without it, no lead is followed. */
  readonly around?: Surroundings | undefined;
  readonly actions?: readonly HealingAction[];
}

const cameWithFault = (suspect: Candidate, { fault }: Weighing): boolean =>
  cameWith(suspect.change, fault) || beganWithPods(suspect, fault);

/** Changes that did not arrive with the fault are suspected only for lack of anything better. */
export const noSuspectCameWithFault = (weighing: Weighing): boolean =>
  weighing.suspects.length > 0 && !weighing.suspects.some((each) => cameWithFault(each, weighing));

/** Returns whether the earlier steps have left open why the workload fails. The first rule that applies decides. */
export const isReasonOpen = (fault: Fault, { weighing, verdict }: DecisionFacts): boolean => {
  const { disturbance, symptoms } = fault;
  // The only symptom is that successful responses have stopped, and no change came before that.
  if (symptoms.every(({ outage }) => outage?.isUnexplained)) return true;
  // Kubernetes gives the reason, such as a missing image.
  if (hasOwnReason(fault)) return false;
  // The rollout that is blamed only restarted the pods, which does not say why they fail.
  const isOnlyRestarted = weighing?.isOnlyRestarted || verdict?.check === 'SameContainers';
  if (isOnlyRestarted && !weighing?.conclusion.cause) return true;
  if (disturbance === null) return true;
  const [{ kind, isSlightDelay }] = disturbance.suspects;
  if (isWithoutReason(kind)) return true;
  // Any other kind that is no change names a reason, such as a lack of memory. The exception is a delay that is too
  // slight to explain why requests fail.
  if (!isCausedByChange(kind)) return isSlightDelay === true && symptoms.some(detectsFailures);
  // A change is blamed. That settles the reason if it is confirmed, or if it is a release, whose verdict decides.
  if (isSure(disturbance) || verdict !== undefined) return false;
  return weighing !== undefined && noSuspectCameWithFault(weighing);
};

/** Returns `undefined` if the reason is known, or if the failing workload is in another namespace. */
export const leadsToFollow = (
  namespace: string,
  fault: Fault,
  facts: DecisionFacts,
): Leads | undefined => {
  const { around, actions = [] } = facts;
  const client = clientOf(fault);
  if (!around || client?.namespace !== namespace || !isReasonOpen(fault, facts)) return undefined;
  // A new pod of the client was no better. A trial of a higher limit does not count, because it tested the limit.
  const wasTried = actions.some(
    ({ spec, status }) =>
      spec.workload.uid === client.uid &&
      !spec.raisedLimit &&
      status?.trial?.verdict === 'NotBetter',
  );
  const { weighing } = facts;
  const isJustDeployed = weighing?.suspects.some(
    (each) =>
      each.workload.uid === client.uid &&
      (each.change.kind === 'Release' || isDeployTool(each.change.manager)) &&
      cameWithFault(each, weighing),
  );
  return { ...leadsOf(fault, client, around, wasTried), ...(isJustDeployed && { isJustDeployed }) };
};
