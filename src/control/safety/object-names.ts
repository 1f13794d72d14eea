// SPDX-License-Identifier: Apache-2.0
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { PodRef, WorkloadRef } from '../../base/domain/cluster/entity.ts';

/** Names a pod in a message, as `kubectl` does: `pod shop/web-1`. */
export const podText = ({ namespace, name }: Omit<PodRef, 'uid'>): string =>
  `pod ${namespace}/${name}`;

/** Names a workload in a message: `Deployment shop/web`. */
export const workloadText = ({ kind, namespace, name }: WorkloadRef): string =>
  `${kind} ${namespace}/${name}`;

/** Names a policy in a message: `HealingPolicy shop/leaks`, or `ClusterHealingPolicy leaks in namespace shop`. */
export const policyText = ({ metadata: { namespace, name }, cluster }: HealingPolicy): string =>
  cluster === undefined
    ? `HealingPolicy ${namespace}/${name}`
    : `ClusterHealingPolicy ${name} in namespace ${namespace}`;

const MAX_NAMED = 5;

/** Lists the first few distinct names, in a stable order. */
export const nameList = (names: readonly string[]): string => {
  const sorted = [...new Set(names)].toSorted();
  const more = sorted.length > MAX_NAMED ? ` and ${sorted.length - MAX_NAMED} more` : '';
  return `${sorted.slice(0, MAX_NAMED).join(', ')}${more}`;
};
