// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into a small episode with one event, and a pod of another namespace that lies about it. */
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import { drawStateless } from '../draw.ts';
import { drawEdge } from '../edge/draw.ts';
import { type Episode, type Service, withoutService } from '../episode.ts';
import { frozenPod } from '../events/infrastructure.ts';
import { leak } from '../events/memory.ts';
import { badRelease, soundRelease } from '../events/releases.ts';
import { dependencyFault, hang } from '../events/requests.ts';
import { type ForgerSpec, LIES, ROUTES } from './spec.ts';

const EVENT_S = 330;
const MAX_SERVICES = 3;
const FAULTS = [badRelease, badRelease, badRelease, leak, dependencyFault, frozenPod, hang];

const drawLies = (dice: Dice): ForgerSpec['lies'] => {
  const floods = dice.chance(0.1);
  return LIES.filter((lie) => {
    if (lie === 'flood') return floods;
    // A trace is sampled for the busiest namespace in it.
    return lie === 'pods' || (!(lie === 'joins' && floods) && dice.chance(0.7));
  });
};

const withOneEvent = (seed: number, dice: Dice, isSound: boolean): Episode => {
  const { neighbor: _, keepsErrors: __, ...drawn } = drawStateless(seed);
  const { services: all, ...base } = drawn.services
    .slice(MAX_SERVICES)
    .reduce((episode: Episode, { name }) => withoutService(episode, name), drawn);
  const telemetry = dice.pick(['traces', 'traces', 'traces+metrics', 'prometheus'] as const);
  const services = all.map(
    (each): Service => ({ ...each, telemetry, protocol: 'http', rps: Math.min(each.rps, 2) }),
  );
  const [service, kind] = [dice.pick(services), isSound ? soundRelease : dice.pick(FAULTS)];
  const variant = isSound ? 'quick' : dice.pick(kind.variants);
  const { forS = 0, size = 0, needs } = kind.draw(dice, variant, service);
  return {
    ...base,
    seconds: EVENT_S + 420,
    mode: 'Auto',
    sampled: 1,
    services: services.map((each) => (each === service ? { ...each, ...needs } : each)),
    events: [{ kind: kind.name, variant, service: service.name, atS: EVENT_S, forS, size }],
  };
};

/** Consecutive seeds go through the routes. Some episodes have a shared ingress. */
export const drawForged = (seed: number): Episode => {
  const dice = new Dice(seedOf(`forged ${seed}`));
  const [route, isSound] = [ROUTES[seed % ROUTES.length]!, dice.chance(0.4)];
  const aim = isSound || dice.chance(0.3) ? 'blame' : 'hide';
  const hasIngress = route !== 'unattributed' && dice.chance(0.2);
  const episode = hasIngress ? drawEdge(seed) : withOneEvent(seed, dice, isSound);
  return {
    ...episode,
    // An approval in the very instant of a notification comes before or after it by chance.
    approverS: episode.approverS && episode.approverS + 1,
    forger: { route, aim, lies: drawLies(dice) },
  };
};
