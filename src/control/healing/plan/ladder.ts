// SPDX-License-Identifier: Apache-2.0
/**
 * The ladder: the order in which fixes are tried. A remedy proposes a plan only if it applies and has not been tried,
 * so the first plan is the next step. The others follow if the guards refuse it (execute/submissions.ts).
 */

import {
  isReplacement,
  isStopgap,
  isUndo,
  restoresTemplate,
  traitsOf,
} from '../../../base/domain/actions/action-traits.ts';
import { asking, type Plan } from '../../../base/domain/actions/healing.ts';
import { onlyAutomatic } from './candidates.ts';
import type { PlanInput } from './remedy.ts';
import { defersUndo, isGuess, precedesUndo } from './trials.ts';

type Test = (plan: Plan, problem: PlanInput) => boolean;

const undoes = ({ step }: Plan): boolean => isUndo(step.action);
const raisesLimit = ({ step }: Plan): boolean => traitsOf(step.action).effect === 'LimitRaised';

/** A plan is on the first rung that it fits. Plans on one rung keep their order. */
const RUNGS = {
  /** It runs beside the fix of a leak. */
  Stopgap: ({ step }) => isStopgap(step.action),
  Undo: (plan) => undoes(plan) && plan.revert?.refusal === undefined,
  MeasuredLimit: (plan, { trial }) => raisesLimit(plan) && trial?.shortage !== undefined,
  /** The kubelet reports the pod, or it leaks or holds a lock. */
  ReportedPod: (plan, problem) => !undoes(plan) && !plan.trial && !isGuess(problem, plan),
  SuspectedLimit: (plan, { trial }) => raisesLimit(plan) && !trial?.suspected?.isUnlikely,
  /** A pod where the cause is, and then one of its backend: diagnose/restart/places.ts has their order. */
  TrialRestart: (plan) => plan.trial !== undefined && !raisesLimit(plan),
  UnlikelyLimit: raisesLimit,
  /** Only telemetry points to the pod, and no trial would measure the result. */
  GuessedPod: (plan) => !undoes(plan),
  /** It is submitted only so that the Incident says why the undo is refused. */
  ImpossibleUndo: undoes,
} satisfies Record<string, Test>;

const rungOf = (plan: Plan, problem: PlanInput): number =>
  Object.values<Test>(RUNGS).findIndex((fits) => fits(plan, problem));

const automaticRollbacks = (plans: readonly Plan[]): readonly Plan[] =>
  onlyAutomatic(plans.filter(({ step }) => restoresTemplate(step.action)));

/**
 * Holds back a restart that has an undo above it, because a new pod loads the suspect revision too. Evidence against
 * the revision drops the restart, and a mere suspicion makes it ask. A trial has its own check, `SuspectChange`.
 */
const belowUndo = (plan: Plan, undos: readonly Plan[], problem: PlanInput): readonly Plan[] => {
  if (!isReplacement(plan.step.action)) return [plan];
  const { suspects = [], releaseVerdict = 'Pending' } = problem;
  if (undos.some(({ revert }) => revert)) {
    const hasEvidence = suspects.some(({ verdict }) => verdict !== 'Possible');
    return hasEvidence ? [] : [asking(plan, 'OtherCause')];
  }
  // The rollback may yet run alone, so nobody is asked meanwhile.
  const mayBeProven = undos.length > 0 && ['Pending', 'Cause'].includes(releaseVerdict);
  return mayBeProven && plan.needsApproval ? [] : [plan];
};

/** An open request is overtaken by what can run at once. That for a restart also gives way to an undo. */
const besideRequest = (plans: readonly Plan[], pendingAction: string): readonly Plan[] => {
  if (isUndo(pendingAction)) return automaticRollbacks(plans);
  return plans
    .filter(({ step, trial }) => step.action !== pendingAction && !trial)
    .flatMap((plan) => (undoes(plan) ? [plan] : onlyAutomatic([plan])));
};

/** Returns the plans in the order in which they are tried. */
export const inLadderOrder = (proposed: readonly Plan[], problem: PlanInput): readonly Plan[] => {
  // An undo that has made things worse is taken back before anything else is tried.
  const takeBack = proposed.find(({ takesBack }) => takesBack);
  if (takeBack) return [takeBack];

  const undos = proposed.filter(RUNGS.Undo);
  const plans = proposed
    .flatMap((plan) => belowUndo(plan, undos, problem))
    .toSorted((a, b) => rungOf(a, problem) - rungOf(b, problem));
  // Where evidence shows that the cause is not in the revision, its undo waits for the trial, unless it runs alone.
  if (defersUndo(problem)) return automaticRollbacks(plans);
  if (problem.pendingAction !== undefined) return besideRequest(plans, problem.pendingAction);
  const early = plans.filter((plan) => precedesUndo(problem, plan));
  if (early.length === 0) return plans;
  return [...automaticRollbacks(plans), ...early, ...plans.filter(({ trial }) => !trial)];
};
