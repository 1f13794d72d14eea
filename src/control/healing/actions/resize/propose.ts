// SPDX-License-Identifier: Apache-2.0
import { isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import type { ActionSummary } from '../../../../base/domain/actions/healing.ts';
import { isDisturbing, stopgapOn } from '../../../safety/counted-records.ts';
import { isTestedByResize, leaksFor } from '../../plan/leaks.ts';
import type { PlanInput, PlannedLeak, Remedy } from '../../plan/remedy.ts';

/** The first half of the horizon is left to the fix, because most refusals clear on their own. */
const HORIZON_SHARE = 0.5;
/** With less time left than this, plus the wait for the next sample, a replacement may come too late. */
const MIN_REMAINING_MS = 60_000;
/** Refusals of the fix that apply to a stopgap too. When they clear, the fix has priority. */
const BLOCKS_BOTH: ReadonlySet<string> = new Set(['Paused', 'StaleData', 'NotCorroborated']);

/** The fix is about to write to the pod, which must not change meanwhile; or, in a dry run, would have replaced it. */
const claimsPod = ({ open, phase, actedAtMs }: ActionSummary): boolean =>
  (open && actedAtMs === null) || phase === 'Executing' || phase === 'Simulated';

const isDue = (leak: PlannedLeak, problem: PlanInput): boolean => {
  const [{ plan, timeToOomMs, horizonMs }, { records = [], blockers }] = [leak, problem];
  const { target, diagnosis } = plan;
  // A higher limit does not enlarge a heap that has its own ceiling.
  if (diagnosis.evidence.measures['fullHeapBytes'] !== undefined) return false;
  const blocker = blockers?.get(diagnosis.evidence);
  if (BLOCKS_BOTH.has(blocker?.reason ?? '')) return false;
  const own = records.filter(
    ({ live, workloadUid }) => live === plan.live && workloadUid === target.workload.uid,
  );
  if (stopgapOn(target, own) !== undefined) return false;
  const fixes = own.filter(({ action }) => !isStopgap(action));
  if (fixes.some((each) => each.targetUid === target.pod.uid && claimsPod(each))) return false;
  if (
    isTestedByResize(leak, problem) &&
    !fixes.some((each) => each.open && each.targetUid === target.pod.uid)
  )
    return (
      timeToOomMs < Math.max(horizonMs, 1.5 * (diagnosis.evidence.measures['replacementMs'] ?? 0))
    );
  // While pods of the workload are being replaced, this one's turn may come at any moment.
  const waitMs = fixes.some(isDisturbing) ? 0 : (blocker?.leftMs ?? Number.POSITIVE_INFINITY);
  const neededMs = waitMs + MIN_REMAINING_MS + (diagnosis.evidence.sampleIntervalMs || 0);
  return timeToOomMs < Math.min(HORIZON_SHARE * horizonMs, neededMs);
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'Each leaking pod that would run out of memory before its replacement is allowed or Ready, or that may be a cache whose template has been restarted before.',
  treats: 'Pod',
  propose: (problem, [step]) =>
    leaksFor(problem, step)
      .filter((leak) => isDue(leak, problem))
      .map(({ plan }) => plan),
};
