// SPDX-License-Identifier: Apache-2.0
/** Lists HealingPolicies and ClusterHealingPolicies for the checks, and words the findings about them. */
import { policyIn, selectsNamespace } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../kubernetes/objects/parse-kinds.ts';
import { KINDS } from '../kinds.ts';
import type { CheckContext, Finding } from './check.ts';
import { nameList } from './name-list.ts';

/** The most findings about policies that one check reports. */
const MAX_FINDINGS = 20;

/** Lists the policies of both kinds. `missing` says what could not be read, if anything. */
export const allPolicies = async ({ cluster }: CheckContext) => {
  const lists = await Promise.all(
    [KINDS.clusterPolicies, KINDS.policies].map((type) => cluster.list({ type })),
  );
  return {
    policies: lists.flatMap(({ items }) => items),
    missing: lists.find(({ missing }) => missing !== '')?.missing,
  };
};

/** A filter: any truthy result keeps the policy. */
export type IsWanted = (policy: Pick<HealingPolicy, 'spec'>) => unknown;

/**
 * Lists the wanted policies, in all namespaces or `only` one. A ClusterHealingPolicy is expanded into one policy for each
 * namespace that it selects. If the namespaces cannot be listed, it is returned in `unexpanded` instead.
 */
export const policiesWhere = async (
  { cluster, operator }: CheckContext,
  isWanted: IsWanted,
  only?: string,
) => {
  const [namespaced, clusterWide] = await Promise.all([
    cluster.list({ type: KINDS.policies, ...(only && { namespace: only }) }),
    cluster.list({ type: KINDS.clusterPolicies }),
  ]);
  const wantedClusterWide = clusterWide.items
    .flatMap((raw) => parseClusterHealingPolicy(raw) ?? [])
    .filter(isWanted);
  const namespaces =
    wantedClusterWide.length === 0
      ? { items: [], missing: '' }
      : await cluster.list({ type: BUILT_IN.namespaces });
  const expanded = wantedClusterWide.flatMap((policy) =>
    namespaces.items
      .map(({ metadata: { name, labels = {}, annotations = {} } }) => ({
        name,
        labels,
        annotations,
        deleting: false,
      }))
      .filter(({ name }) => only === undefined || name === only)
      .filter((namespace) => selectsNamespace(policy, namespace, operator))
      .map(({ name }) => policyIn(policy, name, [])),
  );
  return {
    policies: [
      ...namespaced.items.flatMap((raw) => parseHealingPolicy(raw) ?? []).filter(isWanted),
      ...expanded,
    ],
    unexpanded: namespaces.missing ? wantedClusterWide : [],
    missing: namespaced.missing || clusterWide.missing || namespaces.missing,
  };
};

const qualifiedName = ({ metadata: { namespace, name } }: KubeObject): string =>
  namespace ? `${namespace}/${name}` : name;

/** Makes one finding for all policies with the same message, and none for an empty message. */
export const policyFindings = (
  policies: readonly KubeObject[],
  state: Finding['state'],
  messageOf: (policy: KubeObject) => string,
  commandOf: (policy: KubeObject) => string | null = () => null,
): readonly Finding[] =>
  [...Map.groupBy(policies.filter(messageOf), messageOf)]
    .slice(0, MAX_FINDINGS)
    .map(([message, group]) => {
      const commands = [...new Set(group.flatMap((each) => commandOf(each) ?? []))];
      return {
        state,
        says: `policy ${nameList(group.map(qualifiedName), 1)}: ${message}`,
        ...(commands.length > 0 && { mend: commands }),
      };
    });
