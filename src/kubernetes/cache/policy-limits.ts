// SPDX-License-Identifier: Apache-2.0
/**
 * How many HealingPolicies a namespace may have at work. The loop's cost for a namespace is the sum of what its
 * policies select, so without these limits it would grow with policies times workloads. The oldest policies win: a
 * new one never stops one that works.
 */
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { FaultyPolicy } from '../objects/parse-kinds.ts';

/** HealingPolicies of one namespace. */
export const MAX_POLICIES = 500;
/** Their targets together: each is compared with every workload of the namespace. */
export const MAX_TARGETS = 2_000;
/** Their triggers together: the analysis worker binds them all again when one changes. */
export const MAX_TRIGGERS = 5_000;
/**
 * A check is one trigger on one container, and takes kilobytes of a heap that all namespaces share. A namespace may have
 * the larger of these two, so its share grows with its pods and not with its policies.
 */
export const MIN_CHECKS = 10_000;
/** The checks that each container of a namespace adds to its share. */
export const CHECKS_PER_CONTAINER = 16;
/** HealingPolicies that select one workload. ClusterHealingPolicies are not counted. */
export const MAX_POLICIES_OF_WORKLOAD = 50;

/** Reason of `Ready=False` on a policy beyond one of the limits. */
export const TOO_MANY_POLICIES = 'TooManyPolicies';

const compare = (a: string, b: string): number => Number(a > b) - Number(a < b);

/** Orders policies the same way on every replica: the oldest first. */
export const byAge = ({ metadata: a }: HealingPolicy, { metadata: b }: HealingPolicy): number =>
  compare(a.creationTimestamp, b.creationTimestamp) || compare(a.name, b.name);

const refused = ({ metadata, status }: HealingPolicy): FaultyPolicy => ({
  metadata,
  rawStatus: status,
  reason: TOO_MANY_POLICIES,
  message: `namespace ${metadata.namespace} may have ${MAX_POLICIES} HealingPolicies with ${MAX_TARGETS} targets and ${MAX_TRIGGERS} triggers together, and older ones leave no room for this. Delete some, or cover more workloads with one selector`,
});

const countThatFits = (policies: readonly HealingPolicy[]): number => {
  let [targets, triggers] = [0, 0];
  const firstBeyond = policies.findIndex(({ spec }, index) => {
    targets += spec.targets.length;
    triggers += spec.triggers.length;
    return index >= MAX_POLICIES || targets > MAX_TARGETS || triggers > MAX_TRIGGERS;
  });
  return firstBeyond < 0 ? policies.length : firstBeyond;
};

/** Splits the policies of one namespace into those at work and those beyond the limit. */
export const withinLimit = oncePer(
  (
    all: readonly HealingPolicy[],
  ): { readonly accepted: readonly HealingPolicy[]; readonly refused: readonly FaultyPolicy[] } => {
    if (countThatFits(all) === all.length) return { accepted: all, refused: [] };
    const sorted = all.toSorted(byAge);
    const count = countThatFits(sorted);
    return {
      accepted: sorted.slice(0, count),
      refused: sorted.slice(count).map(refused),
    };
  },
);
