// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { objectNameSchema, timeSchema, uidSchema } from './scalars.ts';

/** The length of `status.problems`. */
export const MAX_PROBLEMS = 64;

const problemSchema = z.object({
  workload: objectNameSchema.describe('Name of the workload.'),
  workloadUid: uidSchema.describe('UID of the workload.'),
  detector: z.string().max(63).describe('The detector that found the problem.'),
  state: z
    .enum(['Firing', 'Clear', 'Unknown'])
    .describe('Firing lasts until the detector has seen the problem end. Unknown: it has no data.'),
  down: z
    .boolean()
    .optional()
    .describe(
      'When it last fired, the workload had no Ready replica or Service endpoint, or a route had no good response.',
    ),
  lastTransitionTime: timeSchema.describe('When it last began or ceased to fire.'),
  endedAt: timeSchema
    .optional()
    .describe(
      'When the symptom ended, if that was seen. A detector needs further time to be sure of it.',
    ),
});

/** What one detector finds in one workload. Neither its cause nor its onset is part of its identity. */
export type IncidentProblem = z.output<typeof problemSchema>;

/** Schema of `Incident.status.problems`. */
export const problemsSchema = atomicList(problemSchema, { max: MAX_PROBLEMS }).describe(
  'The problems in this namespace that belong to the Incident. That of a leak lists only those that fire.',
);
