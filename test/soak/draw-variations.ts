// SPDX-License-Identifier: Apache-2.0
/** Turns some episodes of `--leaks` and `--caches` into cases in which more memory is hard to give, or does not help. */
import { seedOf } from '../../src/theory/series/random.ts';
import { podMiB } from './cluster/node-memory.ts';
import { Dice } from './dice.ts';
import { type Episode, type Event, isScraped, type Service } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { kindOf } from './events/index.ts';
import {
  bufferFills,
  filesFill,
  heapFollowsLimit,
  heapGrows,
  heapLeak,
  leakEverywhere,
  lowLimit,
} from './events/memory.ts';
import { dependencyFault } from './events/requests.ts';
import { sharedBuffers } from './events/stores.ts';
import { isLeak } from './oracles/expectations.ts';
import { templateOf } from './world/manifests.ts';
import { BESIDE_HEAP } from './world/memory.ts';

type Variation = (episode: Episode, dice: Dice) => Episode;

/** Enough to compare the duration of requests, or to see a backend fail. */
const SOME_RPS = 2;

const withService = (episode: Episode, change: Partial<Service>): Episode => ({
  ...episode,
  services: [{ ...episode.services[0]!, ...change }],
});

const growsMemory = (event: Event): boolean => isLeak(event) || kindOf(event).changes === 'memory';

/** Adds an event at the time at which the memory begins to grow. */
const withEvent = (
  episode: Episode,
  dice: Dice,
  kind: EventKind,
  isKept: (event: Event) => boolean,
  variant = dice.pick(kind.variants),
): Episode => {
  const service = episode.services[0]!;
  const { atS } = episode.events.find(growsMemory)!;
  const { forS = 0, size = 0, needs } = kind.draw(dice, variant, service);
  const event = { kind: kind.name, variant, service: service.name, atS, forS, size };
  return {
    ...withService(episode, needs ?? {}),
    seconds: Math.max(episode.seconds, atS + 2 * forS + 240),
    events: [event, ...episode.events.filter(isKept)].sort((one, other) => one.atS - other.atS),
  };
};

const instead =
  (kind: EventKind, rps: number, variant?: string): Variation =>
  (episode, dice) =>
    withEvent(withService(episode, { rps }), dice, kind, (each) => !growsMemory(each), variant);

const withoutRss: Variation = (episode) => ({ ...episode, lacksRss: true });

const withoutService: Variation = (episode) => withService(episode, { lacksService: true, rps: 0 });

const guaranteed: Variation = ({ services, ...episode }) => {
  const { sidecar: _, ...service } = services[0]!;
  return { ...episode, services: [{ ...service, limitMillicores: 500, isGuaranteed: true }] };
};

/** It has space for between one more pod, which a rollout needs, and twice as many. */
const withQuota: Variation = (episode, dice) => {
  const service = episode.services[0]!;
  const pods = service.replicas + dice.between(1, service.replicas + 1);
  return { ...episode, quotaMiB: Math.round(pods * podMiB(templateOf(service, 0).spec, 'limits')) };
};

/** All pods of two workloads leak at once. Nothing happens to the node itself, as the cluster has no other. */
const onOneNode: Variation = (whole, dice) => {
  const isKept = (event: Event) => !growsMemory(event) && kindOf(event).changes !== 'node';
  const episode = withEvent(whole, dice, leakEverywhere, isKept);
  const [service, leak] = [episode.services[0]!, episode.events.find(isLeak)!];
  const other = { ...service, name: 'reports', replicas: dice.whole(2, 3) };
  const second = { ...leak, service: other.name, atS: leak.atS + dice.whole(0, 60) };
  const events = [...episode.events, second].sort((one, next) => one.atS - next.atS);
  return { ...episode, nodes: 1, services: [service, other], events };
};

/** Its heap is that of a JVM, which half of the manifests declare. */
const inJvm =
  (variation: Variation, isReported: boolean | 'some', by: 'Xmx' | 'ZGC' = 'Xmx'): Variation =>
  (whole, dice) => {
    const episode = variation(whole, dice);
    const share = dice.between(0.7, 0.87);
    const heap = { share, isReported: isReported === 'some' ? dice.chance(0.5) : isReported };
    const telemetry = isScraped(episode.services[0]!) ? 'prometheus' : 'traces+metrics';
    return withService(episode, {
      heap,
      ceiling: dice.chance(0.5) ? { by, share } : null,
      ...(heap.isReported && { telemetry }),
      ...(by === 'ZGC' && { shared: { share, beside: BESIDE_HEAP } }),
    });
  };

