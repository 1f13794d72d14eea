// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the StatefulSets that policies name as `quorum` targets, and the QuorumGroups in which the operator records
 * their state.
 */
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { quorumTargetOf } from '../../api/policy-target.ts';
import { SYSTEM_KINDS } from '../../api/quorum.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { typeOf } from '../../base/domain/cluster/workload-kinds.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import { workloadFacts } from '../../kubernetes/objects/pod-facts.ts';
import { KINDS } from '../kinds.ts';
import type { CheckContext } from './check.ts';
import { type IsWanted, policiesWhere } from './policies.ts';

/** A StatefulSet that some policies name as a `quorum` target. */
export interface QuorumSet {
  readonly raw: KubeObject;
  readonly ref: WorkloadRef;
  readonly kind: (typeof SYSTEM_KINDS)[keyof typeof SYSTEM_KINDS];
  readonly policies: readonly HealingPolicy[];
}

export const quorumGroups = async ({ cluster }: CheckContext) => {
  const { items, missing } = await cluster.list({ type: KINDS.groups });
  return { groups: items.flatMap((raw) => parseQuorumGroup(raw) ?? []), missing };
};

/**
 * Lists the `quorum` targets of the policies that are wanted, in all namespaces or `only` one. `missing` says what
 * could not be read, if anything.
 */
export const quorumSets = async (context: CheckContext, isWanted: IsWanted, only?: string) => {
  const { policies, missing } = await policiesWhere(context, isWanted, only);
  const sets: QuorumSet[] = [];
  const unread = [missing];
  for (const [namespace, policiesHere] of Map.groupBy(
    policies,
    ({ metadata }) => metadata.namespace,
  )) {
    const listed = await context.cluster.list({ type: BUILT_IN.statefulSets, namespace });
    unread.push(listed.missing);
    for (const raw of listed.items) {
      const workload = workloadFacts(raw, typeOf('StatefulSet'));
      if (workload === null) continue;
      const naming = policiesHere.filter(
        (policy) => quorumTargetOf(policy, workload) !== undefined,
      );
      const target = naming[0] && quorumTargetOf(naming[0], workload);
      if (target)
        sets.push({ raw, ref: workload.ref, kind: SYSTEM_KINDS[target.system], policies: naming });
    }
  }
  return { sets, missing: unread.find((each) => each !== '') };
};
