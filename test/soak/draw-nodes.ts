// SPDX-License-Identifier: Apache-2.0
/** Gives the nodes of an episode finite memory, and kubelets that resize in place. */
import { seedOf } from '../../src/theory/series/random.ts';
import { type NodeMemory, podMiB } from './cluster/node-memory.ts';
import { Dice } from './dice.ts';
import type { Episode } from './episode.ts';
import { templateOf } from './world/manifests.ts';

/**
 * The share of a node that other pods use. Most teams request far more than they use, so most nodes are at most half
 * full when the scheduler finds them full. Clusters with tuned requests are busier, and a few are packed. These
 * numbers are a judgement, and were fixed before the first run: the rate of leaks depends on them.
 */
const FILLS = [
  { name: 'roomy', weight: 6, used: [0.15, 0.5] },
  { name: 'busy', weight: 3, used: [0.5, 0.75] },
  { name: 'tight', weight: 1, used: [0.75, 0.95] },
] as const;
/** Common machines, of which about 85 % is allocatable. */
const SIZES_GIB = [4, 8, 8, 16, 16, 16, 32, 32, 64];

export const withFiniteNodes = (episode: Episode): Episode => {
  const dice = new Dice(seedOf(`node memory ${episode.seed}`));
  const fill = dice.weighted(FILLS, ({ weight }) => weight);
  // The other pods leave space for the requests of a node's share of the replicas, and for one more.
  const ownMiB = episode.services.reduce(
    (sum, each) =>
      sum +
      podMiB(templateOf(each, 0).spec, 'requests') * (Math.ceil(each.replicas / episode.nodes) + 1),
    0,
  );
  let allocatableMiB = Math.round(0.85 * 1_024 * dice.pick(SIZES_GIB));
  while (allocatableMiB < 1.25 * ownMiB) allocatableMiB *= 2;
  const partOf = (share: number): number =>
    Math.min(Math.round(share * allocatableMiB), allocatableMiB - ownMiB);
  const nodes = Array.from({ length: episode.nodes }, (): NodeMemory => {
    const peakMiB = partOf(dice.between(fill.used[0], fill.used[1]));
    const requestedMiB = Math.max(peakMiB, partOf(dice.between(0.4, 0.95)));
    const swingMiB = Math.round(peakMiB * dice.between(0, 0.1));
    return { allocatableMiB, requestedMiB, peakMiB, swingMiB };
  });
  return { ...episode, nodeMemory: { fill: fill.name, nodes } };
};
