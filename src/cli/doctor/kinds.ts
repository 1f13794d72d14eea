// SPDX-License-Identifier: Apache-2.0
import { hasResource } from '../../kubernetes/client/discovery.ts';
import { KINDS } from '../kinds.ts';
import type { Check } from './check.ts';

const OWN = [
  KINDS.policies,
  KINDS.clusterPolicies,
  KINDS.actions,
  KINDS.approvals,
  KINDS.incidents,
  KINDS.invariants,
  KINDS.holds,
  KINDS.groups,
  KINDS.verdicts,
];

/** Looks whether the cluster knows the kinds of this version. Helm does not add any when it upgrades. */
export const kinds: Check = async ({ cluster, program }) => {
  const known = await Promise.all(OWN.map((type) => hasResource(cluster.transport, type)));
  const missing = OWN.filter((_, i) => known[i] === false).map(({ kind }) => kind);
  if (missing.length === 0) return [{ state: 'fine', says: 'all CRDs are installed' }];
  return [
    {
      state: 'problem',
      says: `CRDs are not installed for ${missing.join(', ')}`,
      mend: [`${program} manifests kinds | kubectl apply --server-side --force-conflicts -f -`],
    },
  ];
};
