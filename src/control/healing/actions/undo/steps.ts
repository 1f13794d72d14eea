// SPDX-License-Identifier: Apache-2.0
/** Reads what a step of the undo sets for itself. The steps of both names are planned together, and may differ. */

import { actionOf } from '../../../../api/healing-policy.ts';
import { stepMode } from '../../../../api/step-mode.ts';
import type { PlanStep } from '../../../../base/domain/actions/healing.ts';
import type { PlanInput } from '../../plan/remedy.ts';

const stepIn = ({ policy }: PlanInput, { name }: PlanStep) =>
  policy.spec.actions.find((each) => each.name === name);

/** Returns the problem in the mode of one step. */
export const forStep = (problem: PlanInput, step: PlanStep): PlanInput => ({
  ...problem,
  mode: stepMode(problem.mode, problem.policy, step),
});

export const opensPullRequest = (problem: PlanInput, step: PlanStep): boolean => {
  const written = stepIn(problem, step);
  return written !== undefined && Object(actionOf(written).params).pullRequest === true;
};

/** Whether the step takes effect without an approver, even on a guess. */
export const actsOnGuess = (problem: PlanInput, step: PlanStep): boolean =>
  opensPullRequest(problem, step) ||
  (forStep(problem, step).mode === 'Auto' &&
    stepIn(problem, step)?.waive?.includes('NoContrast') === true);
