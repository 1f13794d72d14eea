// SPDX-License-Identifier: Apache-2.0
/** Turns a seed into an episode with DaemonSets, Argo Rollouts, pods of another operator, CronJobs and CI pods. */
import { seedOf } from '../../src/theory/series/random.ts';
import { Dice } from './dice.ts';
import { drawStateless, QUIET_S } from './draw.ts';
import { withEvent, withFirstEvents, withPermissions } from './draw-additions.ts';
import { type Episode, isScraped, type Service, withoutService } from './episode.ts';
import { ciPods, cronJob } from './events/batch.ts';
import type { EventKind } from './events/event-kind.ts';
import { drain, nodeJoins, nodeLeaves, nodeLoss } from './events/infrastructure.ts';
import { lastingCrash } from './events/lasting.ts';
import { cacheFills, leak, leakEverywhere } from './events/memory.ts';
import { outage } from './events/outages.ts';
import { abortedRelease, badRelease, soundRelease } from './events/releases.ts';
import { badFlag } from './events/requests.ts';

const ON_ANY: readonly EventKind[] = [
  { ...leak, weight: 2 },
  { ...leakEverywhere, weight: 1 },
  { ...cacheFills, weight: 0.5 },
  { ...soundRelease, weight: 3, variants: ['quick', 'slow-start'] },
  { ...outage, weight: 0.5, variants: ['ConfigMissing'] },
  {
    ...lastingCrash,
    variants: ['passes'],
    draw: (dice) => ({ size: dice.pick([1, 3]), forS: dice.whole(300, 420) }),
  },
];
const ON_NODES = [nodeJoins, nodeLeaves, drain, { ...nodeLoss, weight: 2 }];

const withOneOf = (episode: Episode, dice: Dice, kinds: readonly EventKind[], service: string) =>
  withEvent(
    episode,
    dice,
    dice.weighted(kinds, ({ weight }) => weight),
    service,
  );

/** Adds a service that no other one calls. */
const withService = (episode: Episode, dice: Dice, own: Partial<Service>): Episode => {
  const like = dice.pick(episode.services);
  const service: Service = {
    ...like,
    rps: 0,
    calls: [],
    backend: null,
    strategy: 'in-place',
    hasBudget: false,
    ceiling: null,
    telemetry: isScraped(like) ? 'prometheus' : 'traces',
    ...own,
  };
  return { ...episode, services: [...episode.services, service] };
};

/** The service of the first event becomes a Rollout. */
const withRollout = (episode: Episode, dice: Dice): Episode => {
  const { service } = episode.events[0]!;
  const controller = {
    kind: 'Rollout',
    pauseS: dice.pick([15, 60, 180]),
    analysis: dice.pick(['none', 'none', 'errors']),
  } as const;
  const services = episode.services.map(
    (each): Service =>
      each.name === service
        ? { ...each, controller, strategy: each.strategy === 'recreate' ? 'surge' : each.strategy }
        : each,
  );
  const kinds = [...ON_ANY, abortedRelease, { ...badFlag, weight: 2 }];
  const changed = { ...episode, services };
  return dice.chance(0.5) ? withOneOf(changed, dice, kinds, service) : changed;
};

const withDaemonSet = (episode: Episode, dice: Dice): Episode => {
  const [name, rps] = ['agent', dice.pick([0, 0, 2])];
  const controller = {
    kind: 'DaemonSet',
    isPrivileged: dice.chance(0.3),
    toleratesAll: dice.chance(0.5),
    maxUnavailable: dice.pick([1, 1, 2]),
  } as const;
  const variants = ['crash', 'missing-image', 'leak', ...(rps > 0 ? ['errors', 'latency'] : [])];
  const own = [...ON_ANY, { ...badRelease, weight: 4, variants }];
  return dice
    .pick([[own], [own], [ON_NODES], [own, ON_NODES], [own, own, ON_NODES]])
    .reduce(
      (sofar, kinds) => withOneOf(sofar, dice, kinds, name),
      withService(episode, dice, { name, rps, replicas: episode.nodes, controller }),
    );
};

const withDatabase = (episode: Episode, dice: Dice): Episode => {
  const own = { name: 'db', replicas: dice.pick([1, 3]), controller: { kind: 'Cluster' } } as const;
  return withOneOf(withService(episode, dice, own), dice, [...ON_ANY, drain], own.name);
};

const withBatch = (episode: Episode, dice: Dice): Episode =>
  withOneOf(episode, dice, [cronJob, ciPods], episode.events[0]!.service);

/** Requests are most of the cost, so one service without an event stays at most. The last of a chain gets a backend to call. */
const withFewServices = (episode: Episode, dice: Dice): Episode => {
  const idle = episode.services
    .map(({ name }) => name)
    .filter((name) => episode.events.every(({ service }) => service !== name));
  const few = idle.slice(dice.whole(0, 1)).reduce(withoutService, episode);
  const services = few.services.map((each) =>
    each.calls.length > 0 ? each : { ...each, backend: each.backend ?? 'postgres' },
  );
  return { ...few, services };
};

export const drawKinds = (seed: number): Episode => {
  const dice = new Dice(seedOf(`kinds ${seed}`));
  const base = withFewServices(withFirstEvents(drawStateless(seed), dice), dice);
  const all = [withRollout, withDaemonSet, withDatabase, withBatch];
  const sure = dice.pick([withRollout, withDaemonSet]);
  const episode = all
    .filter((add) => add === sure || dice.chance(add === withBatch ? 0.6 : 0.3))
    .reduce((sofar, add) => add(sofar, dice), base);
  return {
    ...withPermissions(episode),
    seconds: episode.seconds + (dice.chance(0.04) ? QUIET_S + 600 : 0),
  };
};
