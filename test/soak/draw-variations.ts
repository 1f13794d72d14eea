// SPDX-License-Identifier: Apache-2.0
/** Turns some episodes of `--leaks` and `--caches` into cases in which more memory is hard to give, or does not help. */
import { seedOf } from '../../src/theory/series/random.ts';
import { podMiB } from './cluster/node-memory.ts';
import { Dice } from './dice.ts';
import type { Episode, Event, Service } from './episode.ts';
import type { EventKind } from './events/event-kind.ts';
import { kindOf } from './events/index.ts';
import { bufferFills, filesFill, heapLeak, leakEverywhere } from './events/memory.ts';
import { isLeak } from './oracles/expectations.ts';
import { templateOf } from './world/manifests.ts';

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

/** Each variation is as likely as any other. The other episodes stay as they are. */
const vary =
  (chance: number, variations: Readonly<Record<string, Variation>>) =>
  (episode: Episode): Episode => {
    const dice = new Dice(seedOf(`variation ${episode.seed}`));
    if (!dice.chance(chance)) return episode;
    const variation = dice.pick(Object.keys(variations));
    return { ...variations[variation]!(episode, dice), variation };
  };

export const varyLeak = vary(0.25, OF_LEAKS);
export const varyCache = vary(0.4, OF_CACHES);
