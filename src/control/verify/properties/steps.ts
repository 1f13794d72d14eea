// SPDX-License-Identifier: Apache-2.0
/** Properties of a policy's steps: each problem is healed eventually, and each step can run. */
import {
  actionOf,
  detectorOf,
  type HealingPolicy,
  isGroupTrigger,
} from '../../../api/healing-policy.ts';
import { selectingTarget } from '../../../api/policy-target.ts';
import { DEFAULT_MIN_HEALTHY } from '../../../api/safety.ts';
import { traitsOf } from '../../../base/domain/actions/action-traits.ts';
import { isConcurrencyDetector } from '../../../base/domain/evidence/deadlock.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { findLasso } from '../../../theory/checking/lasso.ts';
import { shortestTrace } from '../../../theory/checking/search.ts';
import { actions } from '../../healing/actions/index.ts';
import type { GuardRefusal } from '../../safety/guard-table.ts';
import { isLive } from '../manifest.ts';
import { problemText } from '../model/environment.ts';
import { type Admission, policyActor } from '../model/healing.ts';
import type { Model } from '../model/model.ts';
import { healingRivals, isOutranked } from '../model/problems.ts';
import { controllerOf, type ModelProblem } from '../model/state.ts';
import type { Parsed } from '../rules.ts';
import {
  type Explored,
  type Lever,
  type Property,
  storyOf,
  type Violation,
  workloadText,
} from './violation.ts';

type Refusal = Pick<GuardRefusal, 'message'> & { readonly reason: string };

const LEVERS: Readonly<Record<string, readonly Lever[]>> = {
  PDBBlocked: ['order', 'disruptionBudget', 'size'],
  MinHealthy: ['order', 'moveLeader', 'minHealthy', 'rolloutStrategy', 'size'],
  InvariantViolated: ['order', 'rolloutStrategy', 'size'],
  InvariantUnknown: ['onUnknown'],
  BudgetExhausted: ['budgets'],
  OutsideWindow: ['windows'],
  Protected: ['annotations'],
  Conflict: ['priority'],
  NoWayBack: ['rollback'],
  OwnedByGit: ['rollback'],
  NoMaximum: ['maximum'],
};

const leversFor = (refusals: readonly Refusal[]): readonly Lever[] => {
  const all = new Set(refusals.flatMap(({ reason }) => LEVERS[reason] ?? []));
  // More replicas remove many refusals, but are rarely what is wrong.
  return [...all].toSorted((a, b) => Number(a === 'size') - Number(b === 'size'));
};

const isProtected = ({ refusals }: Admission): boolean =>
  refusals.some(({ guard }) => guard === 'protected');

const isAboutLeader = (refusals: Admission['refusals']): boolean =>
  refusals.every((each) => 'leaderToMove' in each);

/**
 * A policy that selects by labels meets workloads that its defaults rightly leave alone, such as a single replica or a
 * release that opts out of rollbacks. That is a note. So is a leader, which may change by itself, and a rollback that only
 * advises because Git owns the template.
 */
const levelOf = (model: Model, policy: HealingPolicy, { plan, refusals }: Admission) => {
  const isBroad = selectingTarget(policy, model.world.workload)?.resourceName === undefined;
  const isCaution = ({ guard, reason }: GuardRefusal): boolean =>
    (guard === 'minHealthy' && policy.spec.safety.minHealthy === DEFAULT_MIN_HEALTHY) ||
    guard === 'quorum' ||
    (guard === 'ownership' && (plan.step.action === 'rollback' || reason === 'UnsupportedOwner'));
  const isAdvice = refusals.every(({ reason }) => reason === 'OwnedByGit');
  const isNote = isAboutLeader(refusals) || isAdvice || (isBroad && refusals.every(isCaution));
  return isNote ? 'note' : 'warning';
};

const stepField = ({ id }: Parsed<HealingPolicy>, index: number) => ({
  object: id,
  path: ['spec', 'actions', index],
  step: { policy: id, index },
});

const tie = (
  model: Model,
  policy: Parsed<HealingPolicy>,
  key: string,
  { message }: Refusal,
): Violation => ({
  rule: 'Conflict',
  key,
  level: 'warning',
  levers: ['priority'],
  ...stepField(policy, 0),
  path: ['spec', 'priority'],
  message: `no policy acts on ${workloadText(model)}: ${message}`,
});

const unhealed = ({ model, graph }: Explored, problem: ModelProblem): readonly Violation[] => {
  const curesIn = model.healing.admissionsIn;
  const trace = findLasso(graph, {
    isWithin: (state) =>
      state.problem === problem &&
      curesIn(state).length > 0 &&
      curesIn(state).every((each) => each.refusals.length > 0 && !isProtected(each)),
    actorOf: controllerOf,
    countsDeadEnds: true,
  });
  const [nearest] = trace ? curesIn(trace.last) : [];
  if (trace === null || nearest === undefined) return [];
  const { plan, refusals } = nearest;
  const actor = policyActor(problem);
  const endings = refusals.map(({ reason, message }) => ({
    actor,
    event: `step ${plan.step.name} is refused (${reason}): ${message}`,
  }));
  const counterexample = storyOf(model, trace, ...endings);
  const conflict = refusals.find(({ guard }) => guard === 'conflict');
  if (conflict) return [{ ...tie(model, problem.policy, 'healing tie', conflict), counterexample }];
  const level = levelOf(model, problem.policy.value, nearest);
  const reasons = [...new Set(refusals.map(({ reason }) => reason))].join(', ');
  return [
    {
      rule: 'Unhealable',
      level,
      counterexample,
      ...stepField(problem.policy, plan.step.index),
      key: `unhealable ${actor} ${plan.step.action}${isAboutLeader(refusals) ? ' of the leader' : ''}`,
      levers: leversFor(refusals),
      causes: refusals.length,
      message: `${workloadText(model)} is never healed when ${problemText(model.world, problem)}: the guards always refuse step ${plan.step.name} (${reasons})`,
    },
  ];
};

