// SPDX-License-Identifier: Apache-2.0
/**
 * Proposes restarts to the planner: for the pod at the root of a symptom, for the blocker of a deadlock, and for
 * leaks.
 */
import { verifiedPhase } from '../../../../base/domain/actions/action-result.ts';
import type { Plan, PlanStep } from '../../../../base/domain/actions/healing.ts';
import { haveFailuresEnded } from '../../../../base/domain/evidence/evidence.ts';
import { attemptsOf, deadlockIn, planForCause, planOn } from '../../plan/candidates.ts';
import { planForLeaks } from '../../plan/leaks.ts';
import type { PlanInput, Remedy, Steps } from '../../plan/remedy.ts';
import { isGuess, isLeftToTrial } from '../../plan/trials.ts';

/** After these phases nobody knows that another restart would help. A rejection is left to the guard `notRejected`. */
const UNPROMISING_PHASES: ReadonlySet<string> = new Set(['Failed', 'Inconclusive', 'Simulated']);

/**
 * Plans the restart of the first blocker. A call cycle gets a plan for each stuck pod, and these are later joined with
 * the plans for the cycle's other workloads.
 */
const forDeadlock = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const diagnosis = deadlockIn(problem);
  const deadlock = diagnosis?.evidence.deadlock;
  const workload = diagnosis?.subject.workload;
  // A deadlock of the kind `Database` needs no restart, because the database breaks it by itself.
  if (!diagnosis || !deadlock || !workload || deadlock.kind === 'Database') return [];
  const isCycle = deadlock.kind === 'Cycle';
  // The restart of a single pod is expected to fail in a call cycle. So there only the attempts count that evicted
  // several pods `together`.
  const earlierRestarts = attemptsOf(problem).filter(
    ({ action, together }) => action === step.action && (!isCycle || together !== undefined),
  );
  // An attempt that ended with TargetChanged, as when another pod took the lock, does not speak against a restart.
  const wasTriedInVain = earlierRestarts.some(
    (attempt) =>
      UNPROMISING_PHASES.has(verifiedPhase(attempt)) && attempt.reason !== 'TargetChanged',
  );
  if (wasTriedInVain) return [];
  const blockers = deadlock.blockers.filter((blocker) => blocker.workload?.uid === workload.uid);
  const subjects = isCycle ? blockers : blockers.slice(0, 1);
  return subjects.flatMap((subject) =>
    planOn(problem, step, { ...diagnosis, subject }, { ...subject, workload }),
  );
};

/** Plans the restart of the pod at the root of a symptom, unless a trial covers that question. */
const forSymptom = (problem: PlanInput, steps: Steps): readonly Plan[] => {
  // The kubelet has already restarted a crashing container, without success. So in a crash loop the confirmed diagnoses
  // are hidden from `planForCause`.
  const isCrashing = problem.diagnoses.some(({ cause }) => cause === 'CrashLoop');
  const plans = steps
    .flatMap((step) => planForCause(isCrashing ? { ...problem, diagnoses: [] } : problem, step))
    .filter((plan) => !isLeftToTrial(problem, plan))
    // A pod that is not Ready fails no requests, because it gets none.
    .filter((plan) => !(isGuess(problem, plan) && haveFailuresEnded(plan.diagnosis.evidence)));
  // While a release is a suspect, the guards refuse an automatic restart. So it is also offered for approval, in
  // case the release cannot be undone.
  const despiteRelease = plans.find(({ diagnosis }) => diagnosis.fault?.release);
  // No second plan is needed without a suspect release, in a dry run, or if the plan asks for approval anyway.
  if (!despiteRelease?.live || despiteRelease.needsApproval) return plans;
  return [...plans, { ...despiteRelease, needsApproval: true }];
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'The pod at the root of a symptom, the pod that blocks the others in a deadlock, and a leaking pod whose time to OOM is within the horizon. Where a leak needs approval, it asks as soon as the leak is established.',
  propose: (problem, steps) => [
    ...forSymptom(problem, steps),
    ...forDeadlock(problem, steps[0]),
    ...planForLeaks(problem, steps[0]),
  ],
};
