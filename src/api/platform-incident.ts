// SPDX-License-Identifier: Apache-2.0
/** What an Incident has if it is about an object of the platform or of another operator. */
import { z } from 'zod';
import { IMPACT_LEVELS } from '../base/domain/diagnosis/impact-level.ts';
import { PLATFORM_TITLES } from '../base/domain/evidence/platform.ts';
import { groupIncidentSpecSchema } from './quorum-incident.ts';
import { atomicList } from './rule.ts';
import { timeSchema, uidSchema } from './scalars.ts';

export const PLATFORM_LIMITS = { text: 1_024, commands: 3, workloads: 100 } as const;

const text = z.string().max(PLATFORM_LIMITS.text);
const object = z.object({
  kind: z.string().max(63).describe('Kind of the object.'),
  namespace: z.string().max(63).describe('Its namespace; empty if it has none.'),
  name: z.string().max(253).describe('Its name.'),
});

export const platformIncidentSpecSchema = groupIncidentSpecSchema.omit({ groupRef: true }).extend({
  objectRef: object.describe(
    'The object at fault, such as a Node or a Certificate. If set, `subject.workload` names it too, and there is no pod.',
  ),
});

export const incidentPlatformSchema = z
  .object({
    reason: z
      .string()
      .max(63)
      .describe(`One of ${Object.keys(PLATFORM_TITLES).join(', ')}.`),
    since: timeSchema.describe('When the fault began, or was first seen.'),
    impactLevel: z.enum(IMPACT_LEVELS).describe('The worst harm that it has done.'),
    fact: text.optional().describe('What was found. A doubt is only mentioned, and not explained.'),
    example: text.optional().describe('What shows that.'),
    impact: text.describe('What it means for users.'),
    advice: text.describe('What to do, and the danger of that.'),
    commands: atomicList(text, { max: PLATFORM_LIMITS.commands }).describe(
      'The next commands. Homeostat never runs them.',
    ),
    victimCount: z.int32().min(0).describe('How many workloads it has harmed.'),
    workloads: atomicList(
      object.extend({
        uid: uidSchema.describe('Its UID.'),
        role: z
          .enum(['Backend', 'Victim', 'PossibleVictim', 'FormerVictim'])
          .describe(
            'Backend: it should serve the object. PossibleVictim: it may have a fault of its own, and is still healed.',
          ),
      }),
      { max: PLATFORM_LIMITS.workloads },
    ).describe('The workloads involved.'),
  })
  .describe('What was last found about the object of `spec.objectRef`.');

export type IncidentPlatform = z.output<typeof incidentPlatformSchema>;
