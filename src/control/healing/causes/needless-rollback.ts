// SPDX-License-Identifier: Apache-2.0
/** What an Incident says when its rollback did not help. Pure. */
import type { HealingAction } from '../../../api/healing-action.ts';
import { beganAtMs, subjectKey } from '../../../base/domain/evidence.ts';
import { actionIdOf } from '../../../kubernetes/objects/healing-action.ts';
import { MAX_MESSAGE } from '../../incidents/status.ts';
import type { FaultCase } from './cases.ts';

/** Finds a rollback that has finished and was verified, while a symptom from before it still fires. */
export const needlessRollback = (
  actions: readonly HealingAction[],
  found: FaultCase | null,
): HealingAction | undefined =>
  actions.findLast((record) => {
    const { phase, reason, verification } = record.status ?? {};
    const finishedMs = Date.parse(verification?.startedAt ?? '');
    return (
      actionIdOf(record) === 'rollback' &&
      (reason === 'Ineffective' || phase === 'Inconclusive') &&
      found?.symptoms.some(
        (each) => subjectKey(each) === record.spec.workload.uid && beganAtMs(each) < finishedMs,
      ) === true
    );
  });

/** Ends the message of an Incident with the admission, and with how to bring the release back. */
export const withMistake = (message: string, rollback: HealingAction | undefined): string => {
  if (rollback === undefined) return message.slice(0, MAX_MESSAGE);
  const { undoCommand } = rollback.spec;
  const advice = undoCommand === undefined ? 'deploy it again' : `run: ${undoCommand}`;
  const admission = `; the rollback did not help, so the release was not the cause. To bring it back, ${advice}`;
  return message.replace(admission, '').slice(0, MAX_MESSAGE - admission.length) + admission;
};
