// SPDX-License-Identifier: Apache-2.0
/** What a worker logs of its tasks, in Celery's words, and what the clients that submit them get. */
import { createHash } from 'node:crypto';
import { oncePer } from '../../../src/base/domain/runtime/once-per.ts';
import { seedOf } from '../../../src/theory/series/random.ts';
import { Dice } from '../dice.ts';
import type { Pod, World } from '../world/world.ts';
import { lacksWorker, troubleIn, workerOf, works } from './events.ts';

/** These shares of the requests submit a task, and fetch what one has made. */
const SHARE = { submits: 0.3, fetches: 0.4 } as const;
const [EXPORT, NOTIFY, SEND] = ['shop.export.run', 'shop.hooks.notify', 'shop.hooks.send'];
/** Each kind of task comes this often, and a receiver that does not respond is given up after `TIMEOUT_S`. */
const [EVERY_S, TIMEOUT_S] = [3, 30];

const diceOf = oncePer(({ episode }: World) => new Dice(seedOf(`tasks ${episode.seed}`)));

/** @param chance uniform in [0, 1) */
export const statusWithTasks = (world: World, application: string, chance: () => number) => {
  const worker = workerOf(world, application);
  if (worker === undefined || worker.queue) return 200;
  const trouble = world.cluster.podsOf(worker.name).map((pod) => troubleIn(world, pod))[0];
  if (trouble === 'empty-queue') return 200;
  const waits = trouble !== 'failing-producer' && lacksWorker(world, application);
  if (waits && chance() < SHARE.fetches) return 409;
  if (!diceOf(world).chance(SHARE.submits / (waits ? 1 - SHARE.fetches : 1))) return 200;
  return trouble === 'failing-producer' ? 409 : 202;
};

const idOf = (task: string, atS: number): string =>
  createHash('md5')
    .update(`${task} ${atS}`)
    .digest('hex')
    .replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

const received = (task: string, atS: number) => [
  `INFO/MainProcess] Task ${task}[${idOf(task, atS)}] received`,
  `INFO/MainProcess] Task ${idOf(task, atS)} has trace ${idOf('trace', atS)}`,
];
const succeeded = (task: string, atS: number, tookS = 0.037) =>
  `INFO/ForkPoolWorker-1] Task ${task}[${idOf(task, atS)}] succeeded in ${tookS}s: None`;
const whole = (task: string, atS: number) => [...received(task, atS), succeeded(task, atS)];

/** An export gets its turn between two calls of the receiver. */
const nextSend = (nowS: number, hasTimedOut: boolean) => [
  ...(hasTimedOut ? [succeeded(SEND, nowS - TIMEOUT_S, TIMEOUT_S)] : []),
  ...whole(EXPORT, nowS),
  ...received(SEND, nowS),
];

/** @param forS how long the trouble has lasted */
const linesIn = (trouble: string | undefined, nowS: number, forS: number, isTurn: boolean) => {
  const due = isTurn ? [EXPORT, NOTIFY][nowS % EVERY_S] : undefined;
  switch (trouble) {
    case undefined:
    case 'auto-ack':
      return due ? whole(due, nowS) : [];
    case 'one-queue':
      return due === NOTIFY ? whole(due, nowS) : [];
    case 'long-job':
      return forS === 1 ? received(EXPORT, nowS) : [];
    case 'paused':
      return forS === 1 ? ['INFO/MainProcess] Queue default paused'] : [];
    case 'slow-receiver':
      return forS % TIMEOUT_S === 1 ? nextSend(nowS, forS > 1) : [];
    case 'dead-broker':
      return forS % 8 === 1
        ? [
            'ERROR/MainProcess] consumer: Cannot connect to amqp://mq.example.com:5672//: Error 111 connecting to mq.example.com:5672. Connection refused.',
          ]
        : [];
    default:
      return [];
  }
};

/** Returns what a pod logs of its tasks in this second. */
export const taskLines = (world: World, pod: Pod): readonly string[] => {
  const { name, worksFor } = world.serviceOf(pod).spec;
  if (worksFor === undefined || pod.program.isBad) return [];
  const { nowS, cluster, episode, clock } = world;
  const pods = cluster.podsOf(name);
  const isTurn = pods[Math.floor(nowS / EVERY_S) % pods.length] === pod;
  const forS = nowS - (episode.events[0]?.atS ?? 0);
  const time = new Date(clock.wallMs()).toISOString().replace('T', ' ').replace('.', ',');
  const trouble = troubleIn(world, pod);
  return linesIn(works(world, trouble) ? undefined : trouble, nowS, forS, isTurn).map(
    (line) => `[${time.slice(0, -1)}: ${line}`,
  );
};