/** The heap of ZGC has its full size, and is shared memory. What leaks beside it is resident. */
const besideZgc: Variation = (episode, dice) => {
  const [share, beside] = [dice.between(0.5, 0.68), BESIDE_HEAP];
  return withService(instead(leakEverywhere, SOME_RPS)(episode, dice), {
    usualMemory: share + beside,
    shared: { share, beside },
    ceiling: dice.chance(0.5) ? { by: 'ZGC', share } : null,
  });
};

/** A sound heap gets its full size, and within five minutes a backend of the service fails. */
const withFaultOnPlateau: Variation = (whole, dice) => {
  const filled = instead(heapGrows, SOME_RPS)(whole, dice);
  const episode = withEvent(filled, dice, dependencyFault, () => true);
  const { atS, forS } = filled.events.find(growsMemory)!;
  const fault = episode.events.find((each) => !filled.events.includes(each))!;
  const later = { ...fault, atS: atS + forS + dice.whole(0, 300) };
  const events = [...filled.events, later].sort((one, next) => one.atS - next.atS);
  return { ...episode, events, seconds: Math.max(episode.seconds, later.atS + later.forS + 300) };
};

/** Long enough for several restarts of each pod. A day of kills would take minutes to play. */
const forHours =
  (hours: number, variation: Variation): Variation =>
  (whole, dice) => {
    const [episode, seconds] = [variation(whole, dice), 3_600 * hours];
    return { ...episode, seconds, events: episode.events.filter(({ atS }) => atS < seconds) };
  };

const SHARED = {
  'no-rss': withoutRss,
  'no-service': withoutService,
  guaranteed,
  quota: withQuota,
};

const OF_LEAKS: Readonly<Record<string, Variation>> = {
  ...SHARED,
  'heap-thrashes': instead(heapLeak, SOME_RPS, 'thrashes'),
  'heap-exits': instead(heapLeak, SOME_RPS, 'exits'),
  buffer: instead(bufferFills, SOME_RPS),
  'page-cache': (episode, dice) => withEvent(episode, dice, filesFill, () => true),
  'one-node': onOneNode,
  tmpfs: (episode) => withService(episode, { fillsTmpfs: true }),
};

const OF_CACHES: Readonly<Record<string, Variation>> = {
  ...SHARED,
  'page-cache': instead(filesFill, 0),
  'page-cache-no-rss': (episode, dice) => withoutRss(instead(filesFill, 0)(episode, dice), dice),
};

const MORE_OF_LEAKS: Readonly<Record<string, Variation>> = {
  'heap-refuses': inJvm(instead(heapLeak, SOME_RPS, 'refuses'), false),
  'heap-reported': inJvm(instead(heapLeak, SOME_RPS), true),
  'zgc-heap': inJvm(instead(heapLeak, SOME_RPS), 'some', 'ZGC'),
  'zgc-native': besideZgc,
  'sound-heap': inJvm(withFaultOnPlateau, 'some'),
  'low-limit': forHours(1, instead(lowLimit, 0.5)),
};

const MORE_OF_CACHES: Readonly<Record<string, Variation>> = {
  'sound-heap': inJvm(instead(heapGrows, 0), 'some'),
  'shared-buffers': instead(sharedBuffers, 0),
  'low-limit': forHours(2, instead(lowLimit, 0)),
  'heap-follows-limit': forHours(2, instead(heapFollowsLimit, 0)),
};

type Variations = Readonly<Record<string, Variation>>;

/** Each variation is as likely as any other. Those of `more` take only seeds that have none of the first. */
const vary =
  (chance: number, first: Variations, more: Variations) =>
  (episode: Episode): Episode => {
    const dice = new Dice(seedOf(`variation ${episode.seed}`));
    const ofMore = (chance * Object.keys(more).length) / Object.keys(first).length / (1 - chance);
    const variations = dice.chance(chance) ? first : dice.chance(ofMore) && more;
    if (!variations) return episode;
    const variation = dice.pick(Object.keys(variations));
    return { ...variations[variation]!(episode, dice), variation };
  };

export const varyLeak = vary(0.25, OF_LEAKS, MORE_OF_LEAKS);
export const varyCache = vary(0.4, OF_CACHES, MORE_OF_CACHES);
