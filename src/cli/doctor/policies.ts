// SPDX-License-Identifier: Apache-2.0
import type { KubeObject } from '../../kubernetes/client/resource.ts';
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
