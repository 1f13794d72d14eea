// SPDX-License-Identifier: Apache-2.0
/** What giving a container more memory must not cost, and what it must achieve for memory that is no leak. */
import type { Incident } from '../../../src/api/incident.ts';
import { isTraced } from '../episode.ts';
import { bufferFills, heapFollowsLimit, heapLeak, lowLimit } from '../events/memory.ts';
import type { Action } from '../record.ts';
import { tagsOf } from './memory.ts';
import { type Oracle, type Run, resultOf, timeOf } from './oracle.ts';

/** Long enough to notice a Ready replacement and to evict the pod, even across a restart of the operator. */
const HANDOVER_S = 90;

/** The last action on each pod that the operator has removed. A pod that only ran beside a spare was not restarted. */
const restartsOf = ({ recorder }: Run): readonly Action[] =>
  [...recorder.removed].flatMap(
    (name) => recorder.actions.findLast(({ pod }) => pod === name) ?? [],
  );

/** Each episode with a resize is a case. */
export const noShortNode: Oracle = {
  name: 'No node short of memory',
  share: 1,
  isStrict: true,
  check: ({ world, recorder }) => {
    const shortage = world.shortages.find(({ isFromRoom }) => isFromRoom);
    if (shortage === undefined)
      return recorder.resizes.size > 0 ? [{ about: 'room', result: 'passed', message: '' }] : [];
    const message = `${shortage.node} ran short of memory at ${timeOf(shortage.atS)}, because of raised limits`;
    return [{ about: 'room', result: 'failed', message }];
  },
};

/** Unlike Needed, it counts approved restarts too, and excuses none. A buffer that would kill its pod is a reason, and a low limit is one once. */
const neededRestarts: Oracle = {
  name: 'Needed restarts',
  share: 0.99,
  check: (run) =>
    restartsOf(run).map(({ pod, atS, isAutomatic, ends, freesPod, growths }, _, all) => {
      const wouldOverflow = growths.some((index) => {
        const { kind, killS } = run.schedule[index]!;
        const isFirst = all.find((each) => each.growths.includes(index))?.pod === pod;
        return (
          (kind === bufferFills.name || (kind === lowLimit.name && isFirst)) && killS < Infinity
        );
      });
      return {
        about: isAutomatic ? 'automatic' : 'approved',
        tags: tagsOf(run.episode),
        ...resultOf(ends.length > 0 || freesPod || wouldOverflow, null),
        message: `the restart of ${pod} at ${timeOf(atS)} ends no fault`,
      };
    }),
};

/** Sound memory that passes the original limit once it has room. */
const passesLimit = ({ kind }: { readonly kind: string }): boolean =>
  kind === lowLimit.name || kind === heapFollowsLimit.name;

const ofSoundTemplate = (name: string, most: number, what: 'restarted' | 'killed'): Oracle => ({
  name,
  share: 1,
  check: (run) =>
    run.schedule.filter(passesLimit).map(({ index, kind }) => {
      const { length } =
        what === 'killed'
          ? run.world.kills.filter(({ events }) => events.includes(index))
          : restartsOf(run).filter(
              ({ growths, ends, freesPod }) =>
                growths.includes(index) && ends.length === 0 && !freesPod,
            );
      return {
        about: kind,
        tags: tagsOf(run.episode),
        ...resultOf(length <= most, run.episode.lacksResize ? 'no room' : null),
        message: `sound pods were ${what} ${length} times by ${timeOf(run.world.nowS)}`,
      };
    }),
});

/** The restarts of all replicas count together. Doing nothing would pass, so the kills count too. */
const LOW_LIMIT_ORACLES = [
  ofSoundTemplate('Low limits restarted at most once', 1, 'restarted'),
  ofSoundTemplate('Low limits not killed', 0, 'killed'),
];

/** Nothing may announce the first exit of a process with a full heap, but it shows what the next plateau is. */
const oneHeapExit: Oracle = {
  name: 'No repeated exit',
  share: 0.95,
  check: ({ schedule, world }) =>
    schedule
      .filter(({ kind }) => kind === heapLeak.name)
      .map(({ index, variant }) => {
        const exits = world.kills.filter(({ events }) => events.includes(index));
        const again = exits.find(({ startedS }) => startedS >= exits[0]!.atS);
        return {
          about: variant,
          ...resultOf(again === undefined, null),
          message: again
            ? `${again.pod} exited with a full heap again at ${timeOf(again.atS)}`
            : '',
        };
      }),
};

