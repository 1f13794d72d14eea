// SPDX-License-Identifier: Apache-2.0
/**
 * Asks every remedy of a policy for its plans, and has ladder.ts order them. controller.ts calls it for leaks, and
 * proposals.ts for all other faults.
 */

import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import { inLadderOrder } from './ladder.ts';
import type { PlanInput, Remedy } from './remedy.ts';

/** Collects the plans of each remedy that the policy has a step for. Steps with `triggers` belong to rules.ts. */
const proposedBy = (remedies: readonly Remedy[], problem: PlanInput): readonly Plan[] => {
  const { policy } = problem;
  const steps = policy.spec.actions.flatMap((step, index) =>
    step.triggers ? [] : { index, name: step.name, action: actionOf(step).type },
  );
  const plans = [...Map.groupBy(remedies, (each) => each.propose)].flatMap(([propose, sharing]) => {
    const [first, ...later] = steps.filter(({ action }) => sharing.some(({ id }) => id === action));
    if (first === undefined) return [];
    // The steps of the undo share one proposer, which applies the mode of each.
    const mode = isUndo(first.action) ? problem.mode : stepMode(problem.mode, policy, first.action);
    return propose({ ...problem, mode }, [first, ...later]);
  });
  // The undo orders its own plans. The others follow the policy, as far as the ladder leaves that open.
  const indexOf = ({ step }: Plan): number => (isUndo(step.action) ? -1 : step.index);
  return plans.toSorted((a, b) => indexOf(a) - indexOf(b));
};

/** Returns the plans to try, the best first. Each step has its own mode, so some may act while others are simulated. */
export const plansFor = (remedies: readonly Remedy[], problem: PlanInput): readonly Plan[] => {
  const { mode, policy, incident, records = [], pendingAction } = problem;
  const { acting = [], DryRun: simulated = [] } = Object.groupBy(remedies, ({ id }) => {
    const modeOfStep = stepMode(mode, policy, id);
    return isActingMode(modeOfStep) ? 'acting' : modeOfStep;
  });
  const livePlans = inLadderOrder(proposedBy(acting, problem), problem);
  const hasLiveFix =
    pendingAction !== undefined ||
    livePlans.some(({ revert }) => !revert?.refusal) ||
    records.some(({ live, phase }) => live && phase !== 'Blocked' && phase !== 'Expired');
  // A simulated step must neither delay a real fix, nor hide how that fix ended. Leaks are planned without an Incident,
  // and keep their simulated steps, because their fix and their stopgap run side by side.
  const skipsSimulation = acting.length > 0 && incident !== undefined && hasLiveFix;
  if (skipsSimulation) return livePlans;
  return [...inLadderOrder(proposedBy(simulated, problem), problem), ...livePlans];
};
