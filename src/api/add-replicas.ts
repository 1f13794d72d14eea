// SPDX-License-Identifier: Apache-2.0
/** The action `addReplicas`. Only a rule takes it, and a ReplicaHold records it, as for `autoscale`. */
import { z } from 'zod';
import type { Rule } from './rule.ts';
import { durationFrom } from './scalars.ts';

const replicas = z.int32().min(1).max(10_000);

export const addReplicas = {
  id: 'addReplicas',
  params: z
    .object({
      maxReplicas: replicas.describe(
        'Maximum number of replicas. The maximum of an HPA or ScaledObject also applies.',
      ),
      by: replicas
        .optional()
        .describe('Replicas to add at a time. By default, their number is doubled.'),
      every: durationFrom('30s', '24h')
        .optional()
        .describe('Time between two increases. Defaults to 2m.'),
    })
    .describe(
      'Adds replicas while one of the `triggers` of the step fires, and removes them when all have ended. With an HPA or ScaledObject, it raises the minimum of that. To keep replicas, scale with a `runbook` instead.',
    ),
} as const;

export type AddReplicas = z.output<typeof addReplicas.params>;

interface Spec {
  readonly actions: readonly object[];
  readonly targets: readonly { readonly kind: string }[];
}

const KINDS = ['Deployment', 'StatefulSet', 'Rollout'];
const IS_UNUSED = '!self.actions.exists(step, has(step.addReplicas))';

const isUnused = ({ actions }: Spec): boolean => !actions.some((step) => addReplicas.id in step);

export const addReplicasValidations: readonly Rule<Spec>[] = [
  {
    cel: `${IS_UNUSED} || self.actions.filter(step, has(step.addReplicas) || has(step.autoscale)).size() == 1`,
    holds: (spec) =>
      isUnused(spec) ||
      spec.actions.filter((step) => addReplicas.id in step || 'autoscale' in step).length === 1,
    message:
      'must have at most one step with `addReplicas` or `autoscale`: list all its triggers in one step',
  },
  {
    cel: `${IS_UNUSED} || self.targets.all(t, t.kind in ['${KINDS.join("', '")}'])`,
    holds: (spec) => isUnused(spec) || spec.targets.every(({ kind }) => KINDS.includes(kind)),
    message:
      'must have only Deployments, StatefulSets and Rollouts as `targets` for `addReplicas`: move the others to another policy',
  },
];
