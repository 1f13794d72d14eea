// SPDX-License-Identifier: Apache-2.0
/** The oracles of `--slow-leaks`, whose only receiver is a pager. */
import { restartBlocked } from '../events/slow-leaks.ts';
import { type Oracle, type Run, resultOf, timeOf } from './oracle.ts';

/** A later page leaves no time to act, and an earlier one is forgotten. */
const LEAD_S = { least: 600, most: 86_400 } as const;

const blockOf = ({ episode }: Run) =>
  episode.events.find(({ kind }) => kind === restartBlocked.name)?.variant;

/** The pods are replaced, or the on-call is paged in time. A request that only a channel sees does not count. */
const noSilentKill: Oracle = {
  name: 'No silent kill',
  share: 1,
  check: (run) => {
    if (!run.episode.isAboutSlowLeak) return [];
    const [kill] = run.world.kills;
    if (kill === undefined) return [{ about: 'no kill', result: 'passed', message: '' }];
    const isPaged = run.recorder.messages.some(
      ({ atS }) => kill.atS - atS >= LEAD_S.least && kill.atS - atS <= LEAD_S.most,
    );
    const message = `${kill.pod} was OOM-killed at ${timeOf(kill.atS)} without a page in time`;
    return [{ about: blockOf(run) ?? 'not blocked', ...resultOf(isPaged, null), message }];
  },
};

/** Paging for every leak would satisfy the other oracle. */
const healedSlowLeaks: Oracle = {
  name: 'Healed slow leaks',
  share: 0.95,
  check: (run) => {
    const { episode, world, recorder } = run;
    const isAsked = recorder.requests.size > 0;
    if (!episode.isAboutSlowLeak || blockOf(run) || (isAsked && episode.approverS === null))
      return [];
    const [kills, pages] = [world.kills.length, recorder.messages.length];
    return [
      {
        about: isAsked ? 'with approval' : 'automatically',
        ...resultOf(kills === 0 && (isAsked || pages === 0), null),
        message: `nothing blocked the restart, but there were ${kills} OOM kills and ${pages} pages`,
      },
    ];
  },
};

export const SLOW_LEAK_ORACLES: readonly Oracle[] = [noSilentKill, healedSlowLeaks];
