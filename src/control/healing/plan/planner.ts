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
import { isStopgap } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { PlanInput, Remedy, RemedyRank } from './remedy.ts';
import { defersUndo } from './trials.ts';

interface Candidate extends RemedyRank {
  readonly plan: Plan;
  readonly treats: Remedy['treats'];
}

/** Returns the candidates that remain, in their new order. */
type RankingStep = (candidates: readonly Candidate[], problem: PlanInput) => readonly Candidate[];

const treating = (candidates: readonly Candidate[], cause: Remedy['treats']) =>
  candidates.filter(({ treats }) => treats === cause);

/** Last resorts go to the end. A stopgap goes first wherever the policy lists it, because it runs beside the fix. */
const inPolicyOrder: RankingStep = (candidates) => {
  const rank = ({ plan: { step } }: Candidate) => (isStopgap(step.action) ? -1 : step.index);
  return candidates.toSorted(
    (a, b) => Number(!b.isLastResort) - Number(!a.isLastResort) || rank(a) - rank(b),
  );
};

/** Drops the plans for unconfirmed diagnoses if a confirmed one has a plan other than undoing a change. */
const confirmedOverPlausible: RankingStep = (candidates, { unconfirmed = [] }) => {
  const confirmed = candidates.filter(({ plan }) => !unconfirmed.includes(plan.diagnosis));
  return confirmed.some(({ treats }) => treats !== 'Change') ? confirmed : candidates;
};

/** A rollback that the verdict allows, or soon may, needs no approval. So the plans that would ask for one wait. */
const awaitReleaseVerdict: RankingStep = (candidates, { releaseVerdict }) => {
  const mayBeCause = ['Pending', 'Cause'].includes(releaseVerdict ?? 'Pending');
  const expectsRollback = mayBeCause && treating(candidates, 'Release').length > 0;
  return candidates.filter(({ treats, isLastResort, needsNoVerdict }) => {
    if (isLastResort && expectsRollback) return false;
    const awaitsVerdict = treats === 'Change' && releaseVerdict === 'Pending' && !needsNoVerdict;
    return !awaitsVerdict;
  });
};

/** While a pending approval request is still the policy's first choice, only a suspect change leads to a second one. */
const oneRequestAtATime: RankingStep = (candidates, { pendingAction }) => {
  const firstChoice = candidates.find(({ treats }) => treats !== 'Change');
  const isFirstChoicePending = firstChoice?.plan.step.action === pendingAction;
  return candidates.filter(({ treats, plan }) => {
    if (treats === 'Change') return true;
    if (plan.step.action === pendingAction) return false;
    return !(isFirstChoicePending && plan.needsApproval);
  });
};

/** Keeps the plans that need no approval, and marks them to be refused if the guards find that they do. */
const onlyAutomatic = (candidates: readonly Candidate[]): readonly Candidate[] =>
  candidates
    .filter(({ plan }) => !plan.needsApproval)
    .map((each) => ({ ...each, plan: { ...each.plan, isOnlyAutomatic: true } }));

/** If a suspect change can be undone, drops the remedies for pods: a new pod would only spread a bad setting. */
const suspectChangeFirst: RankingStep = (candidates, problem) => {
  const reverts = treating(candidates, 'Change');
  const rollbacks = treating(candidates, 'Release');
  if (reverts.length === 0) return candidates;
  // A revert that is impossible goes last, where it only adds the reason for its refusal.
  if (reverts.every(({ isImpossible }) => isImpossible))
    return [...candidates.filter((each) => !reverts.includes(each)), ...reverts];
  // A release that is proven bad is rolled back first. But if that needs approval, the request is for the whole deploy.
  if (problem.releaseVerdict === 'Cause')
    return reverts.some(({ coversRelease }) => coversRelease)
      ? [...onlyAutomatic(rollbacks), ...reverts, ...rollbacks]
      : [...rollbacks, ...reverts];
  const isReleaseSuspect = problem.suspects?.some(({ change }) => change.kind === 'Template');
  return isReleaseSuspect ? [...reverts, ...rollbacks] : reverts;
};

const exclusiveAlone: RankingStep = (candidates) => {
  const exclusive = candidates.find(({ isExclusive }) => isExclusive);
  return exclusive ? [exclusive] : candidates;
};

const RANKING_STEPS = [
  exclusiveAlone,
  inPolicyOrder,
  confirmedOverPlausible,
  awaitReleaseVerdict,
  oneRequestAtATime,
  suspectChangeFirst,
];

/**
 * Puts the trials after the other candidates, but before the guesses. A trial with `precedesUndo` follows only the
 * automatic rollbacks.
 */
const withTrials = (
  others: readonly Candidate[],
  trials: readonly Candidate[],
  problem: PlanInput,
): readonly Candidate[] => {
  const rollbacks = onlyAutomatic(treating(others, 'Release'));
  if (defersUndo(problem)) return rollbacks;
  if (trials.length === 0 || problem.pendingAction !== undefined) return others;
  const early = trials.filter(({ precedesUndo }) => precedesUndo);
  if (early.length > 0) return [...rollbacks, ...early, ...others];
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
  for (const { id, treats, propose } of remedies) {
    const [first, ...later] = steps.filter(({ action }) => action === id);
    if (first === undefined) continue;
    const mode = stepMode(problem.mode, problem.policy, id);
    for (const { ranking, ...plan } of propose({ ...problem, mode }, [first, ...later]))
      candidates.push({ plan, treats, ...ranking });
  }
  return candidates;
};

const rankedCandidates = (
  remedies: readonly Remedy[],
  problem: PlanInput,
): readonly Candidate[] => {
  const candidates = candidatesOf(remedies, problem);
  const isRevertPending = remedies.some(
    ({ id, treats }) => id === problem.pendingAction && treats === 'Change',
  );
  if (isRevertPending) return onlyAutomatic(treating(candidates, 'Release'));
  let others: readonly Candidate[] = candidates.filter(({ treats }) => treats !== 'Trial');
  for (const step of RANKING_STEPS) others = step(others, problem);
  return withTrials(others, treating(candidates, 'Trial'), problem);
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
    liveCandidates.some(({ isImpossible }) => !isImpossible) ||
    records.some(({ live, phase }) => live && phase !== 'Blocked' && phase !== 'Expired');
  // A simulated step must neither delay a real fix, nor hide how that fix ended. Leaks are planned without an Incident,
  // and keep their simulated steps, because their fix and their stopgap run side by side.
  const skipsSimulation = acting.length > 0 && incident !== undefined && hasLiveFix;
  const simulatedCandidates = skipsSimulation ? [] : rankedCandidates(simulated, problem);
  return [...simulatedCandidates, ...liveCandidates].map(({ plan }) => plan);
};
