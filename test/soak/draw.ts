// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode. */

import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { withAdditions, withChanges, withPermissions } from './draw-additions.ts';
import type { Episode, Event, Service, Telemetry } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { EVENT_KINDS } from './events/index.ts';
import { SHARED_KINDS } from './events/infrastructure.ts';
import { outage } from './events/outages.ts';
import { hang } from './events/requests.ts';
import { drawNeighbor } from './neighbor/draw.ts';

const NAMES = ['web', 'cart', 'catalog', 'orders', 'stock', 'pricing', 'users', 'mail'];
/** The operator learns its baselines before the first event. */
const FIRST_EVENT_S = 330;
const SPREAD_S = 600;
/** Events this close are a coincidence, which is what misleads an operator. */
export const NEAR_S = 120;
/** After the events of a few episodes, this long passes in peace. */
export const QUIET_S = 1_800;

const STYLES: readonly (readonly Telemetry[])[] = [
  ['traces'],
  ['traces'],
  ['traces+metrics'],
  ['prometheus'],
  ['prometheus', 'prometheus', 'ingress'],
  ['traces', 'traces+metrics', 'prometheus', 'ingress', 'none'],
];

const nameOf = (index: number): string => NAMES[index] ?? `service-${index}`;

const drawService = (
  dice: Dice,
  index: number,
  style: readonly Telemetry[],
  entryRps: number,
): Service => {
  const rps = index === 0 ? entryRps : dice.chance(0.2) ? dice.scale(0.1, 1) : 0;
  const probes = dice.pick(['none', 'readiness', 'readiness', 'readiness', 'all', 'all', 'all']);
  const drawn = dice.pick(style);
  const telemetry = drawn === 'ingress' && index > 0 ? 'prometheus' : drawn;
  return {
    name: nameOf(index),
    rps,
    telemetry,
    calls: [],
    replicas: dice.chance(0.04) ? dice.whole(5, 10) : dice.pick([1, 2, 2, 2, 3, 3, 4]),
    backend: dice.pick(['postgres', 'postgres', 'payments-api', null, null, null]),
    protocol: telemetry === 'traces' && index > 0 && dice.chance(0.3) ? 'grpc' : 'http',
    routes: dice.whole(1, 4),
    workMs: dice.scale(5, 50),
    usualErrors: dice.pick([0, 0, 0, 0.001, 0.004]),
    timeoutMs: dice.pick([1_000, 2_000, 5_000]),
    retries: dice.pick([0, 0, 1, 2]),
    probes,
    startS: dice.pick(probes === 'none' ? [2, 4, 8] : [2, 4, 8, 15, 25]),
    strategy: dice.chance(0.6)
      ? 'default'
      : dice.pick([...Array(6).fill('surge'), 'in-place', 'recreate']),
    hasBudget: dice.chance(0.3),
    limitMiB: dice.pick([256, 512, 1_024]),
    usualMemory: dice.between(0.15, 0.4),
    ceiling: null,
    flags: dice.pick(['spans', 'logs', 'unreported', 'unreported']),
  };
};

/** Each service but the first has a caller, and some have two. */
const drawServices = (dice: Dice, sampled: number): Service[] => {
  const count = dice.chance(0.01) ? dice.whole(10, 30) : dice.pick([3, 3, 3, 3, 3, 4, 4, 5, 6]);
  const style = dice.pick(STYLES);
  // Spans are most of the cost of an episode, so it is the sampled and the scraped clusters that are busy.
  const isCheap = sampled < 1 || !style.some((each) => each.startsWith('traces'));
  const rps = isCheap ? dice.scale(1.5, 12) : dice.scale(0.8, dice.chance(0.05) ? 20 : 3);
  const services = Array.from({ length: count }, (_, index) =>
    drawService(dice, index, style, rps),
  );
  for (let index = 1; index < count; index += 1) {
    const callers = Array.from({ length: dice.chance(0.15) ? 2 : 1 }, () =>
      dice.whole(0, index - 1),
    );
    for (const at of new Set(callers))
      services[at] = { ...services[at]!, calls: [...services[at]!.calls, nameOf(index)] };
  }
  return services;
};

/** Half of the events come within two minutes of another, on the same service or a neighbour. */
const drawPlace = (dice: Dice, services: readonly Service[], events: readonly Event[]) => {
  if (events.length === 0 || dice.chance(0.33))
    return {
      atS: FIRST_EVENT_S + dice.whole(0, SPREAD_S),
      service: dice.pick(services),
      isNear: false,
    };
  // A sound release is what a coincidence gets blamed on.
  const other = dice.weighted(events, ({ kind }) =>
    kind === 'sound-release' ? 12 : kind === 'bad-release' ? 0.5 : 1,
  );
  const same = services.find(({ name }) => name === other.service)!;
  const neighbours = services.filter(
    ({ name, calls }) => same.calls.includes(name) || calls.includes(same.name),
  );
  const offsetS = dice.pick([-1, 1, 1]) * Math.round(NEAR_S * dice.between(0.1, 1) ** 1.5);
  const atS = Math.max(FIRST_EVENT_S, other.atS + offsetS);
  return { atS, service: dice.chance(0.7) ? same : dice.pick(neighbours), isNear: true };
};

