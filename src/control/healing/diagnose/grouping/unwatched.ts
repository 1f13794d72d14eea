// SPDX-License-Identifier: Apache-2.0
/** Words why an Incident ends without a recovery: its policy no longer watches its workload. */

import type { Incident } from '../../../../api/incident.ts';
import { policyUidOf } from '../../../../api/policy-ref.ts';
import { ownPolicyOf } from '../../../../api/policy-target.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';

/** @param policies the policies of the Incident's namespace */
export const whyUnwatched = (
  state: Pick<ClusterState, 'allWorkloads'>,
  policies: readonly WatchedPolicy[],
  incident: Incident,
): string => {
  const workload = state
    .allWorkloads(incident.metadata.namespace)
    .find(({ ref }) => ref.uid === symptomUidOf(incident));
  if (workload === undefined) return 'the workload was deleted';
  if (workload.desiredReplicas === 0) return 'the workload was scaled to zero';
  const { kind, name } = workload.ref;
  const { policyRef } = incident.spec;
  const originalPolicy = policies.find(
    ({ policy }) => policy.metadata.uid === policyUidOf(incident),
  );
  const successor = originalPolicy && ownPolicyOf(originalPolicy.policy, workload);
  return successor
    ? `HealingPolicy ${successor.metadata.name} now watches ${kind} ${name} instead of policy ${policyRef.name}, and opens its own Incident if one of its triggers fires`
    : `policy ${policyRef.name} no longer watches ${kind} ${name} for this problem`;
};
