// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode in which a second fault comes soon after the fix of the first. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless } from './draw.ts';
import { type Episode, type Event, withoutService } from './episode.ts';

const FIRST_S = 330;
/** By then the operator has usually undone the first fault. If not, its author does. */
const FIXED_AFTER_S = 180;
const SECOND_LASTS_S = 300;
const SERVICES = 3;

const FAULTS = [
  ['bad-release', 'errors'],
  ['bad-release', 'errors'],
  ['bad-change', 'selector'],
  ['bad-change', 'service-deleted'],
  ['bad-change', 'zero-replicas'],
  ['bad-config-map', 'errors'],
  ['bad-flag', 'errors'],
] as const;

/** It has the first services of the short episode with the same seed. */
export const drawSecondFault = (seed: number): Episode => {
  const dice = new Dice(seedOf(`second fault ${seed}`));
  const { neighbor: _, ...drawn } = drawStateless(seed);
  const base = drawn.services
    .slice(SERVICES)
    .map(({ name }) => name)
    .reduce(withoutService, drawn);
  const fault = (atS: number, forS: number): Event => {
    const [kind, variant] = dice.pick(FAULTS);
    return {
      kind,
      variant,
      service: dice.pick(base.services).name,
      atS,
      forS,
      size: dice.between(0.5, 1),
    };
  };
  const secondS = FIRST_S + FIXED_AFTER_S + Math.round(dice.scale(10, 480));
  return {
    ...base,
    events: [fault(FIRST_S, FIXED_AFTER_S), fault(secondS, SECOND_LASTS_S)],
    seconds: secondS + SECOND_LASTS_S + 30,
    mode: 'Auto',
    approverS: 20,
    reverts: true,
  };
};
