// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when a leaking pod gets a resize. A resize is only a stopgap; the fix is the pod's replacement. So a resize
 * is proposed when the fix would come too late, or to test whether the memory is a cache that levels off. With
 * `when: NearLimit`, the evidence says when (see analysis/leaks/room.ts). The "horizon" is the time to OOM at which the policy acts on a leak.
 */

import { isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import type { ActionSummary } from '../../../../base/domain/actions/healing.ts';
import { hasRoom, needsRoom } from '../../../../base/domain/evidence/room.ts';
import { isDisturbing, stopgapOn } from '../../../safety/counted-records.ts';
import { isTestedByResize, leaksFor } from '../../plan/leaks.ts';
import type { PlanInput, PlannedLeak, Remedy } from '../../plan/remedy.ts';

/**
 * A resize waits until only this share of the horizon is left. Most refusals of the fix clear on their own, so the fix
 * gets the time before that.
 */
const HORIZON_SHARE = 0.5;
/** With less time left than this, plus the wait for the next sample, a replacement may come too late. */
const MIN_REMAINING_MS = 60_000;
/**
 * A test for a cache starts at the latest when the time to OOM is this multiple of the time that a replacement takes.
 */
const REPLACEMENT_MARGIN = 1.5;

/** Refusals of the fix that apply to a stopgap too. When they clear, the fix has priority. */
const BLOCKS_BOTH: ReadonlySet<string> = new Set(['Paused', 'StaleData', 'NotCorroborated']);

/**
 * True if a fix rules out a resize of its pod. A fix that has yet to write, or is writing, needs the pod to stay
 * unchanged. A fix in a dry run would have replaced the pod, so there would be nothing to resize.
 */
const claimsPod = ({ open, phase, actedAtMs }: ActionSummary): boolean =>
  (open && actedAtMs === null) || phase === 'Executing' || phase === 'Simulated';

/**
 * Decides whether a leaking pod is resized now. The early exits rule a resize out. After them it is due as room, as a
 * test for a cache, or because the replacement would come too late.
 */
const isDue = (leak: PlannedLeak, problem: PlanInput): boolean => {
  const { plan, timeToOomMs, horizonMs } = leak;
  const { records = [], blockers } = problem;
  const { target } = plan;
  const { evidence } = plan.diagnosis;
  // A higher limit does not enlarge a heap that has its own ceiling.
  const isHeapLimited = evidence.measures['fullHeapBytes'] !== undefined;
  if (isHeapLimited || hasRoom(evidence)) return false;

  // Real actions and dry runs are kept apart: each counts only for plans of its own kind.
  const workloadActions = records.filter(
    ({ live, workloadUid }) => live === plan.live && workloadUid === target.workload.uid,
  );
  // A container is resized only once in the life of its pod.
  if (stopgapOn(target, workloadActions) !== undefined) return false;
  const fixes = workloadActions.filter(({ action }) => !isStopgap(action));
  const podFixes = fixes.filter(({ targetUid }) => targetUid === target.pod.uid);
  if (podFixes.some(claimsPod)) return false;
  if (needsRoom(evidence)) return true;
  // The blocker is the refusal that holds back the fix for this leak, if there is one.
  const blocker = blockers?.get(evidence);
  if (BLOCKS_BOTH.has(blocker?.reason ?? '')) return false;

  // The restart is waiting for this resize, which shows whether the memory levels off. So it is due as soon as the
  // restart would be, or earlier if a replacement is slow.
  if (isTestedByResize(leak, problem) && !podFixes.some(({ open }) => open)) {
    const replacementMs = evidence.measures['replacementMs'] ?? 0;
    return timeToOomMs < Math.max(horizonMs, REPLACEMENT_MARGIN * replacementMs);
  }
  // How long the fix still has to wait. While pods of the workload are being replaced, this pod's turn may come at any
  // moment. Otherwise it waits until its refusal ends, and if that time is unknown, the worst is assumed.
  const waitMs = fixes.some(isDisturbing) ? 0 : (blocker?.leftMs ?? Number.POSITIVE_INFINITY);
  const neededMs = waitMs + MIN_REMAINING_MS + (evidence.sampleIntervalMs || 0);
  return timeToOomMs < Math.min(HORIZON_SHARE * horizonMs, neededMs);
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'Each leaking pod that would run out of memory before its replacement is allowed or Ready, or that may be a cache whose template has been restarted before. With `when: NearLimit`, each container whose memory nears its limit.',
  treats: 'Pod',
  propose: (problem, [step]) =>
    leaksFor(problem, step)
      .filter((leak) => isDue(leak, problem))
      // The amount of room depends on whether it waits for an approver.
      .map(({ plan }) =>
        problem.mode === 'Approve' && needsRoom(plan.diagnosis.evidence)
          ? { ...plan, needsApproval: true }
          : plan,
      ),
};
