// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { timeSchema, uidSchema } from './scalars.ts';

/** How much of a diagnosis an Incident holds. */
export const DIAGNOSIS_LIMITS = {
  name: 253,
  text: 512,
  rows: 32,
  signs: 5,
  traces: 3,
  others: 3,
} as const;

const name = z.string().max(DIAGNOSIS_LIMITS.name);
const text = z.string().max(DIAGNOSIS_LIMITS.text);

const suspect = z.object({
  name: name.describe('Its name in the service graph.'),
  kind: z.string().max(63).describe('In which way it has failed, such as Rollout or SlowQuery.'),
  percent: z.int32().min(0).max(100).describe('How likely it is the cause.'),
});

/** Schema of `Incident.status.diagnosis`. */
export const incidentDiagnosisSchema = z.object({
  since: timeSchema.describe('When the trouble began.'),
  cause: suspect.optional().describe('The likeliest cause; missing: nothing points anywhere.'),
  doubt: text.optional().describe('Present: the cause is a guess, for this reason.'),
  others: atomicList(suspect, { max: DIAGNOSIS_LIMITS.others }).describe('The next likeliest.'),
  chain: atomicList(
    z.object({
      name: name.describe('Who suffers.'),
      workloadUid: uidSchema.optional().describe('Uid of its workload.'),
      through: name.describe('The next on its way to the cause.'),
      suffers: text.describe('What it suffers.'),
    }),
    { max: DIAGNOSIS_LIMITS.rows },
  ).describe('The victims, the nearest to the cause first.'),
  evidence: atomicList(
    z.object({
      text: text.describe('What was seen.'),
      traceIds: atomicList(z.string().max(32), { max: DIAGNOSIS_LIMITS.traces }).describe(
        'Traces that show it.',
      ),
    }),
    { max: DIAGNOSIS_LIMITS.signs },
  ).describe('What speaks for the cause, the strongest first.'),
  symptoms: atomicList(
    z.object({
      workload: z.string().max(320).describe('Namespace and name of the workload.'),
      detector: z.string().max(63).describe('The detector that fired.'),
    }),
    { max: DIAGNOSIS_LIMITS.rows },
  ).describe('What is folded into this incident and gets none of its own.'),
  advice: text.describe('What a person can do.'),
});

/** `Incident.status.diagnosis`. */
export type IncidentDiagnosis = z.output<typeof incidentDiagnosisSchema>;
