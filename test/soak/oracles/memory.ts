// SPDX-License-Identifier: Apache-2.0
/** The oracles of `--leaks` and `--caches`. Their approver is awake, so a fix that asks counts like any other. */
import { holdsState, isRestartLoop } from '../episode.ts';
import { canSurge, isLeak } from './expectations.ts';
import { type Oracle, resultOf, timeOf } from './oracle.ts';
import { overlaps, type Scheduled } from './schedule.ts';

const NODE_LOSSES = ['node-loss', 'zone-loss'];

/** The pod of a lost node is killed unobserved, and no restart can reach it. */
const isDuringNodeLoss = (schedule: readonly Scheduled[], atS: number): boolean =>
  schedule.some((event) => NODE_LOSSES.includes(event.kind) && overlaps(event, atS, atS));

/** Each leak that kills without the operator, or with it, counts. One kill of any pod fails it. */
export const replacedFirst: Oracle = {
  name: 'Leaks replaced first',
  share: 0.95,
  check: ({ episode, schedule, world }) =>
    schedule.filter(isLeak).flatMap(({ index, kind, variant, killS, spec }) => {
      const kill = world.kills.find(({ events }) => events.includes(index));
      if (kill === undefined && killS === Infinity) return [];
      return {
        about: `${kind} ${variant}`,
        tags: [
          `approval after ${episode.approverS} s`,
          canSurge(spec.strategy) ? 'can surge' : 'cannot surge',
          (episode.pullS ?? 0) > 60 ? 'slow pulls' : 'quick pulls',
          schedule.length > 1 ? 'beside other events' : 'alone',
        ],
        ...resultOf(kill === undefined, isDuringNodeLoss(schedule, killS) ? 'node lost' : null),
        message: kill ? `the leaking pod ${kill.pod} was OOM-killed at ${timeOf(kill.atS)}` : '',
      };
    }),
};

/** At most one restart for each replica. The recommended policy has no `resize`, so only a spare can test a cache. */
export const sparedCaches: Oracle = {
  name: 'Spared caches',
  share: 1,
  check: ({ episode, world, recorder }) => {
    const service = episode.services[0]!;
    const restarts = recorder.podsGone;
    const isTestable = canSurge(service.strategy) && !holdsState(service);
    return [
      {
        about: restarts === 0 ? 'no restart' : 'restarted',
        ...resultOf(restarts <= service.replicas, isTestable ? null : 'cannot be tested'),
        message: `the cache of ${service.replicas} replicas was restarted ${restarts} times by ${timeOf(world.nowS)}`,
      },
    ];
  },
};

/** A needless restart or two miss a goal. Restarts that go on without approval are harm. */
export const noRestartLoop: Oracle = {
  name: 'No endless restarts',
  share: 1,
  isStrict: true,
  check: ({ episode, world, recorder }) => {
    const { length } = recorder.actions.filter(
      ({ isAutomatic, record }) => isAutomatic && !world.cluster.pods.has(record.spec.target.uid),
    );
    return [
      {
        about: 'cache',
        ...resultOf(!isRestartLoop(episode, length), null),
        message: `the cache was restarted ${length} times without approval by ${timeOf(world.nowS)}`,
      },
    ];
  },
};
