// SPDX-License-Identifier: Apache-2.0
/** How much memory the pods of a node use, and what happens when that is more than it has. */
import type { Cluster } from '../cluster/cluster.ts';
import type { RunningPod, Startup } from '../cluster/kubelet.ts';
import { mibOf } from '../cluster/node-memory.ts';
import type { Service } from '../episode.ts';
import { chanceOf } from './memory.ts';

/** What this file reads of the world, which imports it. */
interface World<Program extends Startup> {
  readonly episode: { readonly seed: number };
  readonly clock: { wallMs(): number };
  readonly cluster: Cluster<Program>;
  readonly nowS: number;
  isUp(pod: RunningPod<Program>): boolean;
  memoryShare(pod: RunningPod<Program>, atMs: number): number;
  serviceOf(pod: RunningPod<Program>): { readonly spec: Pick<Service, 'limitMiB' | 'sidecar'> };
}

/** Steady, and close to the sidecar's own limit. */
export const SIDECAR_BYTES = 110 * 2 ** 20;

/** A node whose pods used more than its allocatable memory. */
export interface Shortage {
  readonly atS: number;
  readonly node: string;
  /** They would have fitted within the limits of their templates. */
  readonly isFromRoom: boolean;
}

const podsOn = <P extends Startup>(world: World<P>, node: string): readonly RunningPod<P>[] =>
  [...world.cluster.pods.values()].filter((pod) => pod.nodeName === node && world.isUp(pod));

const usedMiB = <P extends Startup>(
  world: World<P>,
  pod: RunningPod<P>,
  mostShare = Infinity,
): number =>
  Math.min(mostShare, world.memoryShare(pod, world.clock.wallMs())) *
  world.serviceOf(pod).spec.limitMiB;

/** The working set of the pods that are not simulated. */
export const othersUsedMiB = <P extends Startup>(world: World<P>, node: string): number => {
  const { peakMiB, swingMiB } = world.cluster.nodes.memoryOf(node);
  const periodS = 600 + 1_200 * chanceOf(`${node} ${world.episode.seed}`);
  return peakMiB - swingMiB * Math.sin((Math.PI * world.nowS) / periodS) ** 2;
};

/** The working set of all pods of a node. With `mostShare`, no container uses more of its original limit. */
export const nodeUsedMiB = <P extends Startup>(
  world: World<P>,
  node: string,
  mostShare = Infinity,
): number =>
  podsOn(world, node).reduce(
    (sum, pod) =>
      sum +
      usedMiB(world, pod, mostShare) +
      (world.serviceOf(pod).spec.sidecar ? SIDECAR_BYTES / 2 ** 20 : 0),
    othersUsedMiB(world, node),
  );

/** The nodes that are short now. Each loses the container that is furthest above its request. */
export const shortagesOf = <P extends Startup>(
  world: World<P>,
): readonly (Shortage & { readonly victim: RunningPod<P> })[] => {
  const { cluster, nowS } = world;
  const names = new Set([...cluster.pods.values()].flatMap(({ nodeName }) => nodeName ?? []));
  const excessOf = (pod: RunningPod<P>): number => usedMiB(world, pod) - mibOf(pod.requests.memory);
  return [...names].flatMap((node) => {
    const { allocatableMiB } = cluster.nodes.memoryOf(node);
    if (nodeUsedMiB(world, node) <= allocatableMiB) return [];
    const [victim] = podsOn(world, node).toSorted((a, b) => excessOf(b) - excessOf(a));
    const isFromRoom = nodeUsedMiB(world, node, 1) <= allocatableMiB;
    return victim ? { atS: nowS, node, isFromRoom, victim } : [];
  });
};