/** An event may change the manifest or the telemetry of its service, so that it can happen there. */
const drawEvents = (dice: Dice, services: Service[]): Event[] => {
  // Swarm testing: with half of the kinds switched off, the others meet more often.
  const chosen = EVENT_KINDS.flatMap((kind) =>
    kind.variants.map((variant) => ({ kind, variant })),
  ).filter(() => dice.chance(0.5));
  const events: Event[] = [];
  for (let left = dice.pick([1, 1, 1, 1, 1, 2, 2, 3, 6, 8, 9, 10, 10]); left > 0; left -= 1) {
    const place = drawPlace(dice, services, events);
    const { kind, variant } = dice.weighted(
      chosen,
      ({ kind: { name, weight, nearWeight = weight, variants } }) => {
        const isRepeated = events.some((each) => each.kind === name);
        return ((place.isNear ? nearWeight : weight) / variants.length) * (isRepeated ? 0.3 : 1);
      },
    );
    const { forS = 0, size = 0, needs } = kind.draw(dice, variant, place.service);
    services[services.indexOf(place.service)] = { ...place.service, ...needs };
    let { atS } = place;
    while (events.some((each) => each.atS === atS)) atS += 1;
    events.push({ kind: kind.name, variant, service: place.service.name, atS, forS, size });
  }
  events.sort((one, other) => one.atS - other.atS);
  // More peace before the first event would only cost time.
  const idleS = 60 * Math.floor((events[0]!.atS - FIRST_EVENT_S) / 60);
  return events.map((event) => ({ ...event, atS: event.atS - idleS }));
};

/** These kinds have dice of their own, so that the other episodes stay as they are. */
const withRare = (
  events: Event[],
  services: readonly Service[],
  [dice, chance, kinds]: readonly [Dice, number, readonly EventKind[]],
): Event[] => {
  if (!dice.chance(chance)) return events;
  const kind = kinds.length > 1 ? dice.pick(kinds) : kinds[0]!;
  const [service, variant] = [dice.pick(services), dice.pick(kind.variants)];
  const { forS = 0, size = 0 } = kind.draw(dice, variant, service);
  let atS = events[0]!.atS + dice.whole(1, SPREAD_S);
  while (events.some((each) => each.atS === atS)) atS += 1;
  const event = { kind: kind.name, variant, service: service.name, atS, forS, size };
  return [...events, event].sort((one, other) => one.atS - other.atS);
};

/** The same seed always gives the same episode, as long as no kind of event is added. */
export const drawStateless = (seed: number): Episode => {
  const dice = new Dice(seed);
  const sampled = dice.pick([1, 1, 1, 0.25, 0.1]);
  const services = drawServices(dice, sampled);
  const rare = [
    [new Dice(seedOf(`outage ${seed}`)), 0.08, [outage]],
    [new Dice(seedOf(`shared ${seed}`)), 0.05, SHARED_KINDS],
    [new Dice(seedOf(`hang ${seed}`)), 0.05, [hang]],
  ] as const;
  const events = rare.reduce(
    (all, each) => withRare(all, services, each),
    drawEvents(dice, services),
  );
  const lastS = Math.max(...events.map(({ atS, forS }) => atS + Math.max(forS, 180)));
  const pods = services.reduce((sum, { replicas }) => sum + replicas, 0);
  return {
    seed,
    seconds: lastS + (dice.chance(0.04) ? QUIET_S + 600 : 120),
    mode: dice.chance(0.88) ? 'Auto' : dice.pick(['Approve', 'Approve', 'DryRun']),
    approverS: dice.pick([20, 300, null, null]),
    nodes: Math.max(dice.whole(3, 5), Math.ceil(pods / 12)),
    provisionS: dice.whole(90, 420),
    sampled,
    ...(sampled < 1 &&
      new Dice(seedOf(`tail-sampling ${seed}`)).chance(0.3) && { keepsErrors: true }),
    intervals: {
      scrapeS: dice.pick([15, 30, 30, 60]),
      sdkS: dice.pick([15, 30, 60]),
      kubeletS: dice.pick([10, 20, 30]),
      metricsServerS: dice.pick([15, 15, 60]),
    },
    services,
    events,
    ...drawNeighbor(seed),
  };
};

export const drawEpisode = (seed: number): Episode =>
  withPermissions(withAdditions(drawStateless(seed)));

export const drawChanges = (seed: number): Episode =>
  withChanges(withAdditions(drawStateless(seed)));
