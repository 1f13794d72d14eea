// SPDX-License-Identifier: Apache-2.0
/** What the track record needs to know of an Incident: when it did harm, and what a user did about it. */
import { z } from 'zod';
import { IMPACT_LEVELS } from '../base/domain/diagnosis/impact-level.ts';
import { atomicList } from './rule.ts';
import { timeSchema } from './scalars.ts';

export const COURSE_LIMITS = { levels: 32, fixes: 8 } as const;

const manualFixSchema = z.object({
  type: z
    .string()
    .max(63)
    .describe(
      'Restart: pods were only replaced. Resources: only requests or limits changed. Otherwise as in `changes`.',
    ),
  name: z.string().max(253).optional().describe('Name of the changed object.'),
  time: timeSchema.optional().describe('When it was changed.'),
  isUndo: z
    .boolean()
    .optional()
    .describe('Whether an earlier version was restored. Unset if no earlier version was seen.'),
});

export type ManualFix = z.output<typeof manualFixSchema>;

export const incidentCourseFields = {
  impactLevels: atomicList(
    z.object({
      time: timeSchema.describe('When the level was first recorded.'),
      level: z.enum(IMPACT_LEVELS).describe('How much the problem harmed users from then on.'),
    }),
    { max: COURSE_LIMITS.levels },
  )
    .optional()
    .describe('The latest changes of the impact, oldest first.'),
  manualFixes: atomicList(manualFixSchema, { max: COURSE_LIMITS.fixes })
    .optional()
    .describe('With the outcome FixedBySomeone: what was done, as far as it was observed.'),
};
