// SPDX-License-Identifier: Apache-2.0
/** How much memory the pods of a node use, and what happens when that is more than it has. */
import { mibOf } from '../cluster/node-memory.ts';
import { chanceOf } from './memory.ts';
import type { Pod, World } from './world.ts';

/** Steady, and close to the sidecar's own limit. */
export const SIDECAR_BYTES = 110 * 2 ** 20;

/** A node whose pods used more than its allocatable memory. */
export interface Shortage {
  readonly atS: number;
  readonly node: string;
  /** They would have fitted within the limits of their templates. */
  readonly isFromRoom: boolean;
}

const podsOn = (world: World, node: string): readonly Pod[] =>
  [...world.cluster.pods.values()].filter((pod) => pod.nodeName === node && world.isUp(pod));

const usedMiB = (world: World, pod: Pod, mostShare = Infinity): number =>
  Math.min(mostShare, world.memoryShare(pod, world.clock.wallMs())) *
  world.serviceOf(pod).spec.limitMiB;

/** The working set of the pods that are not simulated. */
export const othersUsedMiB = (world: World, node: string): number => {
  const { peakMiB, swingMiB } = world.cluster.nodes.memoryOf(node);
  const periodS = 600 + 1_200 * chanceOf(`${node} ${world.episode.seed}`);
  return peakMiB - swingMiB * Math.sin((Math.PI * world.nowS) / periodS) ** 2;
};

/** The working set of all pods of a node. With `mostShare`, no container uses more of its original limit. */
export const nodeUsedMiB = (world: World, node: string, mostShare = Infinity): number =>
  podsOn(world, node).reduce(
    (sum, pod) =>
      sum +
      usedMiB(world, pod, mostShare) +
      (world.serviceOf(pod).spec.sidecar ? SIDECAR_BYTES / 2 ** 20 : 0),
    othersUsedMiB(world, node),
  );

/** The nodes that are short now. Each loses the container that is furthest above its request. */
export const shortagesOf = (world: World): readonly (Shortage & { readonly victim: Pod })[] => {
  const { cluster, nowS } = world;
  const names = new Set([...cluster.pods.values()].flatMap(({ nodeName }) => nodeName ?? []));
  const excessOf = (pod: Pod): number => usedMiB(world, pod) - mibOf(pod.requests.memory);
  return [...names].flatMap((node) => {
    const { allocatableMiB } = cluster.nodes.memoryOf(node);
    if (nodeUsedMiB(world, node) <= allocatableMiB) return [];
    const [victim] = podsOn(world, node).toSorted((a, b) => excessOf(b) - excessOf(a));
    const isFromRoom = nodeUsedMiB(world, node, 1) <= allocatableMiB;
    return victim ? { atS: nowS, node, isFromRoom, victim } : [];
  });
};
