// SPDX-License-Identifier: Apache-2.0
/** Which StatefulSets are quorum groups, and which policy takes precedence for each. */
import { type HealingPolicy, isActingMode, isGroupStep } from '../../api/healing-policy.ts';
import { quorumTargetOf } from '../../api/policy-target.ts';
import { type MovingStep, movingStepOf, type QuorumTarget } from '../../api/quorum.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';

/** One policy and one group. */
export interface GroupClaim {
  readonly policy: HealingPolicy;
  readonly workload: WorkloadFacts;
  readonly target: QuorumTarget;
  readonly step: MovingStep | null;
  /** Policies of the same rank that would act on it too. */
  readonly rivals: readonly HealingPolicy[];
  /** An invalid policy that might outrank this one if it could be read. */
  readonly invalid: Why | null;
  /** No policy names it: see `discoveredClaims`. */
  readonly isDiscovered?: true;
}

const RANKS: readonly ((claim: GroupClaim) => number | boolean)[] = [
  ({ policy }) => policy.spec.actions.some(isGroupStep),
  ({ policy }) => policy.cluster === undefined,
  ({ policy }) => isActingMode(policy.spec.mode),
  ({ policy }) => policy.spec.priority,
];

const byRank = (a: GroupClaim, b: GroupClaim): number =>
  RANKS.map((rank) => Number(rank(b)) - Number(rank(a))).find((lead) => lead !== 0) ?? 0;

/** Lists the claim that counts for each group, by the uid of its workload. */
export const claimsOf = (
  watched: readonly WatchedPolicy[],
  state: ClusterState,
  invalidIn: (namespace: string) => Why | null,
): ReadonlyMap<string, GroupClaim> => {
  const all = watched
    .filter(({ policy }) => policy.spec.targets.some(({ quorum }) => quorum !== undefined))
    .flatMap(({ policy, targets }) => {
      const { namespace } = policy.metadata;
      const common = {
        policy,
        step: movingStepOf(policy.spec.actions),
        invalid: invalidIn(namespace),
      };
      // A group stays one where a ClusterHealingPolicy leaves its healing to a policy of the namespace.
      const workloads =
        policy.cluster === undefined ? targets.workloads : state.workloads(namespace);
      return workloads.flatMap((workload): GroupClaim[] => {
        const target = quorumTargetOf(policy, workload);
        return target === undefined ? [] : [{ ...common, workload, target, rivals: [] }];
      });
    });
  const claims = new Map<string, GroupClaim>();
  for (const [uid, same] of Map.groupBy(all, ({ workload }) => workload.ref.uid)) {
    const first = same.reduce((best, each) => (byRank(best, each) > 0 ? each : best));
    // A `managedBy` in any of the policies applies to all of them.
    const managedBy = same.find(({ target }) => target.managedBy)?.target.managedBy;
    const rivals = same
      .filter((each) => each !== first && byRank(first, each) === 0)
      .map(({ policy }) => policy);
    claims.set(uid, { ...first, rivals, target: { ...first.target, managedBy } });
  }
  return claims;
};
