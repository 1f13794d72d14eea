// SPDX-License-Identifier: Apache-2.0
/**
 * The abstract state of one workload. It has no clock: cooldowns, budgets and stabilization windows only delay a move,
 * so every move that they would allow eventually is explored. New pods of a scale-up are Ready at once.
 */
import type { HealingPolicy } from '../../../api/healing-policy.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { Move } from '../../../theory/checking/search.ts';
import type { Parsed } from '../rules.ts';

/** Something that a trigger of a policy detects. */
export interface ModelProblem {
  readonly id: number;
  readonly kind: 'leak' | 'symptom' | 'release' | 'crashingRelease';
  readonly policy: Parsed<HealingPolicy>;
  readonly trigger: string;
  /** Index of the pod that shows it. */
  readonly pod: number;
  /** What the operator's planner proposes for it. */
  readonly plans: readonly Plan[];
}

/** An action between its first write and its end. */
export interface Running {
  readonly plan: Plan;
  /** The variant that the action has chosen, such as the order of a restart. */
  readonly params: unknown;
  /** Index into the states that the action predicts. */
  readonly phase: number;
}

/** Pods that are down for another reason than an action: a fault, or evictions by a VPA. */
export interface Outage {
  readonly kind: 'pod' | 'node' | 'zone' | 'eviction';
  /** The index of the zone, else the number of pods. */
  readonly extent: number;
}

export interface State {
  /** The number of replicas that the load needs. */
  readonly load: number;
  readonly replicas: number;
  /** The minimum that `autoscale` has set on the autoscaler; 0: none. */
  readonly floor: number;
  readonly problem: ModelProblem | null;
  readonly action: Running | null;
  readonly outage: Outage | null;
  /**
   * Who has last changed the resources of the pods. `Shrunk`: the VPA, and `Followed` once an autoscaler has reacted
   * to that. `Claimed`: the first of two VPAs, and `Reclaimed` once the second has.
   */
  readonly resources: 'Declared' | 'Shrunk' | 'Followed' | 'Claimed' | 'Reclaimed';
}

/** Who makes a move, and what happens. Few moves are ever shown, so the text is built on demand. */
export interface Label {
  readonly actor: string;
  readonly event: () => string;
  /** True for a move that may happen at any time, but need not ever: those of the environment and of a VPA. */
  readonly isOptional?: true;
}

/** Who makes a move that must happen eventually; `null` for an optional one. */
export const controllerOf = ({ actor, isOptional }: Label): string | null =>
  isOptional ? null : actor;

/** A move of the model. */
export type Step = Move<State, Label>;

/** One of the small models that make up the system. */
export type Actor = (state: State) => readonly Step[];

/** Identifies everything that the pods depend on. */
export const podsKey = ({ replicas, problem, action, outage }: State): string => {
  const running = action && `${action.plan.step.index}.${action.phase}`;
  return `${replicas} ${problem?.id} ${running} ${outage && outage.kind + outage.extent}`;
};

/** Identifies a state. Only actions go on during an outage, and they read nothing but the pods. */
export const stateKey = (state: State): string =>
  state.outage === null
    ? `${podsKey(state)} ${state.load} ${state.floor} ${state.resources}`
    : podsKey(state);

/** Caches a function of a state by the part of the state that it reads. */
export const cachedBy = <T>(key: (state: State) => string, compute: (state: State) => T) => {
  const results = new Map<string, T>();
  return (state: State): T => {
    const id = key(state);
    if (!results.has(id)) results.set(id, compute(state));
    return results.get(id) as T;
  };
};
