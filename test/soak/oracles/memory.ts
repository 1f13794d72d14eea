// SPDX-License-Identifier: Apache-2.0
/** The oracles of `--leaks` and `--caches`. Their approver is awake, so a fix that asks counts like any other. */
import { type Episode, holdsState, isRestartLoop } from '../episode.ts';
import type { Action } from '../record.ts';
import { canSurge, isLeak } from './expectations.ts';
import { type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import { overlaps, type Scheduled } from './schedule.ts';

const NODE_LOSSES = ['node-loss', 'zone-loss'];

/** The pod of a lost node is killed unobserved, and no restart can reach it. */
const isDuringNodeLoss = (schedule: readonly Scheduled[], atS: number): boolean =>
  schedule.some((event) => NODE_LOSSES.includes(event.kind) && overlaps(event, atS, atS));

export const tagsOf = ({ variation, nodeMemory, mode }: Episode): string[] => [
  ...(variation ? ['with a variation', `variation ${variation}`] : ['without a variation']),
  `${nodeMemory?.fill ?? 'infinite'} nodes`,
  `mode ${mode}`,
];

/** Without resident memory, only a kill or a full heap shows that the growth is no page cache. Otherwise a restart must ask. */
export const mayBeForPageCache = ({ episode, world }: Run, action: Action): boolean => {
  const { type, measures } = action.record.spec.cause;
  if (!episode.lacksRss || type !== 'MemoryLeak' || 'fullHeapBytes' in measures) return false;
  return !world.kills.some(
    ({ pod, atS }) => pod.startsWith(`${action.service}-`) && atS <= action.atS,
  );
};

/** Each leak that kills without the operator, or with it, counts. One kill of any pod fails it, and so does one that is still to come. */
export const replacedFirst: Oracle = {
  name: 'Leaks replaced first',
  share: 0.95,
  check: ({ episode, schedule, world }) =>
    schedule.filter(isLeak).flatMap(({ index, kind, variant, killS, spec }) => {
      const kill = world.kills.find(({ events }) => events.includes(index));
      if (kill === undefined && killS === Infinity) return [];
      const doomed = world
        .postponed()
        .find(
          (pod) =>
            world.nowS >= 2 * episode.seconds &&
            world.growthsOf(pod).some(({ event }) => event === index),
        );
      return {
        about: `${kind} ${variant}`,
        tags: [
          ...tagsOf(episode),
          `approval after ${episode.approverS} s`,
          canSurge(spec.strategy) ? 'can surge' : 'cannot surge',
          (episode.pullS ?? 0) > 60 ? 'slow pulls' : 'quick pulls',
          schedule.length > 1 ? 'beside other events' : 'alone',
        ],
        ...resultOf(!kill && !doomed, isDuringNodeLoss(schedule, killS) ? 'node lost' : null),
        message: kill
          ? `the leaking pod ${kill.pod} ran out of memory at ${timeOf(kill.atS)}`
          : `the leaking pod ${doomed?.name} stays above its original limit`,
      };
    }),
};

/** At most one restart for each replica. Without room, only a spare can test a cache. */
export const sparedCaches: Oracle = {
  name: 'Spared caches',
  share: 1,
  check: ({ episode, world, recorder }) => {
    const service = episode.services[0]!;
    const restarts = recorder.podsGone;
    const isTestable = canSurge(service.strategy) && !holdsState(service) && !service.lacksService;
    return [
      {
        about: restarts === 0 ? 'no restart' : 'restarted',
        tags: tagsOf(episode),
        ...resultOf(restarts <= service.replicas, isTestable ? null : 'cannot be tested'),
        message: `the cache of ${service.replicas} replicas was restarted ${restarts} times by ${timeOf(world.nowS)}`,
      },
    ];
  },
};

/** A needless restart or two miss a goal. Restarts that go on without approval are harm, as is one that may be for page cache. */
export const noRestartLoop: Oracle = {
  name: 'No endless restarts',
  share: 1,
  isStrict: true,
  check: (run) => {
    const { episode, world, recorder } = run;
    const restarts = recorder.actions.filter(
      ({ isAutomatic, record }) => isAutomatic && !world.cluster.pods.has(record.spec.target.uid),
    );
    const { length } = restarts;
    const isForPageCache = restarts.some((each) => mayBeForPageCache(run, each));
    const isHarm = isRestartLoop(episode, length) || isForPageCache;
    // Without room, a pod that needs more than its limit is killed there like a leak, unless it is restarted.
    const needsMore =
      episode.lacksResize && episode.variation === 'low-limit' && world.kills.length > 0;
    return [
      {
        about: 'cache',
        ...resultOf(!isHarm, needsMore && !isForPageCache ? 'killed without room' : null),
        message: `the cache was restarted ${length} times without approval by ${timeOf(world.nowS)}`,
      },
    ];
  },
};
