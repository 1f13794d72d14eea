// SPDX-License-Identifier: Apache-2.0
/** Events that change requests without changing a pod: load, flags, configuration and backends. */

import { noteWrite } from '../cluster/objects.ts';
import type { Dice } from '../dice.ts';
import {
  type Episode,
  type Event,
  isTraced,
  NAMESPACE,
  type Service,
  serviceOf,
  withDependencies,
} from '../episode.ts';
import { CONFIG_MAPS } from '../world/manifests.ts';
import type { Defect, Edit, World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';

/** The kubelet updates a mounted ConfigMap within a minute or so. */
const CONFIG_DELAY_S = 25;

/** The services through which requests from outside reach the event's. */
const entriesOf = (episode: Episode, { service }: Event): readonly string[] =>
  episode.services
    .filter(({ name, rps }) => rps > 0 && withDependencies(episode, name).includes(service))
    .map(({ name }) => name);

const LOAD = {
  changes: 'requests',
  variants: [''],
  touches: (episode, event) =>
    entriesOf(episode, event).flatMap((name) => withDependencies(episode, name)),
  happen: (world, event) => {
    for (const name of entriesOf(world.episode, event))
      world.during(world.live(name).loads, { factor: event.size }, event.forS);
  },
} satisfies Partial<EventKind>;

export const trafficPeak: EventKind = {
  ...LOAD,
  name: 'traffic-peak',
  weight: 1.5,
  draw: (dice) => ({ size: dice.between(1.5, 3), forS: dice.whole(90, 300) }),
};

export const overload: EventKind = {
  ...LOAD,
  name: 'overload',
  weight: 1.2,
  draw: (dice) => ({ size: dice.between(7, 10), forS: dice.whole(90, 240) }),
};

const flipFlag = (world: World, { service }: Event): void => {
  world.live(service).flag += 1;
};

export const editConfig = ({ cluster, clock, nowS }: World, { service }: Event): void =>
  cluster.server.update(
    CONFIG_MAPS,
    { namespace: NAMESPACE, name: `${service}-config` },
    (object) => {
      Object.assign(object, { data: { 'app.yaml': `revision: ${nowS}` } });
      noteWrite(
        object,
        { manager: 'kubectl-edit', fieldsV1: { 'f:data': { 'f:app.yaml': {} } } },
        clock.wallMs(),
      );
    },
  );

/** Later revisions of the file have the mistake too, until its author corrects it. */
export const configEdit = (world: World, { service, atS, forS }: Event, event: number): Edit => {
  const place = { namespace: NAMESPACE, name: `${service}-config` };
  const revision = () =>
    Number(Object(world.cluster.server.find(CONFIG_MAPS, place)).data?.['app.yaml'].split(' ')[1]);
  return {
    event,
    object: `configmaps/${place.name}`,
    isPresent: () => world.nowS < atS + forS && revision() >= atS,
  };
};

export const harmlessChange: EventKind = {
  name: 'harmless-change',
  weight: 2,
  changes: 'requests',
  variants: ['flag', 'config-map'],
  draw: () => ({}),
  happen: (world, event) => (event.variant === 'flag' ? flipFlag : editConfig)(world, event),
};

const drawDefect = (dice: Dice, variant: string, { backend, calls }: Service) => ({
  size: variant === 'latency' ? dice.scale(10, 40) : dice.scale(0.15, 1),
  forS: dice.whole(180, 480),
  needs: {
    backend: variant === 'address' && calls.length === 0 ? (backend ?? 'postgres') : backend,
  },
});

/** Someone makes a change that harms every pod, and takes it back later. */
const harmBy =
  (change: typeof flipFlag, delayS: number) => (world: World, event: Event, index: number) => {
    const defect = { kind: event.variant as Defect['kind'], size: event.size };
    change(world, event);
    if (change === editConfig)
      world.edits.push({
        ...configEdit(world, { ...event, forS: event.forS - delayS }, index),
        onRevert: () =>
          world.at(world.nowS + delayS, () => world.live(event.service).defects.delete(defect)),
      });
    world.at(event.atS + delayS, () =>
      world.during(world.live(event.service).defects, defect, event.forS - delayS),
    );
    world.at(event.atS + event.forS - delayS, () => change(world, event));
  };

export const badFlag: EventKind = {
  name: 'bad-flag',
  weight: 7,
  changes: 'requests',
  variants: ['errors', 'address', 'latency'],
  isUnseenFault: (episode, event) => {
    const service = serviceOf(episode, event.service);
    return !isTraced(service) || service.flags === 'unreported';
  },
  draw: drawDefect,
  happen: harmBy(flipFlag, 0),
};

export const badConfig: EventKind = {
  name: 'bad-config-map',
  weight: 2.2,
  changes: 'requests',
  variants: ['errors', 'address'],
  draw: drawDefect,
  happen: harmBy(editConfig, CONFIG_DELAY_S),
};

/**
 * Requests wait for a lock until their callers give up, and leave no span or metric in the service. Its probes pass.
 * `size` is their share. It is drawn with dice of its own.
 */
export const hang: EventKind = {
  name: 'hanging-requests',
  weight: 0,
  changes: 'requests',
  variants: ['some', 'all'],
  isUnseenFault: () => true,
  draw: (dice, variant) => ({
    forS: dice.whole(240, 480),
    size: variant === 'all' ? 1 : dice.scale(0.05, 0.5),
  }),
  happen: (world, { service, size, forS }) =>
    world.during(world.live(service).defects, { kind: 'hang', size }, forS),
};

const usersOf = (episode: Episode, { service }: Event): readonly Service[] =>
  episode.services.filter(({ backend }) => backend === serviceOf(episode, service).backend);

/** The database or the outside API of the service fails for all who use it. `size` is the added delay in ms. */
export const dependencyFault: EventKind = {
  name: 'dependency',
  weight: 3,
  changes: 'requests',
  variants: ['down', 'slow', 'frozen'],
  touches: (episode, event) => usersOf(episode, event).map(({ name }) => name),
  // Only a second user with spans shows that the fault is not in the caller.
  isUnseenFault: (episode, event) => usersOf(episode, event).filter(isTraced).length < 2,
  draw: (dice, variant, { backend }) => ({
    forS: dice.whole(120, 420),
    size: variant === 'slow' ? dice.scale(200, 900) : 0,
    needs: { backend: backend ?? 'postgres' },
  }),
  happen: (world, { service, variant: how, size, forS }) =>
    world.during(
      world.conditions,
      { kind: 'backend', name: world.live(service).spec.backend!, how, size },
      forS,
    ),
};
