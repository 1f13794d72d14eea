// SPDX-License-Identifier: Apache-2.0
import type { IncidentDiagnosis } from '../../../../../../src/api/incident-diagnosis.ts';
import { shownOf } from '../../../../../../src/control/healing/diagnose/assessment/record.ts';
import type { FaultCase } from '../../../../../../src/control/healing/diagnose/causes/cases.ts';
import {
  diagnose,
  withVictims,
} from '../../../../../../src/control/healing/diagnose/causes/diagnosis.ts';
import { isWorseHarm } from '../../../../../../src/control/healing/diagnose/causes/expiry.ts';

/** The next diagnosis of an Incident without actions or changes. */
export const nextDiagnosis = (
  namespace: string,
  found: FaultCase,
  recorded?: IncidentDiagnosis,
): IncidentDiagnosis => {
  const current = diagnose(namespace, found);
  const stage = recorded && isWorseHarm(found, recorded, false) ? 'refuted' : 'open';
  const shown = recorded ? shownOf({ current, recorded, found, stage }) : current;
  return withVictims(namespace, found, [shown, shown === current ? recorded : current]);
};
