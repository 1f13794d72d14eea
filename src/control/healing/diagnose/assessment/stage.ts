// SPDX-License-Identifier: Apache-2.0
/**
 * Decides how far the response to an Incident has come, from its HealingActions. `Stage` in model.ts explains the four
 * results. hold.ts reads the stage to decide whether the reported cause may still change.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { beganAtMs, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isOpen,
  isOverwritten,
  isTrial,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { hasActed } from '../../../incidents/occurrences.ts';
import { isWorseHarm } from '../grouping/expiry.ts';
import type { IncidentCase, Stage } from '../model.ts';
import type { AssessmentInput } from './assessment.ts';

/**
 * Finds a rollback that did not help: its verification has ended, and a symptom from before the rollback still fires.
 */
export const needlessRollback = (
  actions: readonly HealingAction[],
  incidentCase: IncidentCase | null,
): HealingAction | undefined =>
  actions.findLast((action) => {
    if (!restoresTemplate(actionIdOf(action))) return false;
    const { phase, reason, verification } = action.status ?? {};
    if (reason !== 'Ineffective' && phase !== 'Inconclusive') return false;
    // The verification starts when the rollback has finished. Without that time this is NaN, and no symptom matches.
    const finishedMs = Date.parse(verification?.startedAt ?? '');
    return (incidentCase?.symptoms ?? []).some(
      (symptom) =>
        subjectKey(symptom) === action.spec.workload.uid && beganAtMs(symptom) < finishedMs,
    );
  });

/** Returns whether an action commits the Incident to its diagnosis. */
const settlesDiagnosis = (
  action: HealingAction,
  diagnosis: IncidentDiagnosis | undefined,
): boolean => {
  // Another controller has overwritten the fix, so the diagnosis was never put to the test.
  if (isOverwritten(action)) return false;
  // A trial is only a guess, and commits to nothing until it has touched a pod.
  if (isTrial(action) && !hasActed(action)) return false;
  // While a fix for an unconfirmed cause awaits approval, the approver should still get a better diagnosis.
  const isUnconfirmed = diagnosis?.doubt !== undefined && diagnosis.release === undefined;
  if (isUnconfirmed && isAwaitingApproval(action)) return false;
  return isOpen(action) || phaseOf(action) === 'Simulated' || action.status?.actedAt !== undefined;
};

/** Returns the stage. The reasons to give up a diagnosis come first, because they apply even after an action. */
export const stageOf = (
  { update, reportedCase, actions }: AssessmentInput,
  diagnosis: IncidentDiagnosis | undefined,
): Stage => {
  if (update.isCauseOutdated) return 'refuted';
  // A rollback that did not help refutes a diagnosis that blames the release. Any other diagnosis is neither refuted
  // nor settled by it.
  if (needlessRollback(actions, reportedCase) !== undefined)
    return diagnosis?.cause?.kind === 'Rollout' ? 'refuted' : 'open';
  const hasLedToAction = actions.some((action) => settlesDiagnosis(action, diagnosis));
  if (reportedCase && diagnosis && isWorseHarm(reportedCase, diagnosis, hasLedToAction))
    return 'refuted';
  return hasLedToAction ? 'settled' : 'open';
};
