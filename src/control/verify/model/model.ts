// SPDX-License-Identifier: Apache-2.0
/** Puts the models of one workload together. Workloads are explored apart: none of these actors changes two of them. */
import type { System } from '../../../theory/checking/search.ts';
import { type ScalingRule, scalingOf, scalingRuleOf } from './autoscale.ts';
import { faultActor, faultsOf, loadActor, problemActor } from './environment.ts';
import { Healing } from './healing.ts';
import { type Autoscaler, autoscalerOf, gitActor, horizontalActor } from './horizontal.ts';
import { type Invariants, invariantsOf } from './invariants.ts';
import { problemsOf } from './problems.ts';
import { type ReplicaLimit, replicaLimitOf } from './replica-limit.ts';
import { Snapshots } from './snapshots.ts';
import { type Actor, type Label, type ModelProblem, type State, stateKey } from './state.ts';
import {
  evictingActor,
  resizingActor,
  rivalryActor,
  type Vertical,
  verticalsOf,
} from './vertical.ts';
import { MAX_REPLICAS, type World } from './world.ts';

/** A transition system, and its parts, which the properties ask why something happened. */
export interface Model extends System<State, Label> {
  readonly world: World;
  readonly snapshots: Snapshots;
  readonly scalers: readonly Autoscaler[];
  /** Whether several HPAs select the same pods. */
  readonly isAmbiguous: boolean;
  readonly verticals: readonly Vertical[];
  readonly invariants: Invariants;
  readonly problems: readonly ModelProblem[];
  readonly healing: Healing;
  readonly scaling: ReturnType<typeof scalingOf> | null;
  readonly limit: ReplicaLimit;
  /** The kinds of faults that are explored. */
  readonly faults: readonly string[];
}

/** The workload starts at rest: its replicas are what the load needs, within the bounds of whoever scales it. */
const initialOf = (
  world: World,
  scalers: readonly Autoscaler[],
  rule: ScalingRule | null,
): State => {
  const { git } = world.inventory;
  const [scaler] = scalers;
  const own = rule?.managedBy === null && rule.rivals.length === 0 ? rule : null;
  const floor = scaler && own?.step.params.minReplicas && own.min > scaler.min ? own.min : 0;
  // What an autoscaler has written to a live object must not change the result.
  const declared = git.replicas ?? (scaler ? 1 : world.workload.desiredReplicas);
  const { min, max } = scaler ?? own ?? { min: declared, max: declared };
  const isLeftAlone = git.revertedBy !== null || (declared === 0 && scaler === undefined);
  const replicas = isLeftAlone ? declared : Math.max(1, min, floor, Math.min(max, declared));
  const calm = { problem: null, action: null, outage: null, resources: 'Declared' } as const;
  return { ...calm, replicas, floor, load: replicas };
};

/** No load, the most that anybody scales to, and two levels between, one odd and one even for most bounds. */
const loadsOf = (
  { replicas }: State,
  ranges: readonly { min: number; max: number }[],
  limit: number,
) => {
  if (ranges.length === 0) return [];
  const min = Math.min(...ranges.map((each) => each.min));
  const max = Math.min(limit, Math.max(...ranges.map((each) => each.max)));
  const levels = [replicas, 0, max, Math.min(max, min + 1), Math.ceil((min + max) / 2)];
  return [...new Set(levels.map((each) => Math.min(each, limit)))];
};

/** A conflict over the resources has been shown by then, and nothing new follows from it. */
const SHOWN: ReadonlySet<State['resources']> = new Set(['Followed', 'Reclaimed']);

/**
 * Interleaves the actors, but for orders that reach nothing new:
 * - Whoever could scale or start an action during an outage could have done so before it, and its end leads back to a known state.
 * - `autoscale` adds only Ready pods during an action, so it is explored before and after.
 * - The environment waits for `autoscale`, though not for the autoscaler that follows its floor.
 */
const combined =
  (actors: {
    readonly healing: Actor;
    readonly autoscale: Actor;
    readonly controllers: readonly Actor[];
    readonly environment: readonly Actor[];
  }): Actor =>
  (state) => {
    if (SHOWN.has(state.resources)) return [];
    if (state.outage !== null) return state.action === null ? [] : actors.healing(state);
    const scaling = state.action === null ? actors.autoscale(state) : [];
    const others = [...actors.controllers, ...(scaling.length > 0 ? [] : actors.environment)];
    return [...actors.healing(state), ...scaling, ...others.flatMap((actor) => actor(state))];
  };

const NO_INVARIANTS: Invariants = { checked: [], gates: [], notExplored: [] };

/** Builds the model; `null` if the workload has more replicas than are explored. */
export const modelOf = (given: World): Model | null => {
  const { inventory } = given;
  const scalers = inventory.autoscalers.map(autoscalerOf);
  const rule = scalingRuleOf(given, scalers);
  const initial = initialOf(given, scalers, rule);
  if (initial.replicas > MAX_REPLICAS) return null;
  const ranges = rule === null ? scalers : [...scalers, rule];
  const limit = replicaLimitOf(
    given,
    initial.replicas,
    Math.max(0, ...ranges.map(({ max }) => max)),
  );
  const world = { ...given, maxReplicas: limit.replicas };
  const loads = loadsOf(initial, ranges, limit.replicas);
  const snapshots = new Snapshots(world, initial.replicas);
  const isSized =
    !inventory.isAssumed || scalers.length > 0 || rule?.step.params.minReplicas !== undefined;
  const sizes = [initial.replicas, ...loads, 2, 3, 5, 10].filter((each) => each > 0);
  const invariants = isSized ? invariantsOf(snapshots, initial, sizes) : NO_INVARIANTS;
  const verticals = verticalsOf(world);
  const healing = new Healing(snapshots, invariants.gates);
  const scaling = rule && scalingOf(snapshots, invariants.gates, rule);
  const problems = problemsOf(world);
  const isAmbiguous = scalers.length + inventory.overlapping.length > 1;
  // Faults and evictions pass by themselves, so they matter only where something counts the pods meanwhile.
  const countsPods = !inventory.isAssumed && (world.isQuorum || invariants.checked.length > 0);
  const moves = combined({
    healing: healing.moves,
    autoscale: scaling?.moves ?? (() => []),
    controllers: [
      ...scalers.map((each) => horizontalActor(world, each, isAmbiguous)),
      gitActor(world),
      ...verticals.map((each) => resizingActor(world, each, isAmbiguous ? undefined : scalers[0])),
      rivalryActor(verticals),
    ],
    environment: [
      loadActor(loads),
      problemActor(world, problems),
      ...(countsPods
        ? [faultActor(snapshots), ...verticals.map((x) => evictingActor(snapshots, x))]
        : []),
    ],
  });
  const faults = countsPods && problems.length > 0 ? faultsOf(world) : [];
  return {
    world,
    snapshots,
    scalers,
    isAmbiguous,
    verticals,
    invariants,
    problems,
    healing,
    scaling,
    initial,
    limit,
    key: stateKey,
    faults: [...new Set(faults.map(({ kind }) => kind))],
    moves,
  };
};
