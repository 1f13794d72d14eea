// SPDX-License-Identifier: Apache-2.0
/**
 * How far autoscalers are followed. A state costs time for each of its pods, so large sizes are explored only where they
 * can change the verdict. Guards and PodDisruptionBudgets cannot: more replicas only leave them more to spare.
 */
import { type InvariantSpec, invariantOf } from '../../../api/invariant-spec.ts';
import { countAt } from '../../../kubernetes/objects/raw-json.ts';
import { isTemporal } from '../../safety/evaluate-invariants.ts';
import { objectText } from '../finding.ts';
import { verticalsOf } from './vertical.ts';
import { MAX_REPLICAS, type World } from './world.ts';

const MAX_REPLICAS_WHERE_IT_MATTERS = 10_000;

/** They only ask for enough pods. Any type that is not listed may depend on the size, also one that is added later. */
const LOWER_BOUNDS = ['MinReady', 'NoSingleNode', 'NoSingleZone'];
const TELEMETRY_INVARIANTS = ['MaxErrorRate', 'LatencySLO'];

export interface ReplicaLimit {
  readonly replicas: number;
  /** The highest bound of whoever scales the workload. */
  readonly reachable: number;
  /** What could be violated only beyond the limit; `null`: nothing. */
  readonly mattersTo: string | null;
}

const dependsOnSize = (world: World, invariant: InvariantSpec, reachable: number): boolean => {
  const { type, params } = invariantOf(invariant.spec);
  if (isTemporal(invariant) || TELEMETRY_INVARIANTS.includes(type)) return false;
  if (type === 'ReplicasWithin') return countAt(params, reachable, 'max') < reachable;
  // A VPA evicts more pods of a larger workload, and may begin only at some size.
  return !LOWER_BOUNDS.includes(type) || verticalsOf(world).some(({ evicts }) => evicts);
};

const whatDependsOnSize = (world: World, reachable: number): string | null => {
  const { invariants, autoscalers } = world.inventory;
  const invariant = invariants.find(({ value }) => dependsOnSize(world, value, reachable));
  if (invariant !== undefined) return objectText(invariant.id);
  if (world.isQuorum) return 'its quorum';
  return autoscalers.length > 1 ? 'the agreement of its autoscalers' : null;
};

export const replicaLimitOf = (world: World, initial: number, reachable: number): ReplicaLimit => {
  const dependent = whatDependsOnSize(world, reachable);
  // Conflicts between controllers show only if the workload has room to grow.
  const usual = Math.max(MAX_REPLICAS, 2 * initial);
  const replicas = dependent === null ? usual : MAX_REPLICAS_WHERE_IT_MATTERS;
  return { replicas, reachable, mattersTo: reachable > replicas ? dependent : null };
};
