// SPDX-License-Identifier: Apache-2.0
/** Faults that a restart or a higher limit cures, and faults that only look so. They are drawn by draw-trial.ts. */
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { type Event, START_MS } from '../episode.ts';
import { chanceOf } from '../world/memory.ts';
import type { Defect, Pod, World } from '../world/world.ts';
import type { EventKind } from './event-kind.ts';

const SLOWDOWN = 25;

const startMsOf = ({ atS }: Event): number => START_MS + 1_000 * atS;

/** The action that ends a fault; `null`: none does. */
export const cureOf = ({ kind, variant }: Pick<Event, 'kind' | 'variant'>) => {
  if (kind === staleState.name) return 'restartWorkload';
  return kind === shortage.name && ['memory', 'cpu'].includes(variant) ? 'raiseLimit' : null;
};

/** Returns whether a pod has the fault, or would have it while that lasts. */
export const isAffected = (world: World, event: Event, pod: Pod): boolean => {
  if (cureOf(event) === null) return true;
  if (event.kind === staleState.name)
    return (pod.process?.startedMs ?? Infinity) < startMsOf(event);
  return event.variant === 'memory'
    ? world.memoryFactor(pod) < event.size
    : Number.parseFloat(pod.limits.cpu) < event.size * world.serviceOf(pod).spec.limitMillicores!;
};

const eachSecond = (world: World, event: Event, harm: (pod: Pod) => void): void => {
  for (let second = 0; second < event.forS; second += 1)
    world.at(event.atS + second, () => {
      for (const pod of world.cluster.podsOf(event.service))
        if (pod.process !== null && isAffected(world, event, pod)) harm(pod);
    });
};

const freeze = (world: World, event: Event): void => {
  eachSecond(world, event, ({ process }) => {
    process!.frozenMs = startMsOf(event);
  });
  world.at(event.atS + event.forS, () => {
    for (const { process } of world.cluster.podsOf(event.service))
      if (process) process.frozenMs = Infinity;
  });
};

const harmRequests = (world: World, event: Event, kind: Defect['kind'], size: number): void =>
  world.during(
    world.live(event.service).defects,
    { kind, size, isIn: (pod) => isAffected(world, event, pod) },
    event.forS,
  );

/** Every running process breaks, and a new one is fine. `size` is the share of requests with errors. */
export const staleState: EventKind = {
  name: 'stale-state',
  weight: 0,
  changes: 'requests',
  variants: ['login', 'address', 'errors', 'hang', 'unready'],
  draw: (dice, variant) => ({
    size: variant === 'errors' ? dice.between(0.2, 1) : 1,
    needs: { backend: 'postgres', ...(variant === 'unready' && { probes: 'readiness' }) },
  }),
  happen: (world, event) => {
    // What it calls gets a new address.
    for (const callee of world.live(event.service).spec.calls)
      for (const { object } of world.cluster.podsOf(callee))
        world.cluster.server.remove(PODS, object.metadata);
    if (event.variant === 'unready') freeze(world, event);
    else harmRequests(world, event, event.variant as Defect['kind'], event.size);
  },
};

/** The database has locked the account, some of its rows are bad, or the readiness probe checks a database that is dead. New pods fare no better. */
export const lockedOut: EventKind = {
  ...staleState,
  name: 'locked-out',
  variants: ['login', 'errors', 'unready'],
};

/**
 * The program needs `size` times its limit: of CPU, or of memory in a spike some time after each start. With `runaway`
 * and `spin` no amount is enough.
 */
export const shortage: EventKind = {
  name: 'shortage',
  weight: 0,
  changes: 'requests',
  variants: ['memory', 'cpu', 'runaway', 'spin'],
  draw: (dice, variant) => ({ size: dice.between(1.1, variant === 'cpu' ? 3 : 1.9) }),
  happen: (world, event) => {
    const live = world.live(event.service);
    if (event.variant === 'cpu' || event.variant === 'spin') {
      live.millicores =
        live.spec.limitMillicores! * (event.variant === 'cpu' ? event.size : Infinity);
      world.at(event.atS + event.forS, () => Object.assign(live, { millicores: undefined }));
      return harmRequests(world, event, 'latency', SLOWDOWN);
    }
    const usualS = 2 + 50 * chanceOf(`spike ${world.episode.seed}`) ** 2;
    eachSecond(world, event, (pod) => {
      const afterS = usualS * (0.5 + chanceOf(`${pod.name} ${pod.restarts}`));
      const fromMs = Math.max(pod.process!.listensMs, startMsOf(event));
      if (world.clock.wallMs() >= fromMs + 1_000 * afterS) pod.kill('OOMKilled', 137);
    });
  },
};
