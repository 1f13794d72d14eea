// SPDX-License-Identifier: Apache-2.0
/**
 * Offers the undo of a revision to the planner, for the steps `rollback` and `revert` alike. It finds the suspect
 * revision, picks the writer, and returns the plans in the order in which they are tried.
 *
 * | The revision | Writer |
 * | --- | --- |
 * | changed one pod template | the workload's history (`rollback`), or else as below |
 * | changed more | patches from stored values, or the approver's `helm` (both `revert`) |
 * | cannot go back as a whole | the history, for the template alone |
 */

import {
  isUndo,
  restoresObjects,
  restoresTemplate,
} from '../../../../base/domain/actions/action-traits.ts';
import { asking, type Plan, type PlanStep } from '../../../../base/domain/actions/healing.ts';
import { isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isHomeostatChange } from '../../../../base/domain/diagnosis/change.ts';
import { BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { beganAtMs, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import { attemptsOf, onlyAutomatic, wasTried } from '../../plan/candidates.ts';
import type { ChangeContext, PlanInput, Remedy } from '../../plan/remedy.ts';
import { isWorthAGuess } from './guess.ts';
import { TRANSIENT_MS } from './revert/passing-failures.ts';
import { revertFor, takingBack } from './revert/propose.ts';
import { needsUndo, Scope } from './revert/scope.ts';
import { asksAtOnce, awaitedBy } from './revert/timing.ts';
import { diagnosedRollbacks, guessedRollback, ownSymptom } from './rollback/propose.ts';
import { opensPullRequest } from './steps.ts';

interface Writers {
  /** The plans for a release that the diagnosis blames, or still examines. */
  readonly diagnosed: readonly Plan[];
  readonly rollback: PlanStep | undefined;
  /** Missing too if the operator stores no values. */
  readonly revert: PlanStep | undefined;
}

/** Forgets the attempts that were not about this suspect: those from before it, and those that a deploy interrupted. */
const sinceSuspect = (problem: PlanInput, { suspect }: Scope): PlanInput => ({
  ...problem,
  records: (problem.records ?? []).filter(({ actedAtMs, phase, reason }) => {
    const wasInterrupted = phase === 'Failed' && reason === 'TargetChanged';
    return !wasInterrupted && suspect.change.atMs <= (actedAtMs ?? Infinity);
  }),
});

/** A template that has served well may fail because of a later Helm revision, which shows only with the next scrape. */
const awaitsRevisions = (
  { context, suspect: { change } }: Scope,
  { nowMs }: PlanInput,
): boolean => {
  const onsetMs = Math.min(...context.symptoms.map(beganAtMs));
  return (
    change.kind === 'Template' &&
    change.origin?.kind === 'Helm' &&
    nowMs < onsetMs + TRANSIENT_MS &&
    context.versions.hasServed(change, onsetMs)
  );
};

/** The rollbacks of the revision's template: those of the diagnosis, or else one on a guess. */
const historyFor = (problem: PlanInput, scope: Scope, writers: Writers): readonly Plan[] => {
  const { diagnosed, rollback } = writers;
  const covered = diagnosed.filter(({ target }) => scope.releases(target.workload));
  if (covered.length > 0)
    return covered.map((plan) =>
      problem.releaseVerdict === 'Pending' && asksAtOnce(scope, problem, plan.step)
        ? asking(plan, 'NoContrast')
        : plan,
    );
  if (!rollback || !scope.releases(scope.first.ref) || !isWorthAGuess(scope)) return [];
  return awaitedBy(scope, problem, rollback) ? [] : guessedRollback(problem, rollback, scope);
};

/** Both writers would do the same for one template, so patches are used only where the history fails. */
const forOneTemplate = (
  problem: PlanInput,
  scope: Scope,
  writers: Writers,
  patches: readonly Plan[],
): readonly Plan[] => {
  const history = historyFor(problem, scope, writers);
  const isTried = (step?: PlanStep) => step && wasTried(sinceSuspect(problem, scope), step);
  if (isTried(writers.revert)) return onlyAutomatic(history);
  if (isTried(writers.rollback)) return history;
  // A rollback is verified by the workload's own symptoms. Patches also serve for what only its callers show.
  if (!writers.rollback || ownSymptom(scope) === undefined)
    return isWorthAGuess(scope) ? [...history, ...patches] : history;
  // A pull request needs a confirmed cause.
  const mayGuess =
    isWorthAGuess(scope) &&
    !patches.some(({ step }) => opensPullRequest(problem, step)) &&
    !opensPullRequest(problem, writers.rollback);
  // An earlier template that is back was somebody's decision, which the history respects.
  if ((history.length === 0 && !mayGuess) || scope.suspect.change.isUndo) return history;
  return [
    ...history,
    ...patches.filter(({ revert }) => !revert?.refusal && !revert?.helm && !revert?.waitsUntil),
  ];
};

/**
 * There is one request, for the whole revision. Its template alone is rolled back without a request if the release is
 * proven bad, and with one only where the whole cannot go back.
 */
const forWholeRevision = (
  problem: PlanInput,
  scope: Scope,
  writers: Writers,
  [whole]: readonly Plan[],
): readonly Plan[] => {
  const history = historyFor(problem, scope, writers);
  const wasRejected = attemptsOf(sinceSuspect(problem, scope)).some(
    ({ action, phase }) => isUndo(action) && phase === 'Rejected',
  );
  if (wasRejected && history.length > 0) return onlyAutomatic(history);
  // Previous pods with the new settings have never run. They are the last way out only if a workload that no action
  // can restore, such as a CronJob, needs those settings.
  const mayAskForHalf =
    !writers.revert ||
    !scope.changesSettings() ||
    whole?.revert?.dependents?.some(({ workload }) => !isHealable(workload.kind));
  const half = mayAskForHalf ? history : onlyAutomatic(history);
  if (whole === undefined) return half;
  if (whole.revert?.refusal) return [...half, whole];
  // The release has no verdict of its own if Kubernetes has named the cause, such as a missing image.
  const { releaseVerdict = scope.changesSettings() ? 'Suspect' : 'Cause' } = problem;
  const proven = releaseVerdict === 'Cause' ? onlyAutomatic(history) : [];
  return [...proven, whole, ...(mayAskForHalf ? history : [])];
};

/** Plans the suspects in their order, up to the first revision that can go back as a whole. */
const forSuspects = (problem: PlanInput, context: ChangeContext, writers: Writers) => {
  const { suspects = [] } = problem;
  const plans: Plan[] = [];
  const scopes: Scope[] = [];
  for (const suspect of suspects) {
    const first = healableIn(context.targets).find(({ ref }) => ref.name === suspect.workload.name);
    const isPlanned = scopes.some((each) => each.first === first && each.has(suspect.change));
    if (first === undefined || isPlanned) continue;
    const scope = new Scope(context, suspect, suspects, first);
    scopes.push(scope);
    if (awaitsRevisions(scope, problem)) {
      plans.push(...onlyAutomatic(historyFor(problem, scope, writers)));
      continue;
    }
    const { revert } = writers;
    const patches =
      revert && !wasTried(sinceSuspect(problem, scope), revert)
        ? revertFor(problem, revert, scope)
        : [];
    const isOneTemplate = scope.isOneTemplate(patches[0]?.revert?.objects);
    plans.push(
      ...(isOneTemplate ? forOneTemplate : forWholeRevision)(problem, scope, writers, patches),
    );
    if (!isOneTemplate && plans.some((plan) => plan.revert && !plan.revert.refusal)) break;
  }
  const uncovered = writers.diagnosed.filter(({ target }) =>
    scopes.every((each) => !each.releases(target.workload)),
  );
  return { plans, uncovered };
};

const propose: Remedy['propose'] = (problem, steps) => {
  const { changes: context, pendingAction = '', releaseVerdict, suspects = [] } = problem;
  const rollbackSteps = steps.filter(({ action }) => restoresTemplate(action));
  const diagnosed = diagnosedRollbacks(problem, rollbackSteps);
  // Beside an open request, the ladder keeps only a rollback that needs no approval.
  if (context === undefined || isUndo(pendingAction)) return diagnosed;
  const revert = steps.find(({ action }) => context.storesValues && restoresObjects(action));
  // A revert that has made things worse looks like a bad release. A rollback would take back only a part of it.
  const takeBack = revert ? takingBack(problem, revert, context) : [];
  if (takeBack.length > 0) return takeBack;

  const writers = { diagnosed, rollback: rollbackSteps[0], revert };
  const { plans, uncovered } = forSuspects(problem, context, writers);
  const possible = plans.filter((plan) => !plan.revert?.refusal);
  // The first refusal is passed on, so that the Incident can say why.
  const refused = plans.filter((plan) => plan.revert?.refusal).slice(0, 1);
  if (!possible.some((plan) => plan.revert)) return [...possible, ...uncovered, ...refused];
  // The release is no part of the revision that can go back. It comes first only if it is proven bad.
  if (releaseVerdict === 'Cause') return [...uncovered, ...possible];
  const isReleaseSuspect = suspects.some(({ change }) => change.kind === 'Template');
  return isReleaseSuspect ? [...possible, ...uncovered] : possible;
};

/**
 * Proposes for a rule, which is a step with its own triggers. It reverts the last change before the trigger, suspect or
 * not, since an alert may be pending for longer than a change stays a suspect.
 */
export const proposeForRule = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const { changes: context } = problem;
  const evidence = context?.symptoms[0];
  if (!context?.storesValues || !evidence) return [];
  const takeBack = takingBack(problem, step, context);
  if (takeBack.length > 0) return takeBack;
  const workload = healableIn(context.targets).find(({ ref }) => ref.uid === subjectKey(evidence));
  const [last] = context.weighed
    .filter((each) => each.workload.uid === workload?.ref.uid)
    .filter(
      ({ change }) =>
        needsUndo(change) || (isHomeostatChange(change) && change.kind !== 'Replicas'),
    )
    .filter(({ change }) => change.atMs >= beganAtMs(evidence) - BEFORE_MS.listed)
    .sort((a, b) => b.change.atMs - a.change.atMs);
  // Nothing is proposed if Homeostat made the last change, or if it followed the trigger and so may be the fix.
  if (!workload || !last || !needsUndo(last.change) || last.change.atMs > beganAtMs(evidence))
    return [];
  // A rule is an instruction of its own, and does not wait for the verdict on the release.
  const scope = new Scope(context, last, [last], workload);
  return revertFor({ ...problem, releaseVerdict: undefined }, step, scope);
};

/** What the two actions share. The planner calls `propose` once, with the steps of both and the mode of the policy. */
export const undo: Pick<Remedy, 'propose'> = { propose };
