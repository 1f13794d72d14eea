// SPDX-License-Identifier: Apache-2.0
import { policyIn, selectsNamespace } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../kubernetes/objects/parse-kinds.ts';
import { KINDS } from '../kinds.ts';
import type { Finding, Patient } from './check.ts';

/** Policies with different findings that a check names. */
const MAX_FINDINGS = 20;

/** Lists the policies of both kinds. `missing` says what could not be read, if anything. */
export const allPolicies = async ({ cluster }: Patient) => {
  const lists = await Promise.all(
    [KINDS.clusterPolicies, KINDS.policies].map((type) => cluster.list({ type })),
  );
  return {
    policies: lists.flatMap(({ items }) => items),
    missing: lists.find(({ missing }) => missing !== '')?.missing,
  };
};

export type IsWanted = (policy: Pick<HealingPolicy, 'spec'>) => unknown;

/** Lists the policies that are wanted, as they apply to each namespace. */
export const policiesWhere = async (
  { cluster, operator }: Patient,
  isWanted: IsWanted,
  only?: string,
) => {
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
      .map(({ metadata: { name, labels = {}, annotations = {} } }) => ({
        name,
        labels,
        annotations,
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
    unexpanded: namespaces.missing ? wide : [],
    missing: own.missing || shared.missing || namespaces.missing,
  };
};

/** Makes one finding for all policies with the same message, and none for an empty message. */
export const policyFindings = (
  policies: readonly KubeObject[],
  state: Finding['state'],
  messageOf: (policy: KubeObject) => string,
  commandOf: (policy: KubeObject) => string | null = () => null,
): readonly Finding[] =>
  [...Map.groupBy(policies.filter(messageOf), messageOf)]
    .slice(0, MAX_FINDINGS)
    .map(([message, same]) => {
      const { namespace, name } = (same[0] as KubeObject).metadata;
      const more = same.length > 1 ? ` and ${same.length - 1} more` : '';
      const mend = [...new Set(same.flatMap((each) => commandOf(each) ?? []))];
      return {
        state,
        says: `policy ${namespace ? `${namespace}/` : ''}${name}${more}: ${message}`,
        ...(mend.length > 0 && { mend }),
      };
    });
