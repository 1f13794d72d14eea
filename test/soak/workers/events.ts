// SPDX-License-Identifier: Apache-2.0
/** Faults of an application with a worker. The log lines are those of Celery. */
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import { type Cause, faultKind } from '../edge/events.ts';
import type { Event, QueueExporter, Service } from '../episode.ts';
import { rolloutRestart } from '../events/releases.ts';
import { deployerOf, templateOf } from '../world/manifests.ts';
import type { Pod, Program, World } from '../world/world.ts';

const LOOKUP = 'Error -2 connecting to broker:6379. Name or service not known.';
const LOGS = { own: `kombu.exceptions.OperationalError: ${LOOKUP}`, client: undefined };

export const workerOf = ({ episode }: World, name: string): Service | undefined =>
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

/** Reports to the oracle `Whole deploys` what an action without approval leaves of an image that both run. */
const watchImages = oncePer((world: World) => {
  world.cluster.onChange(({ resource, object: { metadata, spec, status } }) => {
    if (resource !== 'healingactions' || spec.mode !== 'Auto' || !status?.actedAt) return;
    if (!spec.action.rollback && !spec.action.revert) return;
    const isOver = status.finishedAt || status.doneAt?.length === spec.intents.length;
    if (!isOver || world.mixedAfter.has(metadata.name)) return;
    const imageOf = (name: string) => world.cluster.templateOf(name).spec.containers[0].image;
    const mixed = world.episode.services
      .filter(({ name, worksFor }) => worksFor && imageOf(name) !== imageOf(worksFor))
      .map(({ name }) => name);
    world.mixedAfter.set(metadata.name, { atS: world.nowS, mixed });
  });
  return true;
});

/** One upgrade gives the web server and its worker a new image, or else a variable. */
const deployBoth = (
  world: World,
  service: string,
  part: 'image' | 'variable',
  programs: readonly Partial<Program>[],
): void => {
  watchImages(world);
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

/** What keeps the pods of a worker from their tasks: the variant of an event, by the defect that it has added. */
const troubles = new WeakMap<object, string>();

export const troubleIn = (world: World, pod: Pod): string | undefined =>
  [...world.serviceOf(pod).defects]
    .filter(({ isIn }) => isIn?.(pod))
    .map((defect) => troubles.get(defect))[0];

const troubleOf = ({ variant }: Event, isIn: (pod: Pod) => boolean) => {
  const defect = { kind: 'hang', size: 1, isIn } as const;
  troubles.set(defect, variant);
  return defect;
};

/** The running processes take no more tasks. New ones do. */
const turnsDeaf: Cause = (world, event) => {
  const pods = () => world.cluster.podsOf(event.service);
  const processes = pods().map(({ process }) => process);
  if (world.live(event.service).spec.freezes)
    for (const each of processes) if (each) each.frozenMs = world.clock.wallMs();
  const isIn = ({ process }: { process: unknown }) => processes.some((each) => each === process);
  world.live(event.service).defects.add(troubleOf(event, isIn));
  world.at(
    event.atS + event.forS,
    () => pods().some(isIn) && rolloutRestart.happen(world, event, 0),
  );
  return { cures: ['restartWorkload', 'restart'], isPresent: () => pods().some(isIn) };
};

const deployWorker = (world: World, service: string, program: Partial<Program> = {}): void => {
  const live = world.live(service);
  const template = templateOf(live.spec, ++live.version);
  world.define(template, { startS: live.spec.startS, ...program });
  world.cluster.edit(service, { template }, deployerOf(live.spec));
};

/** Only the worker gets a new image, which starts and takes no tasks. */
const deploysDeafImage: Cause = (world, { service, atS, forS }) => {
  deployWorker(world, service, { isBad: true });
  world.at(atS + forS, () => deployWorker(world, service));
  return {
    changed: 'Deployment',
    cures: ['rollback', 'revert'],
    isPresent: () => world.deployed(service).isBad === true,
  };
};

/** A `deaf` worker logs nothing. With `one-queue`, it goes on with the tasks of its other queue. */
export const stuckWorker = faultKind('stuck-worker', 1, {
  deaf: turnsDeaf,
  'one-queue': turnsDeaf,
  'deaf-image': deploysDeafImage,
  'stuck-partition': turnsDeaf,
  'vanished-group': turnsDeaf,
});

const lasts: Cause = (world, event) => {
  const defect = troubleOf(event, () => true);
  world.during(world.live(event.service).defects, defect, event.forS);
  return { cures: [], isPresent: () => true };
};

/** A sound release reads another topic. The old one still gets messages. */
const leavesTopic: Cause = (world, event) => {
  const old = [...world.cluster.podsOf(event.service)];
  world.live(event.service).defects.add(troubleOf(event, (pod) => !old.includes(pod)));
  deployWorker(world, event.service);
  return { cures: [], isPresent: () => true };
};

/** The worker looks stuck, and its restart would not help. */
export const quietWorker = faultKind('quiet-worker', 1, {
  'slow-receiver': lasts,
  'long-job': lasts,
  paused: lasts,
  'empty-queue': lasts,
  'failing-producer': lasts,
  'dead-broker': lasts,
  'left-topic': leavesTopic,
  burst: lasts,
  stream: lasts,
  'auto-ack': lasts,
  'rate-limit': lasts,
});

/** The troubles that only one kind of queue has. */
export const QUEUE_OF_TROUBLE: Readonly<Record<string, QueueExporter>> = {
  'stuck-partition': 'kafka',
  'vanished-group': 'kafka',
  'left-topic': 'kafka',
  burst: 'kafka',
  stream: 'rabbitmq',
  'auto-ack': 'rabbitmq',
  'rate-limit': 'bullmq',
};

/** Returns whether a pod finishes tasks at its full speed. A rate limit lets it do so for 25 s in five minutes. */
export const works = ({ nowS, episode }: World, trouble: string | undefined): boolean =>
  trouble === 'rate-limit'
    ? (nowS - episode.events[0]!.atS) % 300 < 25
    : [undefined, 'stuck-partition', 'left-topic', 'burst', 'stream'].includes(trouble);
