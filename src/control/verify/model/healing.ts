// SPDX-License-Identifier: Apache-2.0
/** Homeostat's healing steps in the model: the real guards decide, and the real `predict` says what happens. */

import type { InvariantSpec } from '../../../api/invariant-spec.ts';
import { asksFirst } from '../../../api/step-mode.ts';
import { isStopgap } from '../../../base/domain/actions/action-traits.ts';
import {
  type Plan,
  type PredictedState,
  readyReplicasIn,
} from '../../../base/domain/actions/healing.ts';
import type { ActionFacts } from '../../healing/execute/action.ts';
import { resolveAndPreview } from '../../healing/execute/gather/preview.ts';
import { stateAtRisk } from '../../healing/execute/shared/data-at-risk.ts';
import type { DryRunResult } from '../../safety/change-facts.ts';
import type { GuardInput } from '../../safety/guard.ts';
import { type GuardRefusal, refusals } from '../../safety/guard-table.ts';
import { type GuardId, guards } from '../../safety/guards/index.ts';
import { budgetStatus } from './disruption-budget.ts';
import { healingRivals } from './problems.ts';
import { actionFor, NOT_MODELLED, type Snapshots } from './snapshots.ts';
import {
  type Actor,
  cachedBy,
  type ModelProblem,
  podsKey,
  type State,
  type Step,
} from './state.ts';
import type { World } from './world.ts';

/**
 * The model takes these to pass: the operator leads, nobody has paused it, and the evidence is right. A storm ends
 * even if no pod recovers, so it only delays an action.
 */
const ASSUMED: ReadonlySet<GuardId> = new Set([
  ...(['leader', 'notPaused', 'notRejected', 'sameTarget', 'fresh', 'warmedUp'] as const),
  ...(['corroborated', 'notInhibited', 'confident', 'noStorm'] as const),
]);

const EXPLORED = guards.map(({ id }) => id).filter((id) => !ASSUMED.has(id));
/** These read only the policy, so they also apply to a workload that is not in the input. */
const POLICY_ONLY_GUARDS: readonly GuardId[] = ['maintenanceWindow', 'budget'];

/** The guards' decision about one plan. */
export interface Admission {
  readonly plan: Plan;
  readonly params: unknown;
  /** It waits for approval because the pod may hold state. The model takes every request to be approved. */
  readonly risksState: boolean;
  /** Empty: it is admitted. */
  readonly refusals: readonly GuardRefusal[];
}

/** An eviction is sent when the most pods are Ready: at once, or when the replacement is. */
const dryRunOf = (
  { inventory: { budgets } }: World,
  plan: Plan,
  facts: ActionFacts,
  predicted: readonly PredictedState[],
): DryRunResult => {
  const [budget] = budgets;
  const evicts = () =>
    actionFor(plan)
      .intents(facts)
      .some(({ verb }) => verb === 'evict');
  if (budget === undefined || !facts.target.ready || !evicts()) return { kind: 'accepted' };
  const ready = Math.max(...predicted.map(readyReplicasIn));
  const { healthy, required, allowed } = budgetStatus(
    budget,
    facts.workload.desiredReplicas,
    ready,
  );
  const why =
    healthy > required
      ? 'it has neither `minAvailable` nor `maxUnavailable`'
      : `${healthy} Ready, ${required} required`;
  const message = `${budget.id.name} allows no eviction: ${why}`;
  return allowed > 0 ? { kind: 'accepted' } : { kind: 'pdbBlocked', message, retryAfterMs: 0 };
};

const admit = (
  snapshots: Snapshots,
  gates: readonly InvariantSpec[],
  state: State,
  plan: Plan,
): Admission => {
  const { world } = snapshots;
  const policy = (state.problem as ModelProblem).policy.value;
  const action = actionFor(plan);
  const input = snapshots.actionFacts(state, plan);
  const { actFacts, predicted, objection } = resolveAndPreview(action, snapshots.seen(input));
  const facts = actFacts.kind === 'known' ? actFacts.value : input;
  const states = predicted.kind === 'known' ? predicted.value : [];
  const rivals = healingRivals(world, policy);
  const guardInput: GuardInput = {
    ...snapshots.changeFacts(state, policy, { step: plan.step.name, rivals }),
    plan,
    predicted,
    objection,
    recordName: null,
    target: snapshots.seen(facts.target),
    peers: snapshots.seen(facts.peers),
    population: NOT_MODELLED,
    corroboration: NOT_MODELLED,
    cause: snapshots.seen(null),
    livelocks: snapshots.seen([]),
    invariantInputs: snapshots.seen(snapshots.invariantInputs(state, gates)),
    dryRun: snapshots.seen(dryRunOf(world, plan, facts, states)),
  };
  const ids = world.inventory.isAssumed ? POLICY_ONLY_GUARDS : EXPLORED;
  const risksState =
    stateAtRisk({ ...input, policyParams: input.params, isQuorumGroup: world.isQuorum }) !== null;
  return {
    plan,
    risksState,
    params: facts.params,
    refusals: [...refusals(action, guardInput, ids)],
  };
};

/**
 * Leaves out the steps that give room. Whether they run depends on the free memory of a node, they yield to a VPA, and
 * the restart must be possible with and without them.
 */
const modelledPlans = ({ problem }: State): readonly Plan[] =>
  problem?.plans.filter(({ step }) => !isStopgap(step.action)) ?? [];

/** Names the policy of a problem as an actor. */
export const policyActor = ({ policy: { id } }: Pick<ModelProblem, 'policy'>): string =>
  `${id.kind} ${id.name}`;

/** The healing controller for one workload. */
export class Healing {
  readonly #snapshots: Snapshots;
  /** The decisions about all plans for the problem of a state without an action and without an outage. */
  readonly admissionsIn: (state: State) => readonly Admission[];

  constructor(snapshots: Snapshots, gates: readonly InvariantSpec[]) {
    this.#snapshots = snapshots;
    this.admissionsIn = cachedBy(podsKey, (state) =>
      state.action === null && state.outage === null
        ? modelledPlans(state).map((plan) => admit(snapshots, gates, state, plan))
        : [],
    );
  }

  /** The guard `cooldown` allows one action on a workload at a time, so a state has at most one. */
  readonly moves: Actor = (state) => {
    if (state.action !== null) return [this.#advance(state, 'goes on')];
    return this.admissionsIn(state)
      .filter((each) => each.refusals.length === 0)
      .map(({ plan, params, risksState }) => {
        const order = Object.entries(params as object).find(([name]) => name === 'order');
        const asks =
          risksState || (state.problem && asksFirst(state.problem.policy.value, plan.step.action));
        const verb = `passes the guards${asks ? ', is approved' : ''} and starts${order ? ` (${order[1]})` : ''}`;
        return this.#advance({ ...state, action: { plan, params, phase: 0 } }, verb);
      });
  };

  /** The last predicted state is the healed workload. */
  #advance(state: State, verb: string): Step {
    const action = state.action as NonNullable<State['action']>;
    const phase = action.phase + 1;
    const isOver =
      this.#snapshots.world.inventory.isAssumed ||
      phase + 1 >= this.#snapshots.phasesOf(state).length;
    const to: State = isOver
      ? { ...state, action: null, problem: null, resources: 'Declared' }
      : { ...state, action: { ...action, phase } };
    const event = (): string => {
      const pods = this.#snapshots.podsIn(to);
      return `step ${action.plan.step.name} ${isOver ? 'ends' : verb}: ${readyReplicasIn(pods)} of ${pods.desiredReplicas} replicas are Ready`;
    };
    return { to, label: { actor: policyActor(state.problem as ModelProblem), event } };
  }
}
