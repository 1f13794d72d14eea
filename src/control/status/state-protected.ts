// SPDX-License-Identifier: Apache-2.0
/** Warns of the data stores that a policy without `restart.stateful` restarts. */

import type { ConditionResult } from '../../api/conditions.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { type Condition, MAX_CONDITIONS } from '../../api/scalars.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import { protectingMark } from '../../base/domain/cluster/marks.ts';
import type { OwnedPod } from '../../kubernetes/cache/targets.ts';
import { stepWithoutStateRule } from '../healing/execute/shared/state-at-risk.ts';
import { nameList } from '../safety/object-names.ts';
import { whyStateful } from '../safety/pod-data.ts';

const STATE_PROTECTED = 'StateProtected';

/** Names the workloads whose pods may hold state, and which neither a quorum policy nor a label or annotation protects. */
export const unprotectedStores = (
  pods: readonly OwnedPod[],
  group: GroupLookup,
): readonly string[] => {
  const names = pods
    .filter(({ pod }) => whyStateful(pod.facts) !== null && protectingMark(pod.facts) === null)
    .filter(({ workload }) => protectingMark(workload) === null && !group(workload.ref.uid))
    .map(({ workload: { ref } }) => `${ref.kind} ${ref.name}`);
  return [...new Set(names)].sort();
};

/** The condition is absent unless there is something to warn of. */
export const stateConditions = (
  policy: HealingPolicy,
  stores: readonly string[],
): readonly ConditionResult[] => {
  const step = stepWithoutStateRule(policy);
  if (step === undefined || stores.length === 0) return [];
  const message = `${nameList(stores)} may hold state, and mode Auto restarts such pods without approval: set \`restart.stateful\` in step ${step} to RequireApproval or Allow`;
  return [{ type: STATE_PROTECTED, holds: false, reason: 'StatefulTargets', message }];
};

const ADVICE = ['Suspendable', STATE_PROTECTED, 'FixRecognizable', 'AlertsIgnored'];

/** The API server refuses a status with too many conditions, so as much advice is dropped as needed, in that order. */
export const withinLimit = (conditions: readonly Condition[]): Condition[] => {
  const present = ADVICE.filter((type) => conditions.some((each) => each.type === type));
  const dropped = present.slice(0, Math.max(0, conditions.length - MAX_CONDITIONS));
  return conditions.filter(({ type }) => !dropped.includes(type));
};
