// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into a long episode: a night or a whole day, with little traffic and faults that nobody fixes for hours. */
import { Dice } from './dice.ts';
import { drawStateless, QUIET_S } from './draw.ts';
import { withAdditions, withPermissions } from './draw-additions.ts';
import type { Episode, Event, Service } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { EVENT_KINDS } from './events/index.ts';
import { lastingCrash, lastingLeak } from './events/lasting.ts';
import { operatorRestart } from './events/observation.ts';

const HOUR_S = 3_600;
const MOST_SERVICES = 4;
const MOST_RPS = 1;
/** The last fix has rolled out, and the quiet half hour has passed. */
const END_S = QUIET_S + 900;

/** Requests are most of the cost of an episode. */
const calmed = (services: readonly Service[], dice: Dice): Service[] => {
  const kept = services.slice(0, MOST_SERVICES);
  return kept.map((service) => ({
    ...service,
    rps: Math.min(service.rps, MOST_RPS),
    replicas: Math.min(service.replicas, 3),
    calls: service.calls.filter((callee) => kept.some(({ name }) => name === callee)),
    hasDefaultBuckets: dice.chance(0.5),
  }));
};

/** The same seed always gives the same day, as long as no kind of event is added. */
export const drawDay = (seed: number): Episode => {
  const short = drawStateless(seed);
  const dice = new Dice(~seed >>> 0);
  const hours = dice.pick([3, 3, 3, 3, 3, 3, 3, 3, 3, 6, 6, 24]);
  const lastS = hours * HOUR_S - END_S;
  const services = calmed(short.services, dice);
  const events: Event[] = [];
  const add = (kind: EventKind, atS: number, index = dice.whole(0, services.length - 1)): void => {
    const [service, variant] = [services[index]!, dice.pick(kind.variants)];
    const { forS = 0, size = 0, needs } = kind.draw(dice, variant, service);
    services[index] = { ...service, ...needs };
    const times = { atS, forS: Math.min(forS, lastS - atS) };
    events.push({ kind: kind.name, variant, service: service.name, ...times, size });
  };
  const first = dice.whole(0, services.length - 1);
  if (dice.chance(0.85)) add(lastingLeak, dice.whole(330, 1_800), first);
  if (dice.chance(0.5)) add(lastingCrash, dice.whole(330, 1_800), (first + 1) % services.length);
  const anyTime = (): number => dice.whole(330, lastS - 1_500);
  for (let left = Math.ceil(hours / 3); left > 0; left -= 1) add(operatorRestart, anyTime());
  for (let left = Math.ceil(hours / 2); left > 0; left -= 1)
    add(
      dice.weighted(EVENT_KINDS, ({ weight, nearWeight = weight }) => nearWeight),
      anyTime(),
    );
  return withAdditions({
    ...withPermissions(short),
    seconds: hours * HOUR_S,
    approverS: null,
    services,
    mode: dice.pick(['Approve', 'Approve', 'Approve', 'Auto', 'Auto', 'Auto', 'DryRun']),
    // Without any traces, durations are known only from histograms.
    sampled: dice.chance(0.25) ? 0 : short.sampled,
    events: events.sort((one, other) => one.atS - other.atS),
  });
};
