// SPDX-License-Identifier: Apache-2.0
/**
 * Policies of one namespace that target the same workload: of equals none acts on it, and one that is always outranked
 * never acts at all. Workloads are known from the files, and one is imagined for each target.
 */
import type { HealingPolicy, PolicyTarget } from '../../api/healing-policy.ts';
import {
  CONCERNS,
  rivalPolicies,
  selectingTarget,
  type Targetable,
} from '../../api/policy-target.ts';
import type { Selector } from '../../base/domain/cluster/label-selector.ts';

/** A workload, and how it is called for people. */
export type Imagined = Targetable & { readonly text: string };

const labelsFor = ({
  matchLabels = {},
  matchExpressions = [],
}: Selector): Readonly<Record<string, string>> => ({
  ...Object.fromEntries(
    matchExpressions
      .filter(({ operator }) => operator === 'In' || operator === 'Exists')
      .map(({ key, values = [] }) => [key, values[0] ?? 'any']),
  ),
  ...matchLabels,
});

/** Imagines a workload that a target is meant for. */
export const meantBy = (target: PolicyTarget, namespace: string): Imagined => {
  const { apiVersion, kind, resourceName, selector = {} } = target;
  const labels = labelsFor(selector);
  const written = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  const any = written.length === 0 ? `any ${kind}` : `a ${kind} with ${written.join(', ')}`;
  return {
    ref: { apiVersion, kind, namespace, name: resourceName ?? '', uid: '' },
    labels,
    text: resourceName === undefined ? any : `${kind} ${resourceName}`,
  };
};

/** What stands between two policies. */
export interface Rivalry {
  readonly policy: HealingPolicy;
  readonly rival: HealingPolicy;
  /** The workload that both target, for people. */
  readonly workload: string;
  /** `equal`: neither acts on it. `outranked`: `policy` never acts on anything. */
  readonly kind: 'equal' | 'outranked';
}

const strongest = (rivals: readonly HealingPolicy[]): HealingPolicy | undefined =>
  rivals.toSorted((a, b) => b.spec.priority - a.spec.priority)[0];

/** Finds them. @param workloads those of the files */
export const findRivalries = (
  policies: readonly HealingPolicy[],
  workloads: readonly Imagined[],
): readonly Rivalry[] =>
  policies.flatMap((policy): readonly Rivalry[] => {
    const { namespace } = policy.metadata;
    const { priority } = policy.spec;
    const meant = policy.spec.targets.map((target) => meantBy(target, namespace));
    const known = workloads.filter((each) => selectingTarget(policy, each));
    const concerns = Object.values(CONCERNS).filter((does) => does(policy));
    const claims = [...meant, ...known].flatMap((workload) =>
      concerns.map((concern) => ({
        workload: workload.text,
        rival: strongest(rivalPolicies(policies, policy.metadata.uid, [workload], concern)),
      })),
    );
    const isAlwaysOutranked = claims.every(
      ({ rival }) => (rival?.spec.priority ?? -Infinity) > priority,
    );
    const found = claims.find(
      ({ rival }) => rival !== undefined && (isAlwaysOutranked || rival.spec.priority === priority),
    );
    if (found?.rival === undefined) return [];
    const { rival, workload } = found;
    return [{ policy, rival, workload, kind: isAlwaysOutranked ? 'outranked' : 'equal' }];
  });
