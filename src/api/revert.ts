// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { MAX_REVERTED } from '../base/domain/revert.ts';
import { atomicList } from './rule.ts';
import { objectNameSchema, timeSchema } from './scalars.ts';

/** The reverted objects, and the workload whose pods are restarted. */
export const MAX_WRITTEN = MAX_REVERTED + 1;

const writtenObjectSchema = z.object({
  verb: z.enum(['create', 'patch']).describe('How the object is written.'),
  group: z.enum(['', 'apps']).describe('Its API group; empty for the core group.'),
  resource: z
    .enum(['configmaps', 'services', 'deployments', 'statefulsets'])
    .describe('Its resource.'),
  name: objectNameSchema.describe('Its name, in the same namespace.'),
});

export type WrittenObject = z.output<typeof writtenObjectSchema>;

export const writtenObjectsSchema = () => atomicList(writtenObjectSchema, { max: MAX_WRITTEN });

export const MAX_FIELDS = { count: 256, path: 512 } as const;

const writtenFieldSchema = z.object({
  kind: z.string().max(63).describe('Kind of its object.'),
  name: objectNameSchema.describe('Name of its object.'),
  path: z
    .string()
    .max(MAX_FIELDS.path)
    .describe('Its path; `*` for an object that is created again.'),
  digest: z
    .string()
    .max(64)
    .describe('Keyed digest of the value that is replaced, by which its return is recognized.'),
});

export type WrittenField = z.output<typeof writtenFieldSchema>;

/** Schema of `HealingAction.spec.revert`. */
export const revertSchema = z
  .object({
    kind: z.string().max(63).describe('Kind of the object whose change is the suspect.'),
    name: objectNameSchema.describe('Name of that object.'),
    objects: writtenObjectsSchema().describe(
      'Every object that is written. An approval must name them all.',
    ),
    fields: atomicList(writtenFieldSchema, { max: MAX_FIELDS.count })
      .optional()
      .describe('Every field that is restored.'),
    digest: z
      .string()
      .max(64)
      .describe('Keyed digest of the values, by which a repeated change is recognized.'),
    readyReplicas: z.int32().min(0).describe('Ready replicas when the revert was planned.'),
  })
  .describe("What a revert restores. The values are only in the operator's own Secret.");

/** Schema of `HealingAction.status.changeReturned`. */
export const changeReturnedSchema = z
  .object({
    time: timeSchema.describe('When it was noticed.'),
    message: z.string().max(1024).describe('Which fields, and what to do.'),
  })
  .describe('Set if a value that this revert replaced was written again.');
