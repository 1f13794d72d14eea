// SPDX-License-Identifier: Apache-2.0
/** Proposes a resize for each container whose evidence asks for room (see analysis/leaks/room.ts). */

import { isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import type { ActionSummary, Plan } from '../../../../base/domain/actions/healing.ts';
import { needsRoom } from '../../../../base/domain/evidence/room.ts';
import { stopgapOn } from '../../../safety/counted-records.ts';
import { leaksFor } from '../../plan/leaks.ts';
import type { PlanInput, Remedy } from '../../plan/remedy.ts';

/**
 * True if a fix rules out a resize of its pod. A fix that has yet to write, or is writing, needs the pod to stay
 * unchanged. A fix in a dry run would have replaced the pod, so there would be nothing to resize.
 */
const claimsPod = ({ open, phase, actedAtMs }: ActionSummary): boolean =>
  (open && actedAtMs === null) || phase === 'Executing' || phase === 'Simulated';

const isDue = (plan: Plan, { records = [] }: PlanInput): boolean => {
  const { target, diagnosis } = plan;
  if (!needsRoom(diagnosis.evidence)) return false;
  // Real actions and dry runs are kept apart: each counts only for plans of its own kind.
  const podActions = records.filter(
    ({ live, targetUid }) => live === plan.live && targetUid === target.pod.uid,
  );
  // A container is resized only once in the life of its pod.
  if (stopgapOn(target, podActions) !== undefined) return false;
  return !podActions.some((each) => !isStopgap(each.action) && claimsPod(each));
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'Each container whose memory nears its limit.',
  propose: (problem, [step]) =>
    leaksFor(problem, step)
      .filter(({ plan }) => isDue(plan, problem))
      // The amount of room depends on whether it waits for an approver.
      .map(({ plan }) => (problem.mode === 'Approve' ? { ...plan, needsApproval: true } : plan)),
};
