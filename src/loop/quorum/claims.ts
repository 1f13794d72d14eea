// SPDX-License-Identifier: Apache-2.0
/** Which StatefulSets are groups, and whose word counts for each. */
import { type HealingPolicy, isActingMode, isGroupStep } from '../../api/healing-policy.ts';
import { quorumTargetOf } from '../../api/policy-target.ts';
import { type MovingStep, movingStepOf, type QuorumTarget } from '../../api/quorum.ts';
import type { WorkloadFacts } from '../../domain/healing.ts';
import type { ClusterState } from '../cluster-state.ts';
import type { WatchedPolicy } from '../targets.ts';

/** One policy and one group. */
export interface Claim {
  readonly policy: HealingPolicy;
  readonly workload: WorkloadFacts;
  readonly target: QuorumTarget;
  readonly step: MovingStep | null;
  /** Policies of the same rank that would act on it too. */
  readonly rivals: readonly HealingPolicy[];
}

const RANKS: readonly ((claim: Claim) => number | boolean)[] = [
  ({ policy }) => policy.spec.actions.some(isGroupStep),
  ({ policy }) => policy.cluster === undefined,
  ({ policy }) => isActingMode(policy.spec.mode),
  ({ policy }) => policy.spec.priority,
];

const byRank = (a: Claim, b: Claim): number =>
  RANKS.map((rank) => Number(rank(b)) - Number(rank(a))).find((lead) => lead !== 0) ?? 0;

/** Lists the claim that counts for each group, by the uid of its workload. */
export const claimsOf = (
  watched: readonly WatchedPolicy[],
  state: ClusterState,
): ReadonlyMap<string, Claim> => {
  const all = watched
    .filter(({ policy }) => policy.spec.targets.some(({ quorum }) => quorum !== undefined))
    .flatMap(({ policy }) =>
      // A group stays one where a ClusterHealingPolicy leaves its healing to a policy of the namespace.
      state.workloads(policy.metadata.namespace).flatMap((workload): Claim[] => {
        const target = quorumTargetOf(policy, workload);
        return target === undefined
          ? []
          : [{ policy, workload, target, step: movingStepOf(policy.spec.actions), rivals: [] }];
      }),
    );
  const claims = new Map<string, Claim>();
  for (const claim of all.toSorted(byRank)) {
    const { uid } = claim.workload.ref;
    const first = claims.get(uid);
    // An owner that any policy names is one for all.
    const managedBy = all.find((each) => each.workload.ref.uid === uid && each.target.managedBy)
      ?.target.managedBy;
    if (first === undefined) claims.set(uid, { ...claim, target: { ...claim.target, managedBy } });
    else if (byRank(first, claim) === 0)
      claims.set(uid, { ...first, rivals: [...first.rivals, claim.policy] });
  }
  return claims;
};
