// SPDX-License-Identifier: Apache-2.0
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import type { ForgerSpec } from '../forged/spec.ts';

/** Such an episode is played twice, and floods are expensive. */
const CHANCE = 0.05;
const NOISES = ['failures', 'crashes', 'names', 'spans', 'series', 'counters'] as const;

/** An unrelated team in another namespace. */
export interface NeighborSpec {
  /** Which shard owns its namespace. `moving`: this one, but only around the first event. Its telemetry always arrives. */
  readonly shard: 'same' | 'other' | 'moving';
  readonly noises: readonly (typeof NOISES)[number][];
  readonly forger?: ForgerSpec;
}

/** Has dice of its own, so that the rest of the episode is the same with and without it. */
export const drawNeighbor = (
  seed: number,
  chance = CHANCE,
): { readonly neighbor?: NeighborSpec } => {
  const dice = new Dice(seedOf(`neighbor ${seed}`));
  if (!dice.chance(chance)) return {};
  const shard = dice.pick(['same', 'same', 'other', 'moving']);
  return { neighbor: { shard, noises: NOISES.filter(() => dice.chance(0.6)) } };
};
