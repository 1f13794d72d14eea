// SPDX-License-Identifier: Apache-2.0
/**
 * ClusterHealingPolicy: a HealingPolicy for every namespace that a selector chooses. It means what one
 * HealingPolicy in each of them would: whatever is counted is counted in each namespace by itself.
 * Where a namespace has a policy of its own for a workload, that one alone counts.
 */
import { z } from 'zod';
import { selectorMatches } from '../base/domain/cluster/label-selector.ts';
import { isSystemNamespace, protectingMark } from '../base/domain/cluster/marks.ts';
import { MAX_SHARDS } from '../base/domain/cluster/shards.ts';
import {
  type HealingPolicy,
  healingPolicyStatusSchema,
  type PolicyChoices,
  policySpecSchema,
  storedPolicySpecSchema,
} from './healing-policy.ts';
import { labelSelectorSchema } from './label-selector.ts';
import { uidIn } from './policy-ref.ts';
import { listBy } from './rule.ts';
import { type ObjectMeta, objectNameSchema } from './scalars.ts';

const forNamespaces = (policy: ReturnType<typeof policySpecSchema>) =>
  policy
    .safeExtend({
      namespaceSelector: labelSelectorSchema.describe(
        "Selects namespaces by label; use `kubernetes.io/metadata.name` to select by name. Required: `{}` selects all. Kubernetes system namespaces, the operator's namespace and protected namespaces are not selected, but see `watchKubeSystem`.",
      ),
      watchKubeSystem: z
        .boolean()
        .optional()
        .describe(
          'Lets `namespaceSelector` select `kube-system` too. Its workloads get Incidents, and never an action. Defaults to false.',
        ),
      targets: policy.shape.targets.describe(
        'Workloads in each selected namespace. A HealingPolicy in the namespace that targets the same workload with the same detector takes precedence.',
      ),
    })
    .meta({ ...policy.meta() });

/** Builds the schema of `ClusterHealingPolicy.spec`, as `policySpecSchema` does. */
export const clusterPolicySpecSchema = (choices: PolicyChoices) =>
  forNamespaces(policySpecSchema(choices));

/** Schema of a `ClusterHealingPolicy.spec` that the API server has taken; see `storedPolicySpecSchema`. */
export const storedClusterPolicySpecSchema = forNamespaces(storedPolicySpecSchema);

/** Storms that are remembered: of more at a time, the oldest are forgotten first. */
export const MAX_STORMS = 256;

const { observedGeneration, effectiveMode, conditions, targets, counts } =
  healingPolicyStatusSchema.shape;
const { triggers, windows, storm, lastAction } = healingPolicyStatusSchema.shape;

const namespaceField = objectNameSchema.describe('The namespace.');

const sumSchema = z.object({
  observedGeneration,
  effectiveMode: effectiveMode.describe(
    "Effective mode after the operator's cap. A namespace annotation may lower it in that namespace.",
  ),
  conditions: conditions.describe(
    'Conditions of the policy. A condition that reports a problem names the affected namespaces.',
  ),
  namespacesMissingMemory: z
    .int32()
    .min(0)
    .optional()
    .describe(
      'Namespaces in which a selected workload sends no memory metrics. The TelemetryCovered condition names them.',
    ),
  namespaces: z.int32().min(0).optional().describe('Namespaces currently selected.'),
  targets: targets.describe('What the targets currently select, across all namespaces.'),
  triggers: triggers.describe('State of each trigger: Firing if it fires in any namespace.'),
  windows,
  storms: listBy('namespace', z.object({ namespace: namespaceField, ...storm.unwrap().shape }), {
    max: MAX_STORMS,
  })
    .optional()
    .describe('The current or most recent storm in each namespace, until its cooldown ends.'),
  lastAction: lastAction
    .unwrap()
    .extend({ namespace: namespaceField })
    .optional()
    .describe('The most recent HealingAction of the policy.'),
  counts,
});

const shardSchema = z.object({
  name: objectNameSchema.describe('The shard.'),
  ...sumSchema.omit({ effectiveMode: true }).shape,
});

/** Schema of `ClusterHealingPolicy.status`: the sum over all namespaces, whatever their number. */
export const clusterPolicyStatusSchema = sumSchema.extend({
  // Twice the limit: while shards are renamed, the old and the new have entries.
  shards: listBy('name', shardSchema, { max: 2 * MAX_SHARDS })
    .optional()
    .describe(
      'Only with shards: the status over the namespaces of each, written by that shard. The first shard adds them up into the other fields.',
    ),
});

/** One entry of `ClusterHealingPolicy.status.shards`. */
export type ShardPolicyStatus = z.output<typeof shardSchema>;

/** `ClusterHealingPolicy.status`. */
export type ClusterPolicyStatus = z.output<typeof clusterPolicyStatusSchema>;

/** A ClusterHealingPolicy as read from the API server, defaults filled in; its namespace is empty. */
export interface ClusterHealingPolicy {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<typeof storedClusterPolicySpecSchema>;
  readonly status?: ClusterPolicyStatus;
}

/** Returns the newest storm of each namespace. With shards the sum may lag, so their own entries count. */
export const storedStorms = ({ shards, storms = [] }: ClusterPolicyStatus = {}) => {
  if (shards === undefined) return storms;
  const endMs = ({ until }: (typeof storms)[number]): number =>
    until === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(until);
  const all = shards.flatMap((each) => each.storms ?? []).toSorted((a, b) => endMs(a) - endMs(b));
  return [...new Map(all.map((storm) => [storm.namespace, storm])).values()];
};

/** What selects a namespace, or keeps us off it. */
export interface NamespaceFacts {
  readonly name: string;
  readonly uid?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** True: it takes no new objects any more. */
  readonly deleting?: boolean;
}

/** Tells whether a policy works in a namespace. */
export const selectsNamespace = (
  { spec }: Pick<ClusterHealingPolicy, 'spec'>,
  namespace: NamespaceFacts,
  operatorNamespace: string,
): boolean =>
  namespace.deleting !== true &&
  (!isSystemNamespace(namespace.name, operatorNamespace) ||
    (spec.watchKubeSystem === true && namespace.name === 'kube-system')) &&
  protectingMark(namespace) === null &&
  selectorMatches(spec.namespaceSelector, namespace.labels);

/**
 * Says what a policy means for one namespace, as if a HealingPolicy stood there.
 * @param own the HealingPolicies of the namespace
 */
export const policyIn = (
  { metadata, spec, status }: ClusterHealingPolicy,
  namespace: string,
  own: readonly HealingPolicy[],
): HealingPolicy => {
  const { namespaceSelector: _, watchKubeSystem: ___, ...rest } = spec;
  const remembered = storedStorms(status).find((each) => each.namespace === namespace);
  const { namespace: __, ...storm } = remembered ?? { namespace };
  return {
    metadata: { ...metadata, namespace, uid: uidIn(metadata.uid, namespace) },
    spec: rest,
    ...(remembered === undefined ? {} : { status: { storm } }),
    cluster: { uid: metadata.uid, own },
  };
};
