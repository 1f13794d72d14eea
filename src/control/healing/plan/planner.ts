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

/**
 * Drops the plans for unconfirmed diagnoses if a confirmed diagnosis has a plan. A plan to undo a change does not count
 * for this, so the others stay on offer beside it.
 */
const confirmedOverPlausible: RankingStep = (candidates, { unconfirmed = [] }) => {
  const confirmed = candidates.filter(({ plan }) => !unconfirmed.includes(plan.diagnosis));
  return confirmed.some(({ treats }) => treats !== 'Change') ? confirmed : candidates;
};

const awaitsVerdict = (
  { treats, needsNoVerdict }: Candidate,
  verdict: PlanInput['releaseVerdict'],
) => treats === 'Change' && verdict === 'Pending' && !needsNoVerdict;

/**
 * Holds back the plans that would ask for approval while a rollback, which needs none, may still come:
 *
 * - A last resort is dropped if a rollback is on offer and its release is, or may still be, proven bad.
 * - A revert is dropped while the verdict is `Pending`, unless its remedy says that it need not wait. One that covers
 *   twins stays beside a rollback, whose request it replaces.
 */
const awaitReleaseVerdict: RankingStep = (candidates, { releaseVerdict }) => {
  // A release that has no verdict yet may still get `Cause`, so it counts as `Pending` here.
  const mayBeCause = ['Pending', 'Cause'].includes(releaseVerdict ?? 'Pending');
  const expectsRollback = mayBeCause && treating(candidates, 'Release').length > 0;
  return candidates.filter((each) => {
    if (each.isLastResort && expectsRollback) return false;
    const standsIn = expectsRollback && each.coversTwins && !each.isImpossible;
    return !awaitsVerdict(each, releaseVerdict) || standsIn;
  });
};

/**
 * Avoids a second approval request beside a pending one. The pending action is not planned again. While it is still the
 * policy's first choice, the other plans remain only if they need no approval. The undo of a suspect change always
 * remains, since it may be the better remedy.
 */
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

/**
 * If a suspect change can be undone, keeps only the undos, and orders them. The remedies for pods are dropped, because
 * a new pod would only load the bad setting.
 */
const suspectChangeFirst: RankingStep = (candidates, problem) => {
  const reverts = treating(candidates, 'Change');
  const rollbacks = treating(candidates, 'Release');
  if (reverts.length === 0) return candidates;
  // A revert that is impossible goes last, where it only adds the reason for its refusal.
  if (reverts.every(({ isImpossible }) => isImpossible))
    return [...candidates.filter((each) => !reverts.includes(each)), ...reverts];
  // A release that is proven bad is rolled back first. But if that needs approval and a revert covers the whole deploy,
  // the request should be for the revert. So the rollbacks are listed twice: first as automatic only, and after the
  // reverts as they are.
  if (problem.releaseVerdict === 'Cause')
    return reverts.some(({ coversRelease }) => coversRelease)
      ? [...onlyAutomatic(rollbacks), ...reverts, ...rollbacks]
      : [...rollbacks, ...reverts];
  // Without a verdict, the rollback decides when it is time to ask.
  if (reverts.some((each) => awaitsVerdict(each, problem.releaseVerdict))) {
    const yielding = rollbacks
      .slice(0, 1)
      .map((each) => ({ ...each, plan: { ...each.plan, yieldsToRevert: true as const } }));
    return [...yielding, ...reverts, ...rollbacks];
  }
  const isReleaseSuspect = problem.suspects?.some(({ change }) => change.kind === 'Template');
  return isReleaseSuspect ? [...reverts, ...rollbacks] : reverts;
};

/** Keeps only the first exclusive candidate, if there is one. */
const exclusiveAlone: RankingStep = (candidates) => {
  const exclusive = candidates.find(({ isExclusive }) => isExclusive);
  return exclusive ? [exclusive] : candidates;
};

/**
 * `inPolicyOrder` comes before `oneRequestAtATime`, which looks at the first choice. `suspectChangeFirst` comes last,
 * so that a revert which an earlier step has dropped does not push the other remedies out.
 */
const RANKING_STEPS = [
  exclusiveAlone,
  inPolicyOrder,
  confirmedOverPlausible,
  awaitReleaseVerdict,
  oneRequestAtATime,
  suspectChangeFirst,
];

/**
 * Adds the trials to the ranked candidates. They go after the others, but before the guesses. A trial with
 * `precedesUndo` goes before everything except the automatic rollbacks.
 */
const withTrials = (
  others: readonly Candidate[],
  trials: readonly Candidate[],
  problem: PlanInput,
): readonly Candidate[] => {
  const automaticRollbacks = onlyAutomatic(treating(others, 'Release'));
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
  // While a revert awaits approval, only a rollback that needs none may overtake it.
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
