// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { IncidentDiagnosis } from '../../../../../../src/api/incident-diagnosis.ts';
import type { FaultInput } from '../../../../../../src/control/healing/diagnose/assessment/assessment.ts';
import { holdEarlierCause } from '../../../../../../src/control/healing/diagnose/assessment/hold.ts';
import type { Findings } from '../../../../../../src/control/healing/diagnose/model.ts';

const suspected = (check: string) => ({ check, doubt: 'only logs show it' }) as IncidentDiagnosis;

it.each([
  ['AwaitingApproval', undefined],
  ['Executing', 'StaleState'],
])('with a trial that is %s, holds the suspected cause %s', (phase, check) => {
  const earlier = { reportedCause: suspected('StaleState'), leads: [] } as unknown as Findings;
  const input = {
    reportedCase: {
      symptoms: [{ subject: { pod: { uid: 'web' } }, newestSampleMs: 0, sampleIntervalMs: 0 }],
    },
    weighing: { weighed: [] },
    actions: [{ spec: { trial: {} }, status: { phase } }],
  } as unknown as FaultInput;
  expect(holdEarlierCause(suspected('BackendError'), earlier, input, 'open')?.check).toBe(check);
});
