// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into one service of the default suite whose memory grows, and an approver who is awake. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawEpisode } from './draw.ts';
import { withPulls } from './draw-additions.ts';
import { type Episode, type Event, rateOf, serviceOf } from './episode.ts';
import { kindOf } from './events/index.ts';
import { cacheFills } from './events/memory.ts';
import { operatorRestart } from './events/observation.ts';
import { isLeak } from './oracles/expectations.ts';

const DAY_S = 86_400;
/** An episode with a leak goes on for so much longer, so that a kill that was only postponed counts. */
const POSTPONED_S = 900;

const isFullCache = ({ kind, variant }: Event): boolean =>
  kind === cacheFills.name && variant === 'almost-to-the-limit';

/** The first episode with such an event, without the other services. Few requests are enough, and cost less. */
const drawWith = (dice: Dice, isWanted: (event: Event) => boolean): Episode => {
  for (;;) {
    const { neighbor: _, ...episode } = withPulls(drawEpisode(dice.whole(0, 2 ** 31)));
    const name = episode.events.find(isWanted)?.service;
    if (name === undefined) continue;
    const rps = Math.min(0.5, rateOf(episode, name));
    return {
      ...episode,
      mode: episode.mode === 'DryRun' ? 'Auto' : episode.mode,
      approverS: episode.approverS ?? dice.pick([20, 300]),
      services: [{ ...serviceOf(episode, name), calls: [], rps }],
      events: episode.events
        .filter((each) => each.service === name || kindOf(each).changes === 'sight')
        .map((each) => ({ ...each, service: name })),
    };
  }
};

/** A leak, and whatever else happens to its service or to the operator. */
export const drawLeak = (seed: number): Episode => {
  const episode = drawWith(new Dice(seedOf(`leak ${seed}`)), isLeak);
  return { ...episode, seed, memory: 'leak', seconds: episode.seconds + POSTPONED_S };
};

/** A day of a cache that fills nearly to its limit, in which the operator restarts twice. */
export const drawCache = (seed: number): Episode => {
  const dice = new Dice(seedOf(`cache ${seed}`));
  const episode = drawWith(dice, isFullCache);
  const cache = { ...episode.events.find(isFullCache)!, atS: 330 };
  const service = { ...episode.services[0]!, rps: 0, ceiling: null };
  const restarts = [dice.whole(900, 3_600), dice.whole(3_700, DAY_S - 3_600)].map(
    (atS): Event => ({
      ...cache,
      ...operatorRestart.draw(dice, 'with-baselines', service),
      kind: operatorRestart.name,
      variant: 'with-baselines',
      atS,
    }),
  );
  return {
    ...episode,
    seed,
    memory: 'cache',
    seconds: DAY_S,
    mode: 'Auto',
    services: [service],
    events: [cache, ...restarts],
  };
};
