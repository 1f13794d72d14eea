// SPDX-License-Identifier: Apache-2.0
import { policyIn, selectsNamespace } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { quorumTargetOf } from '../../api/policy-target.ts';
import { SYSTEM_KINDS } from '../../api/quorum.ts';
import type { WorkloadRef } from '../../base/domain/entity.ts';
import { typeOf } from '../../base/domain/workload-kinds.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../kubernetes/objects/parse-kinds.ts';
import { workloadFacts } from '../../kubernetes/objects/pod-facts.ts';
import { KINDS } from '../kinds.ts';
import type { Patient } from './check.ts';

type IsWanted = (policy: Pick<HealingPolicy, 'spec'>) => unknown;

/** A StatefulSet that some policies name as a `quorum` target. */
export interface QuorumSet {
  readonly raw: KubeObject;
  readonly ref: WorkloadRef;
  readonly kind: (typeof SYSTEM_KINDS)[keyof typeof SYSTEM_KINDS];
  readonly policies: readonly HealingPolicy[];
}

/** Lists the policies that are wanted, as they apply to each namespace. */
const policiesWhere = async ({ cluster, operator }: Patient, isWanted: IsWanted, only?: string) => {
  const [own, shared] = await Promise.all([
    cluster.list({ type: KINDS.policies, ...(only && { namespace: only }) }),
    cluster.list({ type: KINDS.clusterPolicies }),
  ]);
  const wide = shared.items.flatMap((raw) => parseClusterHealingPolicy(raw) ?? []).filter(isWanted);
  const namespaces =
    wide.length === 0
      ? { items: [], missing: '' }
      : await cluster.list({ type: BUILT_IN.namespaces });
  const expanded = wide.flatMap((policy) =>
    namespaces.items
      .map(({ metadata: { name, labels = {} } }) => ({
        name,
        labels,
        annotations: {},
        deleting: false,
      }))
      .filter(({ name }) => name === (only ?? name))
      .filter((namespace) => selectsNamespace(policy, namespace, operator))
      .map(({ name }) => policyIn(policy, name, [])),
  );
  return {
    policies: [
      ...own.items.flatMap((raw) => parseHealingPolicy(raw) ?? []).filter(isWanted),
      ...expanded,
    ],
    missing: own.missing || shared.missing || namespaces.missing,
  };
};

/** Lists the `quorum` targets of the policies that are wanted, in all namespaces or `only` one. `missing` says what could not be read, if anything. */
export const quorumSets = async (patient: Patient, isWanted: IsWanted, only?: string) => {
  const { policies, missing } = await policiesWhere(patient, isWanted, only);
  const sets: QuorumSet[] = [];
  const unread = [missing];
  for (const [namespace, local] of Map.groupBy(policies, ({ metadata }) => metadata.namespace)) {
    const listed = await patient.cluster.list({ type: BUILT_IN.statefulSets, namespace });
    unread.push(listed.missing);
    for (const raw of listed.items) {
      const workload = workloadFacts(raw, typeOf('StatefulSet'));
      if (workload === null) continue;
      const own = local.filter((policy) => quorumTargetOf(policy, workload) !== undefined);
      const target = own[0] && quorumTargetOf(own[0], workload);
      if (target)
        sets.push({ raw, ref: workload.ref, kind: SYSTEM_KINDS[target.system], policies: own });
    }
  }
  return { sets, missing: unread.find((each) => each !== '') };
};
