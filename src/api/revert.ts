// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import { MAX_REVERTED } from '../base/domain/actions/revert.ts';
import { deployName } from '../base/domain/diagnosis/deploy.ts';
import { deployerFields } from './deploy.ts';
import { atomicList } from './rule.ts';
import { objectNameSchema, timeSchema } from './scalars.ts';

/** The reverted objects, and the workload whose pods are restarted. */
export const MAX_WRITTEN = MAX_REVERTED;
/** For each object its values, its field managers, a restart and a promotion; and room for a suspension. */
export const MAX_REQUESTS = 4 * MAX_REVERTED + 2;

const writtenObjectSchema = z.object({
  verb: z.enum(['create', 'patch']).describe('How the object is written.'),
  group: z
    .enum([
      '',
      'apps',
      'argoproj.io',
      'batch',
      'autoscaling',
      'networking.k8s.io',
      'gateway.networking.k8s.io',
    ])
    .describe('Its API group; empty for the core group.'),
  resource: z
    .enum([
      'configmaps',
      'services',
      'deployments',
      'statefulsets',
      'daemonsets',
      'rollouts',
      'jobs',
      'horizontalpodautoscalers',
      'ingresses',
      'httproutes',
    ])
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

const helmRollbackSchema = z
  .object({
    release: objectNameSchema.describe('Name of the release, in the same namespace.'),
    badRevision: z.int32().min(1).optional().describe('The revision that is undone, if known.'),
    healthyRevision: z.int32().min(1).optional().describe('The revision to return to, if known.'),
    healthyBefore: timeSchema.describe(
      'The healthy revision is the last one from before this time.',
    ),
    deployedAt: timeSchema.describe('When the revision that is undone last changed an object.'),
    unrestorable: atomicList(z.string().max(317), { max: MAX_REVERTED }).describe(
      'What the release has changed and the operator cannot restore, as `Kind/name`.',
    ),
  })
  .describe(
    "Set if `kubectl homeostat approve` rolls a Helm release back, with the approver's own `helm`. The operator then only replaces pods.",
  );

/** Schema of `HealingAction.spec.revert`. */
export const revertSchema = z
  .object({
    kind: z.string().max(63).describe('Kind of the object whose change is the suspect.'),
    name: objectNameSchema.describe('Name of that object.'),
    deploy: z
      .object(deployerFields)
      .optional()
      .describe('The deploy that is undone. Unset for an edit by hand.'),
    takesBack: objectNameSchema
      .optional()
      .describe('The earlier revert, after which more requests failed, that this one takes back.'),
    helm: helmRollbackSchema.optional(),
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

/** Names what a revert undoes: its release, or else its first object. */
export const revertedText = ({
  kind,
  name,
  deploy,
  objects,
  takesBack,
}: z.output<typeof revertSchema>): string => {
  if (takesBack) return `HealingAction ${takesBack}`;
  if (deploy?.origin) return deployName(deploy);
  // A second object of another kind is usually the workload that is restarted with a ConfigMap.
  if (
    objects.length === 2 &&
    objects.every(({ resource }) => resource === `${kind.toLowerCase()}s`)
  )
    return `${kind}s ${objects.map((each) => each.name).join(' and ')}`;
  return `${kind} ${name}${objects.length > 2 ? ` and ${objects.length - 1} more objects` : ''}`;
};

/** Schema of `HealingAction.status.verification.worsened`. */
export const worsenedSchema = z
  .object({
    beforePercent: z.int32().min(0).max(100).describe('Failed requests just before the revert.'),
    afterPercent: z.int32().min(0).max(100).describe('Failed requests since it took effect.'),
  })
  .describe(
    'Set if more requests fail after a revert. Approval to take it back is then requested.',
  );

/** Schema of `HealingAction.status.changeReturned`. */
export const changeReturnedSchema = z
  .object({
    time: timeSchema.describe('When it was noticed.'),
    message: z.string().max(1024).describe('Which fields, and what to do.'),
  })
  .describe('Set if a value that this revert replaced was written again.');