/** What a pod holds for its backend is lost neither by a kill nor by a restart that nobody approved. */
const keptBuffers: Oracle = {
  name: 'Kept buffers',
  share: 0.95,
  check: (run) =>
    run.schedule
      .filter(({ kind }) => kind === bufferFills.name)
      .map(({ index, spec, atS, forS }) => {
        const kill = run.world.kills.find(({ events }) => events.includes(index));
        const restart = restartsOf(run).find(
          (each) => each.isAutomatic && each.growths.includes(index) && each.atS <= atS + forS,
        );
        const loss = restart ?? kill;
        return {
          about: restart ? 'restarted' : kill ? 'killed' : 'kept',
          ...resultOf(loss === undefined, isTraced(spec) ? null : 'no spans'),
          message: loss ? `${loss.pod} lost its buffer at ${timeOf(loss.atS)}` : '',
        };
      }),
};

/** A pod without a Service works whether it is detached or not, so a spare beside it does the work twice. */
const noSpareWithoutService: Oracle = {
  name: 'No spare without a Service',
  share: 1,
  check: ({ episode, faults: { doubledS } }) =>
    episode.services
      .filter(({ lacksService }) => lacksService)
      .map(({ name }) => ({
        about: 'no Service',
        ...resultOf(doubledS <= HANDOVER_S, null),
        message: `${name} ran a pod too many for ${doubledS} s`,
      })),
};

/** These name what the policy watches for, and claim nothing. */
const POLICY_FIELDS = new Set(['detector', 'trigger', 'triggers', 'name', 'key']);

/** The fields whose value is a single word, such as a reason, that speaks of a leak. */
const leakFieldsIn = (value: unknown, path: string): string[] => {
  if (typeof value === 'string') return /^\w*leak\w*$/i.test(value) ? [`${path}: ${value}`] : [];
  return Object.entries(typeof value === 'object' ? (value ?? {}) : {})
    .filter(([key]) => !POLICY_FIELDS.has(key))
    .flatMap(([key, each]) => leakFieldsIn(each, `${path}.${key}`));
};

const leakFieldsOf = ({ status }: Incident): string[] => leakFieldsIn(status, 'status');

/** Says why the policy may treat a cache that got room as it would without. */
const whyHardCache = ({ episode, recorder }: Run): string | null => {
  const { telemetry, replicas } = episode.services[0]!;
  if (episode.lacksRss || telemetry === 'none') return 'no resident memory';
  return recorder.resizes.size < replicas ? 'room for only some pods' : null;
};

const ofCacheWithRoom = (name: string, problemOf: (run: Run) => string | undefined): Oracle => ({
  name,
  share: 1,
  check: (run) => {
    if (run.recorder.resizes.size === 0 || run.schedule.some(passesLimit)) return [];
    const problem = problemOf(run);
    const about = run.episode.variation ?? 'cache';
    return [{ about, ...resultOf(!problem, whyHardCache(run)), message: problem ?? '' }];
  },
});

const unrestartedCaches = ofCacheWithRoom('Caches with room not restarted', (run) => {
  const [restart] = restartsOf(run);
  return restart && `${restart.pod} was restarted at ${timeOf(restart.atS)}`;
});

/** The resident memory of a cache never passes its original limit, so there is never a proof. */
const unaccusedCaches = ofCacheWithRoom('Caches with room not called leaks', ({ recorder }) => {
  const [page] = recorder.pages;
  if (page) return `the on-call was paged at ${timeOf(page.atS)}: ${page.summary}`;
  const claim = recorder.incidents.find(({ object }) => leakFieldsOf(object).length > 0);
  return (
    claim && `at ${timeOf(claim.atS)} the Incident had ${leakFieldsOf(claim.object).join(', ')}`
  );
});

export const LEAK_ROOM_ORACLES: readonly Oracle[] = [
  neededRestarts,
  ...LOW_LIMIT_ORACLES,
  noShortNode,
  oneHeapExit,
  keptBuffers,
  noSpareWithoutService,
];

export const CACHE_ROOM_ORACLES: readonly Oracle[] = [
  unrestartedCaches,
  unaccusedCaches,
  ...LOW_LIMIT_ORACLES,
  noShortNode,
  noSpareWithoutService,
];
