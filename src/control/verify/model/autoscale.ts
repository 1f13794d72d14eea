// SPDX-License-Identifier: Apache-2.0
/** Homeostat's `autoscale` in the model: it wants what the load needs, and the real bounds and guards limit that. */

import { type ScalingStep, scalingStepOf } from '../../../api/autoscale.ts';
import { type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import type { InvariantSpec } from '../../../api/invariant-spec.ts';
import { CONCERNS, rivalPolicies } from '../../../api/policy-target.ts';
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import { stepMode, stepsInUse } from '../../../api/step-mode.ts';
import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import { at, countAt, listAt } from '../../../kubernetes/objects/raw-json.ts';
import { workloadAsOwner } from '../../../kubernetes/objects/replica-owner.ts';
import { firstRefusal } from '../../safety/guard-table.ts';
import { autoscaleFacts, type ScalingRefusal } from '../../scaling/decide/change.ts';
import type { ScalingFacts } from '../../scaling/decide/facts.ts';
import { autoscaleAction } from '../../scaling/decide/guards.ts';
import { blockerOf, limitDirection, limitSize } from '../../scaling/decide/limit.ts';
import { NO_MEMORY, type ScalingProposal } from '../../scaling/decide/propose.ts';
import { boundsWithin } from '../../scaling/decide/rules.ts';
import type { Parsed } from '../rules.ts';
import { policyActor } from './healing.ts';
import { type Autoscaler, scalingStep } from './horizontal.ts';
import { isOutranked } from './problems.ts';
import type { Snapshots } from './snapshots.ts';
import { type Actor, cachedBy, type State } from './state.ts';
import type { World } from './world.ts';

/** The step that scales a workload. */
export interface ScalingRule {
  readonly policy: Parsed<HealingPolicy>;
  readonly step: ScalingStep;
  readonly rivals: readonly HealingPolicy[];
  readonly owners: readonly ReplicaOwner[];
  readonly min: number;
  readonly max: number;
  /** Who owns the field instead, so that the step only advises; `null`: it writes. */
  readonly managedBy: string | null;
}

const rank = ({ value: { spec, cluster } }: Parsed<HealingPolicy>): number =>
  (cluster === undefined ? 20_000 : 0) +
  (isActingMode(stepMode(spec.mode, { spec }, 'autoscale')) ? 5_000 : 0) +
  spec.priority;

/** Finds the step that scales the workload, of the policy that comes first. */
export const scalingRuleOf = (world: World, scalers: readonly Autoscaler[]): ScalingRule | null => {
  const scaling = world.policies.filter(({ value }) => scalingStepOf(stepsInUse(value)));
  const [policy] = scaling.toSorted((a, b) => rank(b) - rank(a));
  const step = policy && scalingStepOf(policy.value.spec.actions);
  if (!policy || !step) return null;
  const { cluster, metadata } = policy.value;
  const alike = scaling.map(({ value }) => value).filter((each) => !each.cluster === !cluster);
  const found = rivalPolicies(alike, metadata.uid, [world.workload], CONCERNS.scales);
  const rivals = isOutranked(world, policy.value, found) ? [] : found;
  const { workload, git } = world.inventory;
  const declared = git.replicas ?? world.workload.desiredReplicas;
  const place = { group: '', version: '', resource: '', ...workload.id };
  const [owner = workloadAsOwner(workload.raw, place, declared), ...others] = scalers.map(
    (each) => ({ ...each.owner, value: each.min, floor: null }),
  );
  const least = Math.max(1, step.params.minReplicas ?? declared);
  const bounds = owner.bounds
    ? boundsWithin(step.params, owner.bounds)
    : { min: least, max: Math.max(least, step.params.maxReplicas ?? least) };
  // A tool that reverts the workload's replicas is also the manager of the autoscaler's minimum.
  const managedBy = owner.managedBy ?? git.revertedBy;
  return { policy, step, rivals, owners: [owner, ...others], ...bounds, managedBy };
};

const STATUS = {} as ReplicaHoldStatus;

const hasCpu = ({ rawPod }: World): boolean =>
  listAt(rawPod, 'spec', 'containers').some(
    (each) => at(each, 'resources', 'requests', 'cpu') ?? at(each, 'resources', 'limits', 'cpu'),
  );

const scalingFacts = (snapshots: Snapshots, rule: ScalingRule, state: State): ScalingFacts => {
  const { policy, step, rivals, owners } = rule;
  const [first, ...others] = owners as readonly [ReplicaOwner, ...ReplicaOwner[]];
  const value = first.bounds === null ? state.replicas : Math.max(first.value, state.floor);
  // Mode and pauses are not explored.
  const spec = { ...policy.value.spec, mode: 'Auto' as const, suspend: false, pauseRequests: [] };
  const actions = spec.actions.map((each) => ({ ...each, mode: undefined }));
  const acting = { ...policy.value, spec: { ...spec, actions } };
  const snapshot = snapshots.changeFacts(state, acting, { step: step.name, rivals });
  const { nowMs } = snapshot;
  const namespace = { name: snapshots.world.workload.ref.namespace, labels: {}, annotations: {} };
  return {
    nowMs,
    step,
    hold: 'model',
    policy: acting,
    mode: 'Auto',
    snapshot: { ...snapshot, namespace: snapshots.seen(namespace) },
    workload: snapshots.workloadIn(state),
    pods: snapshots.podsIn(state).pods.map((pod) => ({ ...pod, readySinceMs: null })),
    owner: { ...first, value },
    otherOwners: others.map(({ text }) => text),
    group: snapshots.groupIn(state),
    demand: snapshots.seen({
      atMs: nowMs,
      source: 'spans',
      perSecond: state.load,
      meanSeconds: null,
      errorShare: 0,
      isSlow: false,
      doubt: null,
      troubledCallee: null,
    }),
  };
};

/** What `autoscale` does in a state. */
export interface ScalingDecision {
  /** The replicas, or the minimum of the autoscaler. */
  readonly from: number;
  readonly to: number;
  readonly refusal?: ScalingRefusal | undefined;
}

const decide = (
  snapshots: Snapshots,
  gates: readonly InvariantSpec[],
  rule: ScalingRule,
  state: State,
): ScalingDecision => {
  const scaling = scalingFacts(snapshots, rule, state);
  const { value: from, bounds } = scaling.owner;
  const wanted = Math.min(snapshots.world.maxReplicas, rule.max, Math.max(rule.min, state.load));
  const isOwnersChoice = wanted === 1 && bounds?.min === 0 && !rule.step.params.minReplicas;
  const proposal: ScalingProposal = {
    from,
    to: isOwnersChoice ? 0 : wanted,
    how: bounds === null ? 'Replicas' : 'Floor',
    reason: 'Steady',
    message: '',
    estimates: {},
    memory: NO_MEMORY,
  };
  const budgets = snapshots.world.inventory.budgets.map(({ id, raw }) => ({
    name: id.name,
    pods: countAt(raw, 0, 'spec', 'minAvailable'),
  }));
  const cpu = { used: 0, ofOnePod: hasCpu(snapshots.world) ? 1 : 0 };
  const facts = {
    ...autoscaleFacts(scaling, STATUS, proposal),
    invariantInputs: snapshots.seen(snapshots.invariantInputs(state, gates)),
    removal: snapshots.seen({ budgets, cpu }),
  };
  const refusal = blockerOf(facts);
  if (refusal !== null)
    return { from, to: refusal.releases ? (bounds?.min ?? from) : from, refusal };
  if (proposal.to === from) return proposal;
  const directed = limitDirection(proposal, facts);
  const limited = directed.to === from ? directed : limitSize(proposal, facts);
  if (limited.to === from) return limited;
  const last = firstRefusal(autoscaleAction, { ...facts, to: limited.to });
  return last === null ? limited : { from, to: from, refusal: last };
};

/** The scaling controller for one workload, in states without an action and without an outage. */
export const scalingOf = (
  snapshots: Snapshots,
  gates: readonly InvariantSpec[],
  rule: ScalingRule,
) => {
  const decisionIn = cachedBy(
    (state) =>
      `${state.replicas} ${state.problem?.kind === 'crashingRelease'} ${state.load} ${state.floor}`,
    (state) => decide(snapshots, gates, rule, state),
  );
  const actor = `${policyActor(rule)}, step ${rule.step.name}`;
  const [owner] = rule.owners;
  const moves: Actor = (state) => {
    if (rule.managedBy !== null) return [];
    const { from, to } = decisionIn(state);
    if (from === to) return [];
    const why = state.load === 0 ? 'there is no load' : `the load needs ${state.load}`;
    if (!owner?.bounds) return scalingStep(snapshots.world, state, actor, { replicas: to, why });
    const event = () => `sets the minimum of ${owner.text} from ${from} to ${to}: ${why}`;
    const floor = to > owner.bounds.min ? to : 0;
    return floor === state.floor ? [] : [{ to: { ...state, floor }, label: { actor, event } }];
  };
  return { rule, decisionIn, moves };
};
