// SPDX-License-Identifier: Apache-2.0
/** Faults of an application with a worker. The log lines are those of Celery. */
import { type Cause, faultKind } from '../edge/events.ts';
import type { Service } from '../episode.ts';
import { rolloutRestart } from '../events/releases.ts';
import { deployerOf, templateOf } from '../world/manifests.ts';
import type { Program, World } from '../world/world.ts';

const LOOKUP = 'Error -2 connecting to broker:6379. Name or service not known.';
const LOGS = { own: `kombu.exceptions.OperationalError: ${LOOKUP}`, client: undefined };

const workerOf = ({ episode }: World, name: string): Service | undefined =>
  episode.services.find(({ worksFor }) => worksFor === name);

/** Returns whether an application has a worker, and no pod of it takes tasks. */
export const lacksWorker = (world: World, application: string): boolean => {
  const { name } = workerOf(world, application) ?? {};
  if (name === undefined) return false;
  const defects = [...world.live(name).defects];
  return world.cluster
    .podsOf(name)
    .every((pod) => pod.program.isBad || defects.some(({ isIn }) => isIn?.(pod)));
};

/** One upgrade gives the web server and its worker a new image, or else a variable. */
const deployBoth = (
  world: World,
  service: string,
  part: 'image' | 'variable',
  programs: readonly Partial<Program>[],
): void => {
  for (const [index, spec] of [world.live(service).spec, workerOf(world, service)!].entries()) {
    const live = world.live(spec.name);
    const template = templateOf(spec, part === 'image' ? ++live.version : live.version);
    if (part === 'variable')
      template.spec.containers[0].env.push({ name: 'BROKER_URL', value: 'redis://broker' });
    world.define(template, { startS: spec.startS, ...programs[index] });
    world.cluster.edit(spec.name, { template }, deployerOf(spec));
  }
};

const breaksBoth =
  (part: 'image' | 'variable'): Cause =>
  (world, { service, size, atS, forS }) => {
    deployBoth(world, service, part, [
      { isBad: true, defect: { kind: 'errors', size, logs: LOGS } },
      { isBad: true, repeats: `consumer: Cannot connect to redis://broker:6379/2: ${LOOKUP}` },
    ]);
    world.at(atS + forS, () => deployBoth(world, service, 'image', []));
    const names = [service, workerOf(world, service)!.name];
    return {
      changed: 'Deployment',
      cures: ['revert'],
      isPresent: () => names.some((name) => world.deployed(name).isBad),
    };
  };

const breaksWebServer: Cause = (world, { service, atS, forS }) => {
  deployBoth(world, service, 'image', [{ isBad: true, crashAfterS: 1 }]);
  world.at(atS + forS, () => deployBoth(world, service, 'image', []));
  return {
    changed: 'Deployment',
    cures: ['rollback', 'revert'],
    isPresent: () => world.deployed(service).isBad === true,
  };
};

export const sharedRelease = faultKind('shared-release', 3, {
  variable: breaksBoth('variable'),
  image: breaksBoth('image'),
  'web-only': breaksWebServer,
});

/** The running processes take no more tasks, and log nothing. */
export const stuckWorker = faultKind('stuck-worker', 1, {
  deaf: (world, event) => {
    const pods = () => world.cluster.podsOf(event.service);
    const processes = pods().map(({ process }) => process);
    const isIn = ({ process }: { process: unknown }) => processes.some((each) => each === process);
    world.live(event.service).defects.add({ kind: 'hang', size: 1, isIn });
    world.at(
      event.atS + event.forS,
      () => pods().some(isIn) && rolloutRestart.happen(world, event, 0),
    );
    return { cures: ['restartWorkload', 'restart'], isPresent: () => pods().some(isIn) };
  },
});
