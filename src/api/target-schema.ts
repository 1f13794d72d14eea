// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import { OTHER_PODS, WATCHED_KINDS } from '../base/domain/cluster/workload-kinds.ts';
import { FIELD_SYSTEMS, type QuorumTarget, quorumTargetSchema } from './quorum.ts';
import { ruled, setOf } from './rule.ts';
import { nameSchema, objectNameSchema } from './scalars.ts';
import { selectionFields, selectionRule } from './workload-selection.ts';

/** API version of Deployments and StatefulSets. */
export const APPS = 'apps/v1';

const TYPES = [
  ...WATCHED_KINDS.map(({ group, version, kind }) => `${group}/${version} ${kind}`),
  `${OTHER_PODS.apiVersion} ${OTHER_PODS.kind}`,
];

/** The test for a target that triggers can watch. */
export const WATCHABLE = {
  cel: (target: string) =>
    `(${target}.apiVersion + ' ' + ${target}.kind) in ['${TYPES.join("', '")}']`,
  holds: (target: Record<'apiVersion' | 'kind', string>) =>
    TYPES.includes(`${target.apiVersion} ${target.kind}`),
  text: TYPES.join(', '),
  insteadOfNode: 'instead of a Node, target a DaemonSet that runs on it',
};

/** Schema of one of `HealingPolicy.spec.targets`. */
export const targetSchema = ruled(
  z.object({
    name: nameSchema.describe('Name of the target, unique in the policy.'),
    ...selectionFields,
    apiVersion: z
      .string()
      .max(64)
      .regex(/^([a-z0-9][-a-z0-9.]*\/)?v[0-9][a-z0-9]*$/, {
        error: 'must be an API version such as apps/v1',
      })
      .default(APPS)
      .describe('API version of the workloads.'),
    kind: z
      .string()
      .min(1)
      .max(63)
      .describe(
        `With its API version, one of ${WATCHABLE.text}. Pod stands for the pods of any other controller, grouped by their owner. A policy that only scales supports any kind with the scale subresource.`,
      ),
    exclude: z
      .object({
        names: setOf(objectNameSchema, { max: 32 }).describe('Names of workloads.'),
      })
      .optional()
      .describe('Workloads to exclude from the selection.'),
    containers: setOf(nameSchema, { min: 1, max: 16 })
      .optional()
      .describe('Containers to watch. Defaults to all.'),
    quorum: quorumTargetSchema
      .optional()
      .describe(
        'Declares that the pods are members of a quorum-based database. No policy restarts or scales it unless it is Healthy and keeps its majority.',
      ),
  }),
  selectionRule,
  {
    cel: `!has(self.quorum) || self.kind == 'StatefulSet' && self.apiVersion == '${APPS}'`,
    holds: ({ quorum, kind, apiVersion }) =>
      quorum === undefined || (kind === 'StatefulSet' && apiVersion === APPS),
    message: 'must have `kind: StatefulSet` for `quorum`',
  },
  ...FIELD_SYSTEMS.map(({ field, systems }) => ({
    cel: `!has(self.quorum) || !has(self.quorum.${field}) || self.quorum.system in ['${systems.join("', '")}']`,
    holds: ({ quorum }: { readonly quorum?: QuorumTarget | undefined }) =>
      quorum?.[field] === undefined || systems.some((system) => system === quorum.system),
    message: `must have \`quorum.system\` ${systems.join(' or ')} for \`quorum.${field}\`: remove the field, which no other database has`,
  })),
  {
    cel: `${WATCHABLE.cel('self')} || self.apiVersion != '${APPS}' && has(self.resourceName)`,
    holds: (target) =>
      WATCHABLE.holds(target) || (target.apiVersion !== APPS && target.resourceName !== undefined),
    message: `\`apiVersion\` and \`kind\` must be one of ${WATCHABLE.text}; for \`autoscale\`, name one of any kind by its \`apiVersion\` and \`resourceName\`; ${WATCHABLE.insteadOfNode}`,
  },
  {
    cel: '!has(self.resourceName) || !has(self.exclude) || !(self.resourceName in self.exclude.names)',
    holds: ({ resourceName, exclude }) =>
      resourceName === undefined || exclude?.names.includes(resourceName) !== true,
    message: 'must not exclude the workload that `resourceName` names: remove one of the two',
  },
);
