// SPDX-License-Identifier: Apache-2.0
/** Explores one workload, and checks every property on the result. */
import { explore, type Limits } from '../../theory/checking/search.ts';
import { objectText } from './finding.ts';
import { type Circumstances, type Inventory, manifestsOf } from './inventory.ts';
import { stepsLeftOut, whyPartial } from './left-out.ts';
import type { Invariants } from './model/invariants.ts';
import { modelOf } from './model/model.ts';
import { MAX_REPLICAS, worldOf } from './model/world.ts';
import { groupStepsCanAct } from './properties/group-steps.ts';
import { invariantsHold, quorumHolds } from './properties/safety.ts';
import {
  autoscalersFollowLoad,
  replicasSettle,
  resourcesHaveOneOwner,
} from './properties/scaling.ts';
import { problemsAreHealed, stepsCanFire } from './properties/steps.ts';
import type { Explored, Property, Violation } from './properties/violation.ts';
import { unreadableIn } from './unreadable.ts';

const PROPERTIES: readonly Property[] = [
  invariantsHold,
  quorumHolds,
  replicasSettle,
  autoscalersFollowLoad,
  resourcesHaveOneOwner,
  problemsAreHealed,
  stepsCanFire,
  groupStepsCanAct,
];

/** The result for one workload. */
export interface ModelCheck extends Pick<Invariants, 'notExplored'> {
  readonly violations: readonly Violation[];
  /** False if a limit ended the search, or it could not begin. Its violations are real all the same. */
  readonly isComplete: boolean;
  /** Why it is inconclusive even if it is complete. */
  readonly partial?: string | null;
  readonly states: number;
  /** What the search covered, or why it ended early. */
  readonly bounds: string;
}

/** Why a check is inconclusive when the time is over. */
export const OVERDUE = 'the time for the search is over';

const boundsOf = ({ model, graph }: Explored, { maxStates }: Limits): string => {
  if (graph.cutBy === 'time') return OVERDUE;
  if (graph.cutBy === 'states') return `more than ${maxStates} states are reachable`;
  const sizes = [...new Set(graph.states.map(({ replicas }) => replicas))].sort((a, b) => a - b);
  const isSized = !model.world.inventory.isAssumed || sizes.length > 1;
  return [
    isSized ? `replicas ${sizes.join(', ')}` : 'only the rules of its policies',
    ...(model.limit.reachable > model.limit.replicas
      ? [`not beyond ${model.limit.replicas} replicas`]
      : []),
    ...(model.faults.length > 0 ? [`loss of one ${model.faults.join(' or ')}`] : []),
  ].join('; ');
};

/** Checks one workload. */
export const modelCheck = (
  inventory: Inventory,
  circumstances: Circumstances,
  limits: Limits,
): ModelCheck => {
  const nothing = { violations: [], notExplored: [], isComplete: false, states: 0 };
  if (limits.isOverdue?.() === true) return { ...nothing, bounds: OVERDUE };
  const [unreadable] = manifestsOf(inventory).flatMap(unreadableIn);
  if (unreadable !== undefined)
    return { ...nothing, bounds: `a value of ${objectText(unreadable.object)} cannot be read` };
  const model = modelOf(worldOf(inventory, circumstances));
  if (model === null) return { ...nothing, bounds: `it has more than ${MAX_REPLICAS} replicas` };
  const explored = { model, graph: explore(model, limits) };
  const { states, cutBy } = explored.graph;
  let isOverdue = cutBy === 'time';
  // Evaluating a CEL rule in every state can take longer than finding the states.
  const checked = model.invariants.checked.map((each) => ({
    ...each,
    resultIn: (state: (typeof states)[number]) => {
      isOverdue ||= limits.isOverdue?.() === true;
      return isOverdue ? ({ verdict: 'Unknown', values: '' } as const) : each.resultIn(state);
    },
  }));
  const timed = { ...explored, model: { ...model, invariants: { ...model.invariants, checked } } };
  const violations = PROPERTIES.flatMap((property) => (isOverdue ? [] : property(timed)));
  if (isOverdue) return { ...nothing, states: states.length, bounds: OVERDUE };
  return {
    violations,
    notExplored: [...model.invariants.notExplored, ...stepsLeftOut(model.world)],
    partial: whyPartial(explored),
    isComplete: cutBy === null,
    states: states.length,
    bounds: boundsOf(explored, limits),
  };
};
