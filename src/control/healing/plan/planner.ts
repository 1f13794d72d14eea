// SPDX-License-Identifier: Apache-2.0
/**
 * Asks every remedy of a policy for its candidate plans, and ranks them. controller.ts calls it for leaks, and
 * proposals.ts for all other faults.
 *
 * The planner knows no remedy by name. It ranks by what a remedy `treats` and by the flags of `RemedyRank`, both in
 * remedy.ts. The candidates pass through `RANKING_STEPS`, each of which drops or reorders some. Trials are added last.
 */

import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { isStopgap, isUndo, restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { PlanInput, Remedy, RemedyRank } from './remedy.ts';
import { defersUndo } from './trials.ts';

interface Candidate extends RemedyRank {
  readonly plan: Plan;
  readonly treats: Remedy['treats'];
}

/** Returns the candidates that remain, in their new order. */
type RankingStep = (candidates: readonly Candidate[], problem: PlanInput) => readonly Candidate[];

/** Last resorts go to the end. A stopgap goes first wherever the policy lists it, because it runs beside the fix. */
const inPolicyOrder: RankingStep = (candidates) => {
  const rank = ({ plan: { step } }: Candidate) => (isStopgap(step.action) ? -1 : step.index);
  return candidates.toSorted(
    (a, b) => Number(!b.isLastResort) - Number(!a.isLastResort) || rank(a) - rank(b),
  );
};

/** Drops the plans for unconfirmed diagnoses if a confirmed diagnosis has a plan. */
const confirmedOverPlausible: RankingStep = (candidates, { unconfirmed = [] }) => {
  const confirmed = candidates.filter(({ plan }) => !unconfirmed.includes(plan.diagnosis));
  return confirmed.length > 0 ? confirmed : candidates;
};

/**
 * Avoids a second approval request beside a pending one. The pending action is not planned again. While it is still the
 * policy's first choice, the other plans remain only if they need no approval.
 */
const oneRequestAtATime: RankingStep = (candidates, { pendingAction }) => {
  const isFirstChoicePending = candidates[0]?.plan.step.action === pendingAction;
  return candidates.filter(
    ({ plan }) =>
      plan.step.action !== pendingAction && !(isFirstChoicePending && plan.needsApproval),
  );
};

/** Keeps the plans that need no approval, and marks them to be refused if the guards find that they do. */
const onlyAutomatic = (candidates: readonly Candidate[]): readonly Candidate[] =>
  candidates
    .filter(({ plan }) => !plan.needsApproval)
    .map((each) => ({ ...each, plan: { ...each.plan, isOnlyAutomatic: true } }));

/** `inPolicyOrder` comes before `oneRequestAtATime`, which looks at the first choice. */
const RANKING_STEPS = [inPolicyOrder, confirmedOverPlausible, oneRequestAtATime];

/**
 * Adds the trials to the ranked candidates. They go after the others, but before the guesses. A trial with
 * `precedesUndo` goes before everything except the automatic rollbacks.
 */
const withTrials = (
  others: readonly Candidate[],
  trials: readonly Candidate[],
  problem: PlanInput,
): readonly Candidate[] => {
  const automaticRollbacks = onlyAutomatic(
    others.filter(({ plan }) => restoresTemplate(plan.step.action)),
  );
  // A trial with `precedesUndo` is under way or has helped. Only a proven release does not wait for it.
  if (defersUndo(problem)) return automaticRollbacks;
  // No trial begins while an approval request is pending.
  if (trials.length === 0 || problem.pendingAction !== undefined) return others;
  const early = trials.filter(({ precedesUndo }) => precedesUndo);
  if (early.length > 0) return [...automaticRollbacks, ...early, ...others];
  return [
    ...others.filter(({ isGuess }) => !isGuess),
    ...inPolicyOrder(trials, problem),
    ...others.filter(({ isGuess }) => isGuess),
  ];
};

/** Collects the candidates of each remedy that the policy has a step for. Steps with `triggers` belong to rules.ts. */
const candidatesOf = (remedies: readonly Remedy[], problem: PlanInput): readonly Candidate[] => {
  const steps = problem.policy.spec.actions.flatMap((step, index) =>
    step.triggers ? [] : { index, name: step.name, action: actionOf(step).type },
  );
  const candidates: Candidate[] = [];
  for (const [propose, sharing] of Map.groupBy(remedies, (each) => each.propose)) {
    const [first, ...later] = steps.filter(({ action }) => sharing.some(({ id }) => id === action));
    if (first === undefined || sharing[0] === undefined) continue;
    const { id, treats } = sharing[0];
    const mode = treats === 'Undo' ? problem.mode : stepMode(problem.mode, problem.policy, id);
    for (const { ranking, ...plan } of propose({ ...problem, mode }, [first, ...later]))
      candidates.push({ plan, treats, ...ranking });
  }
  return candidates;
};

const rankedCandidates = (
  remedies: readonly Remedy[],
  problem: PlanInput,
): readonly Candidate[] => {
  const {
    Undo: undos = [],
    Pod: forPods = [],
    Trial: trials = [],
  } = Object.groupBy(candidatesOf(remedies, problem), ({ treats }) => treats);
  if (isUndo(problem.pendingAction ?? '') || undos.some(({ plan }) => plan.takesBack)) return undos;
  let others: readonly Candidate[] = forPods;
  for (const step of RANKING_STEPS) others = step(others, problem);
  // A new pod would only load the bad revision.
  const isPossible = undos.some(({ plan }) => !plan.revert?.refusal);
  return withTrials(isPossible ? undos : [...others, ...undos], trials, problem);
};

/** Returns the plans to try, the best first. Each step has its own mode, so some may act while others are simulated. */
export const plansFor = (remedies: readonly Remedy[], problem: PlanInput): readonly Plan[] => {
  const { mode, policy, incident, records = [], pendingAction } = problem;
  const { acting = [], DryRun: simulated = [] } = Object.groupBy(remedies, ({ id }) => {
    const modeOfStep = stepMode(mode, policy, id);
    return isActingMode(modeOfStep) ? 'acting' : modeOfStep;
  });
  const liveCandidates = rankedCandidates(acting, problem);
  const hasLiveFix =
    pendingAction !== undefined ||
    liveCandidates.some(({ plan }) => !plan.revert?.refusal) ||
    records.some(({ live, phase }) => live && phase !== 'Blocked' && phase !== 'Expired');
  // A simulated step must neither delay a real fix, nor hide how that fix ended. Leaks are planned without an Incident,
  // and keep their simulated steps, because their fix and their stopgap run side by side.
  const skipsSimulation = acting.length > 0 && incident !== undefined && hasLiveFix;
  const simulatedCandidates = skipsSimulation ? [] : rankedCandidates(simulated, problem);
  return [...simulatedCandidates, ...liveCandidates].map(({ plan }) => plan);
};
