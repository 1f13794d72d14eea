// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import { CHANGE_KINDS } from '../base/domain/diagnosis/change.ts';
import { deploySchema } from './deploy.ts';
import { atomicList } from './rule.ts';
import { timeSchema } from './scalars.ts';

export const CHANGE_LIMITS = {
  rows: 8,
  fields: 8,
  field: 256,
  name: 253,
  manager: 128,
  command: 1024,
} as const;

const word = z.string().max(63);
const name = z.string().max(CHANGE_LIMITS.name);

const changeSchema = z.object({
  type: word.describe(
    `${Object.keys(CHANGE_KINDS).join(', ')}. A Secret without \`operation\` was not seen to change, and is only one to check.`,
  ),
  kind: word.describe('Kind of the object, FeatureFlag, or Helm for a release.'),
  name: name.describe('Name of the object, or key of the flag.'),
  operation: word.optional().describe('Created, Updated, Deleted or Recreated.'),
  fields: atomicList(z.string().max(CHANGE_LIMITS.field), { max: CHANGE_LIMITS.fields }).describe(
    'The changed fields, if the previous version was seen. Never has values of ConfigMaps or variables.',
  ),
  manager: z
    .string()
    .max(CHANGE_LIMITS.manager)
    .optional()
    .describe('The field manager that made it, if known.'),
  time: timeSchema.optional().describe('When it was made.'),
  effectiveTime: timeSchema
    .optional()
    .describe('When it took effect. Unset if no container has read it yet.'),
  workload: name.optional().describe('The workload that it reaches.'),
  undoCommand: z
    .string()
    .max(CHANGE_LIMITS.command)
    .optional()
    .describe(
      'For a NetworkPolicy, route, quota, taint or cordon whose previous state is known: the command that undoes the change.',
    ),
  suspect: z
    .boolean()
    .optional()
    .describe('It took effect just before the failure, reaches its cause and fits the symptom.'),
});

/** The fields of `Incident.status` that answer "what changed before this?". */
export const incidentChangesFields = {
  changes: atomicList(changeSchema, { max: CHANGE_LIMITS.rows })
    .optional()
    .describe('What changed before the failure: the suspects, then the newest.'),
  deploy: deploySchema.optional(),
  unknownChanges: atomicList(word, { max: 16 })
    .optional()
    .describe(
      'Types of changes that may be missing, for lack of a permission or because the operator had just started.',
    ),
};

/** One entry of `Incident.status.changes`. */
export type IncidentChange = z.output<typeof changeSchema>;
