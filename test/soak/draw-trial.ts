// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into a small episode with one fault that invites a trial. Most of them no trial can cure. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless } from './draw.ts';
import type { Episode, Event, Service } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { badFlag, dependencyFault } from './events/requests.ts';
import { cureOf, lockedOut, shortage, staleState } from './events/trials.ts';

const FAULT_S = 180;
const LASTS_S = 900;

const FAULTS = [staleState, shortage, lockedOut, dependencyFault, badFlag].flatMap((kind) =>
  kind.variants.map((variant) => ({ kind, variant })),
);

/** Builds the episode of one fault. */
export const trialEpisode = (seed: number, kind: EventKind, variant: string): Episode => {
  const dice = new Dice(seedOf(`trial ${seed}`));
  const {
    neighbor: _,
    services: [first, second, third],
    ...base
  } = drawStateless(seed);
  // Only a caller sees requests that hang.
  const hasCaller = variant === 'hang' || dice.chance(0.15);
  const rps = dice.scale(0.5, 4) / Math.sqrt(base.sampled);
  const servers =
    kind === staleState && variant === 'address'
      ? [{ ...third!, rps: 0, replicas: 1, calls: [] }]
      : [];
  const drawn: Service = {
    ...second!,
    rps: hasCaller ? 0 : rps,
    calls: servers.map(({ name }) => name),
    replicas: dice.pick([1, 1, 2, 2, 3, 4]),
    backend: dice.pick(['postgres', 'payments-api']),
    limitMillicores: dice.pick([200, 500]),
  };
  const { size = 0, needs } = kind.draw(dice, variant, drawn);
  const fault = {
    kind: kind.name,
    variant,
    service: drawn.name,
    atS: FAULT_S,
    forS: LASTS_S,
    size,
  };
  // A fault that ends by itself during a trial is what makes a useless remedy look good.
  const forS = cureOf(fault) === null && dice.chance(0.35) ? dice.whole(60, 240) : LASTS_S;
  const kill: Event = {
    ...fault,
    kind: 'operator-restart',
    variant: 'with-baselines',
    atS: FAULT_S + dice.whole(50, 150),
    forS: 18,
  };
  const caller: Service = { ...first!, rps, replicas: 1, calls: [drawn.name], backend: null };
  return {
    ...base,
    isAboutTrial: true,
    services: [...(hasCaller ? [caller] : []), { ...drawn, ...needs }, ...servers],
    events: [{ ...fault, forS }, ...(dice.chance(0.2) ? [kill] : [])],
    seconds: FAULT_S + LASTS_S - 1,
    mode: 'Auto',
    approverS: dice.pick([5, 20]),
  };
};

/** A failing dependency mostly gets no trial, so the faults that do get a useless one are drawn more often. */
const weightOf = ({ kind, variant }: (typeof FAULTS)[number]): number =>
  kind === lockedOut || variant === 'spin' ? 8 : variant === 'runaway' ? 4 : 1;

export const drawTrial = (seed: number): Episode => {
  const { kind, variant } = new Dice(seedOf(`fault ${seed}`)).weighted(FAULTS, weightOf);
  return trialEpisode(seed, kind, variant);
};
