// SPDX-License-Identifier: Apache-2.0
import type { IncidentDiagnosis } from '../../../../../../src/api/incident-diagnosis.ts';
import type { AssessmentInput } from '../../../../../../src/control/healing/diagnose/assessment/assessment.ts';
import { checkObjects } from '../../../../../../src/control/healing/diagnose/causes/checks.ts';
import { NO_CLUES } from '../../../../../../src/control/healing/diagnose/causes/surroundings.ts';
import type { IncidentCase } from '../../../../../../src/control/healing/diagnose/model.ts';
import { assess } from '../../../../../../src/control/healing/diagnose/pass.ts';

/** The next diagnosis of an Incident without actions or changes. */
export const nextDiagnosis = (
  namespace: string,
  incidentCase: IncidentCase,
  diagnosis?: IncidentDiagnosis,
): IncidentDiagnosis => {
  const input = {
    update: { incident: { metadata: { namespace } } },
    reportedCase: checkObjects(namespace, incidentCase),
    weighing: {
      fault: {},
      conclusion: {},
      weighed: [],
      suspects: [],
      leads: [],
      rows: [],
      unknown: [],
    },
    actions: [],
    around: { state: { podsOf: () => [] }, investigationOf: () => NO_CLUES, calleesOf: () => [] },
    podsOf: () => null,
  } as unknown as AssessmentInput;
  return assess(input, { reportedCause: diagnosis, leads: [] }).reportedCause!;
};
