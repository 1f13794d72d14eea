// SPDX-License-Identifier: Apache-2.0
/** Which policy scales which workload. */
import { type ScalingStep, scalingStepOf } from '../../api/autoscale.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { hashName } from '../../domain/hash-name.ts';
import type { WorkloadFacts } from '../../domain/healing.ts';
import type { NamedWorkload } from '../../execute/holds/read.ts';
import type { WatchedPolicy } from '../targets.ts';

/** One policy and one workload. */
export interface Claim {
  /** Name of the ReplicaHold. */
  readonly hold: string;
  readonly policy: HealingPolicy;
  readonly step: ScalingStep;
  readonly target: NamedWorkload;
  /** The workload as the watches see it; `null`: they do not follow its kind. */
  readonly watched: WorkloadFacts | null;
  /** Other policies that scale it and do not give way to this one, in whatever mode. */
  readonly others: readonly HealingPolicy[];
}

type Lone = Omit<Claim, 'others'>;

const claimsOfOne = ({ policy, targets }: WatchedPolicy): readonly Lone[] => {
  const step = scalingStepOf(policy.spec.actions);
  if (step === null) return [];
  const { namespace, uid } = policy.metadata;
  const foreign = policy.spec.targets.flatMap(({ apiVersion, kind, resourceName: name }) =>
    apiVersion === 'apps/v1' || name === undefined
      ? []
      : [{ target: { apiVersion, kind, namespace, name }, watched: null }],
  );
  return [
    ...targets.workloads
      .filter(({ ref }) => ref.apiVersion === 'apps/v1')
      .map((watched) => ({ target: watched.ref, watched })),
    ...foreign,
  ].map((each) => {
    const { kind, name } = each.target;
    return { ...each, policy, step, hold: hashName(name, [uid, kind, name]) };
  });
};

const known = new WeakMap<WatchedPolicy, readonly Lone[]>();

/** Lists the claims of all policies, by the names of their holds. */
export const claimsOf = (watched: readonly WatchedPolicy[]): ReadonlyMap<string, Claim> => {
  const all = watched.flatMap((each) => {
    const claims = known.get(each) ?? claimsOfOne(each);
    known.set(each, claims);
    return claims;
  });
  const byTarget = Map.groupBy(
    all,
    ({ target }) => `${target.namespace} ${target.kind} ${target.name}`,
  );
  const claims = [...byTarget.values()].flatMap((same) => {
    // Policies of a namespace and those of the cluster never compete: the former win.
    const own = same.filter(({ policy }) => policy.cluster === undefined);
    const alike = own.length > 0 ? own : same;
    return alike.map((claim) => ({
      ...claim,
      others: alike
        .map(({ policy }) => policy)
        .filter(
          (other) => other !== claim.policy && other.spec.priority >= claim.policy.spec.priority,
        ),
    }));
  });
  return new Map(claims.map((claim) => [claim.hold, claim]));
};
