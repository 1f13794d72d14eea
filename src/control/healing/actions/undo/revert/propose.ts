// SPDX-License-Identifier: Apache-2.0
/** Builds the plans of the writers that restore a whole revision. `undo/propose.ts` orders them. */

import type { HealingPolicy } from '../../../../../api/healing-policy.ts';
import { selectingTarget } from '../../../../../api/policy-target.ts';
import {
  diagnosisOf,
  type Plan,
  type PlanStep,
  type WorkloadFacts,
} from '../../../../../base/domain/actions/healing.ts';
import type { RevertProposal } from '../../../../../base/domain/actions/revert.ts';
import { containerKey } from '../../../../../base/domain/cluster/entity.ts';
import { subjectKey } from '../../../../../base/domain/evidence/evidence.ts';
import { isWarmingUp } from '../../../../../base/domain/evidence/warm-up.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { healableIn } from '../../../../../kubernetes/cache/targets.ts';
import { isOpen } from '../../../../../kubernetes/objects/healing-action.ts';
import { planOn } from '../../../plan/candidates.ts';
import type { ChangeContext, PlanInput } from '../../../plan/remedy.ts';
import { forStep } from '../steps.ts';
import { proposalFor } from './proposal.ts';
import type { Scope } from './scope.ts';
import { takeBackFor } from './take-back.ts';
import { awaitedBy } from './timing.ts';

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
        forStep(problem, step),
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

/** Whether Helm is to take the release back already, for the Incident of another workload. */
const isLeftToHelm = ({ context, first }: Scope, { helm }: RevertProposal): boolean =>
  helm !== undefined &&
  context.state
    .actions(first.ref.namespace)
    .some((each) => isOpen(each) && each.spec.revert?.helm?.release === helm.release);

/** Returns the plan for one scope, which may be a refusal or have to wait; none if there is nothing to undo. */
export const revertFor = (problem: PlanInput, step: PlanStep, scope: Scope): readonly Plan[] => {
  const rows = scope.context.suspectRows.filter(({ type }) => type !== 'Flag');
  const revert = proposalFor(scope, rows, problem.nowMs);
  if (revert === undefined || isUndone(scope)) return [];
  const waitsUntil = isLeftToHelm(scope, revert)
    ? 'the other request for its release has ended'
    : awaitedBy(scope, problem, step);
  return planFor(problem, step, { ...revert, ...(waitsUntil && { waitsUntil }) }, scope.first);
};

/** Returns the plan that takes back an earlier revert which made things worse; none if there is no such revert. */
export const takingBack = (
  problem: PlanInput,
  step: PlanStep,
  { targets }: ChangeContext,
): readonly Plan[] => {
  const revert = takeBackFor(forStep(problem, step));
  const first =
    revert && healableIn(targets).find(({ ref }) => keyOf(ref) === revert.workloads?.[0]);
  return first ? planFor(problem, step, revert, first) : [];
};
