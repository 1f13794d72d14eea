// SPDX-License-Identifier: Apache-2.0
/**
 * The last step of pass.ts that can confirm the reported cause. A release that was only suspected becomes the confirmed
 * cause once its rollback has helped.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { actionIdOf, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { adviceFields } from '../../../incidents/text/advice.ts';
import { REVERT } from './advice.ts';

export const confirmByRollback = (
  diagnosis: IncidentDiagnosis,
  actions: readonly HealingAction[],
): IncidentDiagnosis => {
  // `rest` lacks the doubt, which is how the result confirms the cause.
  const { doubt, release, ...rest } = diagnosis;
  const hasHelped = actions.some(
    (each) => restoresTemplate(actionIdOf(each)) && phaseOf(each) === 'Succeeded',
  );
  if (doubt === undefined || release === undefined || !hasHelped) return diagnosis;
  const advice = adviceFields({ subject: rest.cause?.name, text: REVERT });
  return { ...rest, ...advice, release: { ...release, verdict: 'Cause', check: 'RollbackHelped' } };
};
