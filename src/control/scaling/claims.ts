// SPDX-License-Identifier: Apache-2.0
/** Which policy scales which workload. */

import { type ScalingStep, scalingStepOf } from '../../api/autoscale.ts';
import { type HealingPolicy, isActingMode } from '../../api/healing-policy.ts';
import { stepMode } from '../../api/step-mode.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { isOnlyWatched } from '../../base/domain/cluster/workload-kinds.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { replicaRuleOf } from './decide/add-replicas.ts';
import type { NamedWorkload } from './owner/read.ts';

/** Policies that are evaluated for one workload. Each counts every span of its pods, in a thread that all share. */
export const MAX_POLICIES = 8;

/** One policy and one workload. */
export interface ScalingClaim {
  /** Name of the ReplicaHold. */
  readonly hold: string;
  readonly policy: HealingPolicy;
  readonly step: ScalingStep;
  readonly target: NamedWorkload;
  /** The workload from the watch cache; `null`: its kind is not watched. */
  readonly watched: WorkloadFacts | null;
  /** Other policies that scale it and do not give way to this one, in whatever mode. */
  readonly others: readonly HealingPolicy[];
  /** True: {@link MAX_POLICIES} others come first. */
  readonly isSurplus: boolean;
}

type UnrankedClaim = Omit<ScalingClaim, 'others' | 'isSurplus'>;

const stepOf = oncePer(({ spec }: HealingPolicy) => ({
  step: scalingStepOf(spec.actions) ?? replicaRuleOf(spec.actions),
}));

/** The step of a policy that scales, as `stepMode` takes it. */
export const scalingStepRef = (policy: HealingPolicy) => ({
  name: stepOf(policy).step?.name ?? '',
  action: 'autoscale',
});

const claimsOfOne = oncePer(({ policy, targets }: WatchedPolicy): readonly UnrankedClaim[] => {
  const { step } = stepOf(policy);
  if (step === null) return [];
  const { namespace, uid } = policy.metadata;
  const foreign = policy.spec.targets.flatMap(({ apiVersion, kind, resourceName: name }) =>
    apiVersion === 'apps/v1' || name === undefined
      ? []
      : [{ target: { apiVersion, kind, namespace, name }, watched: null }],
  );
  return [
    // The scale subresource of a Rollout says which of its pods get the traffic.
    ...targets.workloads
      .filter(({ ref }) => !isOnlyWatched(ref))
      .map((each) => ({
        target: each.ref,
        watched: each.ref.apiVersion === 'apps/v1' ? each : null,
      })),
    ...foreign,
  ].map((each) => {
    const { kind, name } = each.target;
    return { ...each, policy, step, hold: hashName(name, [uid, kind, name]) };
  });
});

export const mayScale = (policy: HealingPolicy): boolean =>
  isActingMode(stepMode(policy.spec.mode, policy, scalingStepRef(policy)));

/** Policies in an acting mode come first, then by priority; the sort is stable. */
const byRank = ({ policy: a }: UnrankedClaim, { policy: b }: UnrankedClaim): number =>
  Number(mayScale(b)) - Number(mayScale(a)) || b.spec.priority - a.spec.priority;

const ranked = (same: readonly UnrankedClaim[]): readonly ScalingClaim[] => {
  // A HealingPolicy always takes precedence over a ClusterHealingPolicy.
  const own = same.filter(({ policy }) => policy.cluster === undefined);
  const distinct = new Map((own.length > 0 ? own : same).map((claim) => [claim.hold, claim]));
  const alike = [...distinct.values()].toSorted(byRank);
  const evaluated = alike.slice(0, MAX_POLICIES).map(({ policy }) => policy);
  return alike.map((claim, index) => ({
    ...claim,
    isSurplus: index >= MAX_POLICIES,
    others: evaluated.filter(
      (other) => other !== claim.policy && other.spec.priority >= claim.policy.spec.priority,
    ),
  }));
};

/** The claims of one namespace, by the names of their holds. */
export type ScalingClaims = ReadonlyMap<string, ScalingClaim>;

/** Lists the claims of all policies by namespace. */
export const claimsOf = oncePer(
  (watched: readonly WatchedPolicy[]): ReadonlyMap<string, ScalingClaims> => {
    const byNamespace = Map.groupBy(watched.flatMap(claimsOfOne), ({ target }) => target.namespace);
    return new Map(
      [...byNamespace].map(([namespace, all]) => {
        const byTarget = Map.groupBy(all, ({ target }) => `${target.kind} ${target.name}`);
        const claims = [...byTarget.values()].flatMap(ranked);
        return [namespace, new Map(claims.map((claim) => [claim.hold, claim]))];
      }),
    );
  },
);
