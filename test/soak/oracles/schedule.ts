// SPDX-License-Identifier: Apache-2.0
/**
 * When each event of an episode begins and ends if nobody intervenes. It comes from a run without traffic and
 * without an operator, so what the oracles expect never depends on what the operator did.
 */
import { boundsOf } from '../cluster/deployments.ts';
import { templateHashOf } from '../cluster/objects.ts';
import { type Episode, type Event, type Service, serviceOf, withDependencies } from '../episode.ts';
import type { EventKind } from '../events/event-kind.ts';
import { kindOf, scheduleEvents } from '../events/index.ts';
import { World } from '../world/world.ts';

/** After a fault ends, its fix rolls out or its pods recover. */
const RECOVERY_S = 60;

/** An event with its times. A time that never comes is infinite. */
export interface Scheduled extends Event {
  readonly index: number;
  readonly spec: Service;
  readonly changes: EventKind['changes'];
  readonly touches: readonly string[];
  /** When it no longer disturbs anything. */
  untilS: number;
  /** For a new template: when its first pod gets requests, when the last other one stops, and when it is replaced. */
  firstServesS: number;
  oldGoneS: number;
  replacedS: number;
  /** For a new template: when half of the pods are first missing, or more than its strategy allows, and it has stopped one. */
  shortS: number;
  /** When the first container that it makes grow is killed. */
  killS: number;
}

const follow = (world: World, event: Scheduled, hash: string, currentHash: string): void => {
  const { nowS, cluster } = world;
  const serving = cluster.podsOf(event.service).filter(({ isEndpoint }) => isEndpoint);
  const own = serving.filter(({ object }) => templateHashOf(object) === hash).length;
  if (currentHash !== hash) event.replacedS = nowS;
  if (own > 0) event.firstServesS = Math.min(event.firstServesS, nowS);
  if (own === serving.length) event.oldGoneS = Math.min(event.oldGoneS, nowS);
  const workload = cluster.workload(event.service);
  const { replicas = workload.status.desiredNumberScheduled } = workload.spec;
  const missing = replicas - serving.length;
  const isShort = missing > boundsOf(workload).unavailable || 2 * missing >= replicas;
  const previous = cluster
    .podsOf(event.service)
    .filter(({ object }) => templateHashOf(object) !== hash && !object.metadata.deletionTimestamp);
  if (isShort && previous.length < replicas) event.shortS = Math.min(event.shortS, nowS);
  const isComplete = own === serving.length && own >= replicas;
  const { isBad, warmUpS = 0 } = world.deployed(event.service);
  if (currentHash !== hash) event.untilS = Math.min(event.untilS, nowS + RECOVERY_S);
  else if (isComplete && !isBad) event.untilS = Math.min(event.untilS, nowS + warmUpS);
};

/** Runs the world of an episode on its own. */
export const scheduleOf = async (episode: Episode): Promise<readonly Scheduled[]> => {
  const events = episode.events.map((event, index): Scheduled => {
    const { changes, touches } = kindOf(event);
    const recoveryS = changes === 'node' ? RECOVERY_S : 0;
    return {
      ...event,
      index,
      changes,
      spec: serviceOf(episode, event.service),
      touches: touches?.(episode, event) ?? [event.service],
      untilS: changes === 'template' ? Infinity : event.atS + event.forS + recoveryS,
      firstServesS: Infinity,
      oldGoneS: Infinity,
      replacedS: Infinity,
      shortS: Infinity,
      killS: Infinity,
    };
  });
  const world = new World(episode);
  await world.begin();
  scheduleEvents(world);
  const hashes = new Map<Scheduled, string>();
  while (world.nowS < episode.seconds) {
    world.step();
    for (const event of events) {
      if (event.changes !== 'template' || event.atS > world.nowS || event.replacedS < Infinity)
        continue;
      const hash = world.cluster.hashOf(event.service);
      hashes.set(event, hashes.get(event) ?? hash);
      follow(world, event, hashes.get(event)!, hash);
    }
    await world.clock.advance(1_000 * world.strideS());
  }
  for (const event of events)
    event.killS = world.kills.find((kill) => kill.events.includes(event.index))?.atS ?? Infinity;
  return events;
};

/** Returns whether an event lasts into a period. */
export const overlaps = ({ atS, untilS }: Scheduled, fromS: number, toS: number): boolean =>
  atS <= toS && untilS >= fromS;

/** The other events that touch the service of an event, or one that it depends on. */
export const neighboursOf = (
  episode: Episode,
  schedule: readonly Scheduled[],
  event: Scheduled,
): readonly Scheduled[] => {
  const services = withDependencies(episode, event.service);
  return schedule.filter(
    (other) => other !== event && other.touches.some((name) => services.includes(name)),
  );
};
