// SPDX-License-Identifier: Apache-2.0
/** How far the response to an Incident has come. Pure. */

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
import { isApplied } from '../../../incidents/text/action.ts';
import { isWorseHarm } from '../grouping/expiry.ts';
import type { IncidentCase, Stage } from '../model.ts';
import type { AssessmentInput } from './assessment.ts';

/** Finds a rollback that has finished and was verified, while a symptom from before it still fires. */
export const needlessRollback = (
  actions: readonly HealingAction[],
  incidentCase: IncidentCase | null,
): HealingAction | undefined =>
  actions.findLast((record) => {
    const { phase, reason, verification } = record.status ?? {};
    const finishedMs = Date.parse(verification?.startedAt ?? '');
    return (
      restoresTemplate(actionIdOf(record)) &&
      (reason === 'Ineffective' || phase === 'Inconclusive') &&
      incidentCase?.symptoms.some(
        (each) => subjectKey(each) === record.spec.workload.uid && beganAtMs(each) < finishedMs,
      ) === true
    );
  });

export const stageOf = (
  { update, reportedCase, actions }: AssessmentInput,
  diagnosis: IncidentDiagnosis | undefined,
): Stage => {
  if (update.isCauseOutdated) return 'refuted';
  if (needlessRollback(actions, reportedCase) !== undefined)
    return diagnosis?.cause?.kind === 'Rollout' ? 'refuted' : 'open';
  const { doubt, release } = diagnosis ?? {};
  // The approver of an unconfirmed fix should see a better diagnosis.
  const isUnconfirmed = doubt !== undefined && release === undefined;
  const hasLedToAction = actions
    .filter((each) => !isOverwritten(each))
    .filter((each) => !isTrial(each) || isApplied(each))
    .filter((each) => !(isUnconfirmed && isAwaitingApproval(each)))
    .some(
      (each) => isOpen(each) || phaseOf(each) === 'Simulated' || each.status?.actedAt !== undefined,
    );
  if (reportedCase && diagnosis && isWorseHarm(reportedCase, diagnosis, hasLedToAction))
    return 'refuted';
  return hasLedToAction ? 'settled' : 'open';
};
