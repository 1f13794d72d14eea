// SPDX-License-Identifier: Apache-2.0
/** Faults that stay for hours, because nobody is awake to fix them. Only long episodes have them. */
import type { Event } from '../episode.ts';
import type { World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';
import { growAll, leakOf, SHAPES } from './memory.ts';

const HOUR_S = 3_600;

const releaseFix = (world: World, { service, atS, forS }: Event): void =>
  world.at(atS + forS + 1, () => world.release(service, {}));

/** Every process leaks until its team releases a fix. `size` is the seconds from a start to the limit. */
export const lastingLeak: EventKind = {
  name: 'leak-for-hours',
  weight: 2,
  changes: 'memory',
  variants: SHAPES,
  draw: (dice) => ({ size: Math.round(dice.scale(600, 2_700)), forS: dice.whole(1, 20) * HOUR_S }),
  happen: (world, event, index) => {
    growAll(world, event.service, leakOf(world, event, index), event.forS);
    releaseFix(world, event);
  },
};

/** Every process exits `size` seconds after its start, until a release fixes that or the reason goes away. */
export const lastingCrash: EventKind = {
  name: 'crash-for-hours',
  weight: 1,
  changes: 'pods',
  variants: ['fixed', 'passes'],
  draw: (dice) => ({ size: dice.pick([1, 3]), forS: dice.whole(1, 20) * HOUR_S }),
  happen: (world, event) => {
    world.during(world.live(event.service).crashes, { afterS: event.size }, event.forS);
    if (event.variant === 'fixed') releaseFix(world, event);
  },
};

export const LASTING_KINDS: readonly EventKind[] = [lastingLeak, lastingCrash];