/** Once the environment is quiet, a step that cures the problem is admitted. */
export const problemsAreHealed: Property = (explored) => {
  const all = explored.model.problems.flatMap((problem) => unhealed(explored, problem));
  return [...Map.groupBy(all, ({ key }) => key).values()].flatMap((same) => same.slice(0, 1));
};

const neverFires = (
  policy: Parsed<HealingPolicy>,
  index: number,
  why: string,
  levers: readonly Lever[],
): Violation => ({
  rule: 'NeverFires',
  level: 'warning',
  levers,
  ...stepField(policy, index),
  key: `never ${policyActor({ policy })} ${policy.value.spec.actions[index]?.name}`,
  message: `step ${policy.value.spec.actions[index]?.name} can never run: ${why}`,
});

/** The model has no edits of ConfigMaps and Services, no pod that stops being Ready by itself, and no trials. */
const runsOutsideModel = ({ spec }: HealingPolicy, action: string): boolean =>
  spec.triggers
    .filter((each) => !isGroupTrigger(each))
    .map(detectorOf)
    .some(({ type }) =>
      action === 'revert' || traitsOf(action).role === 'Trial'
        ? type !== 'MemoryLeak' && !isConcurrencyDetector(type)
        : action === 'restart' && type === UNAVAILABLE,
    );

const deadHealingSteps = ({ model }: Explored, policy: Parsed<HealingPolicy>) => {
  const plans = model.problems.flatMap((each) => (each.policy === policy ? each.plans : []));
  return policy.value.spec.actions.flatMap((step, index) => {
    const { type } = actionOf(step);
    if (step.mode === 'Observe' || step.triggers) return [];
    if (runsOutsideModel(policy.value, type) || !actions.some(({ id }) => id === type)) return [];
    // A step that is planned and always refused leaves its problem unhealed, which says more.
    if (plans.some((plan) => plan.step.index === index)) return [];
    const why = `no trigger of the policy detects a problem that a ${type} is used for`;
    return neverFires(policy, index, why, ['step']);
  });
};

/** Refusals of `autoscale` that a user has asked for. */
const INTENDED: ReadonlySet<string> = new Set(['Paused', 'Protected', 'Idle', 'ScaledToZero']);

const deadScalingStep = ({ model, graph }: Explored): readonly Violation[] => {
  if (model.scaling === null) return [];
  const { rule, decisionIn } = model.scaling;
  const { policy, min, max, managedBy } = rule;
  const index = policy.value.spec.actions.findIndex(({ name }) => name === rule.step.name);
  const dead = (why: string, ...levers: Lever[]) => [neverFires(policy, index, why, levers)];
  // An autoscaler can read the advice as a metric.
  if (managedBy !== null)
    return model.scalers.length > 0
      ? []
      : dead(`${managedBy} owns the replicas of ${workloadText(model)}, so it only advises`, 'git');
  const decisions = graph.states
    .filter(({ problem, outage }) => !problem && !outage)
    .map(decisionIn);
  if (model.initial.floor > 0 || decisions.some(({ from, to }) => from !== to)) return [];
  const refusal = decisions.find((each) => each.refusal)?.refusal;
  // The default minimum is what the workload had at first, and a live one may have been scaled up since.
  const isMinimumKnown =
    !isLive(model.world.inventory.workload) ||
    model.scalers.length > 0 ||
    rule.step.params.minReplicas !== undefined;
  const bounds = `its bounds for ${workloadText(model)} are ${min} to ${max} replicas`;
  if (refusal === undefined) return isMinimumKnown ? dead(bounds, 'step') : [];
  if (refusal.reason !== 'Conflict')
    return INTENDED.has(refusal.reason) ? [] : dead(refusal.message, ...leversFor([refusal]));
  const trace = shortestTrace(graph, ({ load }) => load !== model.initial.load);
  if (model.scalers.length > 1 || trace === null) return [];
  const event = `step ${rule.step.name} is refused (Conflict): ${refusal.message}`;
  const counterexample = storyOf(model, trace, { actor: policyActor(rule), event });
  return [{ ...tie(model, policy, 'scaling tie', refusal), counterexample }];
};

/** The maximum of an autoscaler always applies, so a higher minimum of `autoscale` is never reached. */
const unreachableMinimum = ({ model: { scaling, scalers } }: Explored): readonly Violation[] => {
  const [scaler] = scalers;
  const minReplicas = scaling?.rule.step.params.minReplicas ?? 0;
  if (scaling === null || scaler === undefined || minReplicas <= scaler.max) return [];
  const { policy, step } = scaling.rule;
  const index = policy.value.spec.actions.findIndex(({ name }) => name === step.name);
  const message = `step ${step.name} never reaches its \`minReplicas\` of ${minReplicas}: ${scaler.owner.text} allows at most ${scaler.max}`;
  const key = 'unreachable minimum';
  return [
    {
      rule: 'Conflict',
      key,
      level: 'warning',
      levers: ['step'],
      message,
      ...stepField(policy, index),
    },
  ];
};

/** Every step runs in some state. Only a complete search can show that one does not. */
export const stepsCanFire: Property = (explored) => {
  const { world } = explored.model;
  if (explored.graph.cutBy !== null) return [];
  const healing = world.policies.filter(
    ({ value }) => !isOutranked(world, value, healingRivals(world, value)),
  );
  return [
    ...healing.flatMap((policy) => deadHealingSteps(explored, policy)),
    ...deadScalingStep(explored),
    ...unreachableMinimum(explored),
  ];
};
