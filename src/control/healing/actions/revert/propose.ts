// SPDX-License-Identifier: Apache-2.0
/**
 * Offers a revert to the planner. For each suspect change of an Incident it finds the `Scope`, builds the proposal, and
 * returns the first that is not refused. Taking back an earlier revert that made things worse comes before that.
 */

import type { HealingPolicy } from '../../../../api/healing-policy.ts';
import { selectingTarget } from '../../../../api/policy-target.ts';
import {
  diagnosisOf,
  type Plan,
  type PlanStep,
  type WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import type { RevertProposal } from '../../../../base/domain/actions/revert.ts';
import { containerKey } from '../../../../base/domain/cluster/entity.ts';
import { isHomeostatChange } from '../../../../base/domain/diagnosis/change.ts';
import { BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { beganAtMs, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { isWarmingUp } from '../../../../base/domain/evidence/warm-up.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import { planOn, wasTried } from '../../plan/candidates.ts';
import type { CandidatePlan, ChangeContext, PlanInput, Remedy } from '../../plan/remedy.ts';
import { proposalFor } from './proposal.ts';
import { needsUndo, Scope } from './scope.ts';
import { takeBackFor } from './take-back.ts';
import { awaitedBy, isForRollback, isStalled, rulesOutRollback } from './timing.ts';

/**
 * Picks the watched container that a plan names. A workload without pods is represented by a pod of a failing caller,
 * or else by itself.
 */
const targetFor = (
  { state, symptoms, targets }: ChangeContext,
  policy: HealingPolicy,
  facts: WorkloadFacts,
): Plan['target'] => {
  const watched = new Set(targets.containers);
  const workload = facts.ref;
  const watchedContainer = [workload.uid, ...symptoms.map(subjectKey)]
    .flatMap((uid) => state.podsOf(uid))
    .filter((pod) => !pod.facts.deleting)
    .flatMap(({ facts: { namespace, name, uid, containers } }) =>
      containers.map((each) => ({ pod: { namespace, name, uid }, container: each.name })),
    )
    .find(({ pod, container }) => watched.has(containerKey(pod.uid, container)));
  const { namespace, name, uid } = workload;
  const [container = ''] = selectingTarget(policy, facts)?.containers ?? [];
  return { workload, ...(watchedContainer ?? { pod: { namespace, name, uid }, container }) };
};

/** Returns the plan for the first workload, with the plans for the others in `together`. */
const planFor = (
  problem: PlanInput,
  step: PlanStep,
  revert: RevertProposal,
  first: WorkloadFacts,
): readonly Plan[] => {
  const { changes: context, incident, policy } = problem;
  const warmedUp = context?.symptoms.filter((each) => !isWarmingUp(each)) ?? [];
  // A plan carries one symptom. An error rate is preferred, because the guard `minHealthy` lets more pods be stopped
  // if it knows that their requests fail anyway.
  const evidence =
    warmedUp.find(({ detector }) => detector === 'ErrorRate') ??
    warmedUp[0] ??
    context?.symptoms[0];
  if (!context || !incident || !evidence) return [];
  // The search starts at index 1, since the list begins with the first workload.
  const others = healableIn(context.targets).filter(({ ref }) =>
    revert.workloads?.includes(keyOf(ref), 1),
  );
  const [plan, ...together] = [first, ...others]
    .flatMap((each) =>
      planOn(
        problem,
        step,
        diagnosisOf(incident.metadata.name, evidence),
        targetFor(context, policy, each),
      ),
    )
    .map((each) => ({
      ...each,
      revert,
      ...(revert.takesBack && { takesBack: revert.takesBack.name }),
    }));
  return plan ? [{ ...plan, ...(together.length > 0 && { together }) }] : [];
};

/**
 * Whether the release has no verdict, and was made before this operator process watched the workload. The process may
 * then have no previous pods to compare the release with, so no rollback would come, and a revert has to step in.
 */
const predatesProcess = (
  { releaseVerdict, nowMs }: PlanInput,
  { context, first, suspect }: Scope,
): boolean =>
  releaseVerdict === undefined &&
  context.state.changes.unknown(first.ref, suspect.change.atMs, nowMs).includes('Template');

/**
 * Whether a revert has already restored the suspect. This reads all HealingActions: the revert may belong to another
 * Incident, and a poll may not show who restored a ConfigMap.
 */
const isUndone = ({ context: { state }, suspect: { change }, deploys }: Scope): boolean =>
  state
    .actions(change.object.namespace)
    .some(
      ({ spec, status }) =>
        Date.parse(status?.doneAt?.[0] ?? '') > (deploys.at(-1)?.toMs ?? change.atMs) &&
        spec.revert?.fields?.some((each) => keyOf(each) === keyOf(change.object)),
    );

/** Returns the plan for one scope, or none if there is nothing to undo or `rollback` can do it. */
const candidatesFor = (
  problem: PlanInput,
  step: PlanStep,
  scope: Scope,
  isRule = false,
): readonly CandidatePlan[] => {
  const { nowMs } = problem;
  const rows = scope.context.suspectRows.filter(({ type }) => type !== 'Flag');
  const revert = proposalFor(scope, rows, nowMs);
  if (revert === undefined || isUndone(scope)) return [];
  // A rule names its own action, so it never leaves the work to `rollback`.
  const isLeftToRollback =
    !isRule &&
    isForRollback(scope, revert, problem.policy) &&
    !predatesProcess(problem, scope) &&
    !isStalled(scope, problem);
  if (isLeftToRollback) return [];
  const waitsUntil = awaitedBy(scope, revert, nowMs);
  return planFor(problem, step, { ...revert, ...(waitsUntil && { waitsUntil }) }, scope.first).map(
    (plan) => ({
      ...plan,
      ranking: {
        needsNoVerdict: isStalled(scope, problem) || rulesOutRollback(scope, revert, nowMs),
        coversRelease: revert.objects.some(({ kinds }) => kinds.includes('Template')),
        coversTwins: [...scope.workloads].some((each) => scope.likeness(each)),
        isImpossible: revert.refusal !== undefined,
      },
    }),
  );
};

/** Returns the plan that takes back an earlier revert which made things worse; none if there is no such revert. */
const takingBack = (
  problem: PlanInput,
  step: PlanStep,
  { targets }: ChangeContext,
): readonly Plan[] => {
  const revert = takeBackFor(problem);
  const first =
    revert && healableIn(targets).find(({ ref }) => keyOf(ref) === revert.workloads?.[0]);
  return first ? planFor(problem, step, revert, first) : [];
};

/**
 * Proposes for a rule, which is a step with its own triggers. It reverts the last change before the trigger, suspect or
 * not, since an alert may be pending for longer than a change stays a suspect.
 */
const proposeForRule = (problem: PlanInput, step: PlanStep): readonly CandidatePlan[] => {
  const { changes: context } = problem;
  const evidence = context?.symptoms[0];
  if (!context || !evidence) return [];
  const takeBackPlans = takingBack(problem, step, context);
  if (takeBackPlans.length > 0) return takeBackPlans;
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
  return candidatesFor(problem, step, new Scope(context, last, [last], workload), true);
};

export const proposal: Omit<Remedy, 'id'> = {
  fits: 'The deploy or edit behind the first suspect change of an Incident that can be reverted, and belongs to a target of the policy.',
  treats: 'Change',
  proposeForRule,
  propose: (problem, [step]) => {
    const { changes: context, suspects = [] } = problem;
    if (context === undefined) return [];
    const takeBackPlans = takingBack(problem, step, context);
    // A revert that has made things worse looks like a bad release, so a rollback may be proposed too. That would undo
    // only a part of the revert, which is why this plan excludes all others.
    if (takeBackPlans.length > 0)
      return takeBackPlans.map((plan) => ({
        ...plan,
        ranking: { isExclusive: true, needsNoVerdict: true },
      }));
    const refused: CandidatePlan[] = [];
    for (const suspect of suspects) {
      const records = (problem.records ?? []).filter(({ actedAtMs, phase, reason }) => {
        // Neither counts as an attempt: a revert that another deploy interrupted, or one from before this change.
        const wasInterrupted = phase === 'Failed' && reason === 'TargetChanged';
        const precedesChange = suspect.change.atMs > (actedAtMs ?? Infinity);
        return !wasInterrupted && !precedesChange;
      });
      const workload = healableIn(context.targets).find(
        ({ ref }) => ref.name === suspect.workload.name,
      );
      if (workload === undefined || wasTried({ ...problem, records }, step)) continue;
      const candidates = candidatesFor(
        problem,
        step,
        new Scope(context, suspect, suspects, workload),
      );
      if (candidates.some(({ revert }) => !revert?.refusal)) return candidates;
      refused.push(...candidates);
    }
    // No suspect can be reverted. The first refusal is passed on, so that the Incident can say why.
    return refused.slice(0, 1);
  },
};
