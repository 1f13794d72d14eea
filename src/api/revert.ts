// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { MAX_REVERTED } from '../base/domain/revert.ts';
import { atomicList } from './rule.ts';
import { objectNameSchema } from './scalars.ts';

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

/** Schema of `HealingAction.spec.revert`. */
export const revertSchema = z
  .object({
    kind: z.string().max(63).describe('Kind of the object whose change is the suspect.'),
    name: objectNameSchema.describe('Name of that object.'),
    objects: writtenObjectsSchema().describe(
      'Every object that is written. An approval must name them all.',
    ),
    digest: z
      .string()
      .max(64)
      .describe('Keyed digest of the values, by which a repeated change is recognized.'),
    readyReplicas: z.int32().min(0).describe('Ready replicas when the revert was planned.'),
  })
  .describe("What a revert restores. The values are only in the operator's own Secret.");
