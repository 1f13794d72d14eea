// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy, Mode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { protectingMark } from '../../../base/domain/cluster/marks.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  type ChangeFacts,
  inStepMode,
  type ProposedChange,
  proposing,
  type WorkloadSnapshot,
} from '../../safety/change-facts.ts';
import type { HandoverFacts } from './handover.ts';
import type { GroupView } from './view.ts';

/** What Kubernetes says about a group, at one probe. */
export interface GroupFacts extends HandoverFacts {
  readonly nowMs: UnixMs;
  readonly policy: HealingPolicy;
  readonly mode: Mode;
  /** Other groups of the namespace that are partitioned. */
  readonly alsoPartitioned: readonly string[];
  /** What the guards need of every action. */
  readonly snapshot: WorkloadSnapshot;
}

/** What the guards get from every action on a group. */
export interface GroupChangeFacts extends ChangeFacts {
  readonly group: GroupFacts;
  readonly view: GroupView;
}

/** Returns the facts in the mode of the step with an action. */
export const forStep = (facts: GroupFacts, action: string): GroupFacts => ({
  ...facts,
  mode: stepMode(facts.mode, facts.policy, action),
  snapshot: inStepMode(facts.snapshot, action),
});

/** Puts the facts of a change to some members together. */
export const groupChangeFacts = (
  group: GroupFacts,
  view: GroupView,
  step: ProposedChange['step'],
  members: readonly string[],
): GroupChangeFacts => {
  const changed = (pod: PodFacts) =>
    members.includes(pod.name) ? { text: `pod ${pod.name}`, protectedBy: protectingMark(pod) } : [];
  return {
    ...proposing(group.snapshot, step, group.pods.flatMap(changed)),
    group: forStep(group, step.action),
    view,
  };
};
