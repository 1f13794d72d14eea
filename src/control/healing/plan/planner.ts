// SPDX-License-Identifier: Apache-2.0
/** Asks every remedy of a policy for its candidates, and ranks them. It knows no remedy by name. Pure. */

import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { isStopgap } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { PlanInput, Remedy, RemedyRank } from './remedy.ts';
import { defersUndo } from './trials.ts';

interface Entry extends RemedyRank {
  readonly plan: Plan;
  readonly treats: Remedy['treats'];
}

/** Returns the entries that remain, in their new order. */
type Rule = (entries: readonly Entry[], problem: PlanInput) => readonly Entry[];

const treating = (entries: readonly Entry[], cause: Remedy['treats']) =>
  entries.filter(({ treats }) => treats === cause);

/** A stopgap runs beside the fix, wherever the policy lists it. */
const inPolicyOrder: Rule = (entries) => {
  const rank = ({ plan: { step } }: Entry) => (isStopgap(step.action) ? -1 : step.index);
  return entries.toSorted(
    (a, b) => Number(!b.isLastResort) - Number(!a.isLastResort) || rank(a) - rank(b),
  );
};

const confirmedOverPlausible: Rule = (entries, { unconfirmed = [] }) => {
  const confirmed = entries.filter(({ plan }) => !unconfirmed.includes(plan.diagnosis));
  return confirmed.some(({ treats }) => treats !== 'Change') ? confirmed : entries;
};

/** A rollback that the evidence allows, or soon may, needs no approval, so nobody is asked meanwhile. */
const awaitReleaseVerdict: Rule = (entries, problem) => {
  const verdict = problem.releaseVerdict;
  const isRollbackDue =
    treating(entries, 'Release').length > 0 && ['Pending', 'Cause'].includes(verdict ?? 'Pending');
  return entries.filter(
    ({ treats, isLastResort, needsNoVerdict }) =>
      !(isLastResort && isRollbackDue) &&
      !(treats === 'Change' && verdict === 'Pending' && !needsNoVerdict),
  );
};

/** While a pending request is still the policy's first choice, only a suspect change leads to a second one. */
const oneRequestAtATime: Rule = (entries, { pendingAction }) => {
  const first = entries.find(({ treats }) => treats !== 'Change');
  const isFirstChoice = first?.plan.step.action === pendingAction;
  return entries.filter(
    ({ treats, plan: { step, needsApproval } }) =>
      treats === 'Change' || (step.action !== pendingAction && !(isFirstChoice && needsApproval)),
  );
};

const ifAutomatic = (entries: readonly Entry[]): readonly Entry[] =>
  entries.flatMap((each) =>
    each.plan.needsApproval ? [] : { ...each, plan: { ...each.plan, isOnlyAutomatic: true } },
  );

/**
 * A new pod would only spread a bad setting. A release that is proven bad comes before a suspect change, but if someone
 * has to be asked, it is about the whole deploy. A change without a way back only adds its reason.
 */
const suspectChangeFirst: Rule = (entries, problem) => {
  const [changes, releases] = [treating(entries, 'Change'), treating(entries, 'Release')];
  if (changes.length === 0) return entries;
  if (changes.every(({ isImpossible }) => isImpossible))
    return [...entries.filter((each) => !changes.includes(each)), ...changes];
  if (problem.releaseVerdict === 'Cause')
    return changes.some(({ coversRelease }) => coversRelease)
      ? [...ifAutomatic(releases), ...changes, ...releases]
      : [...releases, ...changes];
  const isReleaseSuspect = problem.suspects?.some(({ change }) => change.kind === 'Template');
  return isReleaseSuspect ? [...changes, ...releases] : changes;
};

const exclusiveAlone: Rule = (entries) => {
  const only = entries.find(({ isExclusive }) => isExclusive);
  return only ? [only] : entries;
};

const RULES = [
  exclusiveAlone,
  inPolicyOrder,
  confirmedOverPlausible,
  awaitReleaseVerdict,
  oneRequestAtATime,
  suspectChangeFirst,
];

/** A trial comes after every fix that may be automatic and, unless the pods speak against it, every undo, but before a guess. */
const withTrials = (
  others: readonly Entry[],
  trials: readonly Entry[],
  problem: PlanInput,
): readonly Entry[] => {
  const rollbacks = ifAutomatic(treating(others, 'Release'));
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

const ranked = (remedies: readonly Remedy[], problem: PlanInput): readonly Entry[] => {
  const steps = problem.policy.spec.actions.flatMap((step, index) =>
    step.triggers ? [] : { index, name: step.name, action: actionOf(step).type },
  );
  const entries: Entry[] = [];
  for (const { id, treats, propose } of remedies) {
    const [first, ...later] = steps.filter(({ action }) => action === id);
    if (first === undefined) continue;
    const own = { ...problem, mode: stepMode(problem.mode, problem.policy, id) };
    for (const { ranking, ...plan } of propose(own, [first, ...later]))
      entries.push({ plan, treats, ...ranking });
  }
  if (remedies.some(({ id, treats }) => id === problem.pendingAction && treats === 'Change'))
    return ifAutomatic(treating(entries, 'Release'));
  const others = RULES.reduce<readonly Entry[]>(
    (left, rule) => rule(left, problem),
    entries.filter(({ treats }) => treats !== 'Trial'),
  );
  return withTrials(others, treating(entries, 'Trial'), problem);
};

/** Returns the plans to try, the best first. A simulated step neither delays one that acts, nor hides how that ended. */
export const plansFor = (remedies: readonly Remedy[], problem: PlanInput): readonly Plan[] => {
  const { mode, policy, incident, records = [], pendingAction } = problem;
  const { acting = [], DryRun: simulated = [] } = Object.groupBy(remedies, ({ id }) => {
    const own = stepMode(mode, policy, id);
    return isActingMode(own) ? 'acting' : own;
  });
  const entries = ranked(acting, problem);
  const isTakenOn =
    pendingAction !== undefined ||
    entries.some(({ isImpossible }) => !isImpossible) ||
    records.some(({ live, phase }) => live && phase !== 'Blocked' && phase !== 'Expired');
  // Leaks come without an Incident: their fix and their stopgap run side by side.
  const first = acting.length > 0 && incident && isTakenOn ? [] : ranked(simulated, problem);
  return [...first, ...entries].map(({ plan }) => plan);
};
