// SPDX-License-Identifier: Apache-2.0
import { verifiedPhase } from '../../../../base/domain/actions/action-result.ts';
import type { Plan, PlanStep } from '../../../../base/domain/actions/healing.ts';
import { attemptsOf, deadlockIn, planForCause, planOn } from '../../plan/candidates.ts';
import { planForLeaks } from '../../plan/leaks.ts';
import type { CandidatePlan, PlanInput, Remedy, Steps } from '../../plan/remedy.ts';
import { isGuess, isLeftToTrial } from '../../plan/trials.ts';

/** After these phases nobody knows that another restart would help. A rejection is left to the guard `notRejected`. */
const LAST_RESTART: ReadonlySet<string> = new Set(['Failed', 'Inconclusive', 'Simulated']);

/** A call cycle gets one plan for each stuck pod, which are later joined with those of its other sides. */
const forDeadlock = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const diagnosis = deadlockIn(problem);
  const [deadlock, workload] = [diagnosis?.evidence.deadlock, diagnosis?.subject.workload];
  if (!diagnosis || !deadlock || !workload || deadlock.kind === 'Database') return [];
  const isCycle = deadlock.kind === 'Cycle';
  const isSpent = attemptsOf(problem)
    // That a single restart failed is what a call cycle looks like.
    .filter(
      ({ action, together }) => action === step.action && (!isCycle || together !== undefined),
    )
    .some((each) => LAST_RESTART.has(verifiedPhase(each)) && each.reason !== 'TargetChanged');
  if (isSpent) return [];
  return deadlock.blockers
    .filter((each) => each.workload?.uid === workload.uid)
    .slice(0, isCycle ? undefined : 1)
    .flatMap((subject) =>
      planOn(problem, step, { ...diagnosis, subject }, { ...subject, workload }),
    );
};

const forSymptom = (problem: PlanInput, steps: Steps): readonly CandidatePlan[] => {
  // The kubelet has already restarted a crashing container, without success.
  const isCrashing = problem.diagnoses.some(({ cause }) => cause === 'CrashLoop');
  const plans = steps
    .flatMap((step) => planForCause(isCrashing ? { ...problem, diagnoses: [] } : problem, step))
    .filter((plan) => !isLeftToTrial(problem, plan))
    .map((plan) => ({ ...plan, ranking: { isGuess: isGuess(problem, plan) } }));
  // The guards refuse it beside a suspect release. An approver may still want it, if there is no way back.
  const doubted = plans.find(({ diagnosis }) => diagnosis.fault?.release);
  return doubted?.live && !doubted.needsApproval
    ? [
        ...plans,
        { ...doubted, needsApproval: true, ranking: { ...doubted.ranking, isLastResort: true } },
      ]
    : plans;
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'The pod at the root of a symptom, the pod that blocks the others in a deadlock, and a leaking pod whose time to OOM is within the horizon. Where a leak needs approval, it asks as soon as the leak is established.',
  treats: 'Pod',
  propose: (problem, steps) => [
    ...forSymptom(problem, steps),
    ...forDeadlock(problem, steps[0]),
    ...planForLeaks(problem, steps[0]),
  ],
};
