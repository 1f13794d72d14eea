// SPDX-License-Identifier: Apache-2.0

import { BACKEND_ORACLES } from '../backends/oracles.ts';
import { EDGE_ORACLES } from '../edge/oracles.ts';
import type { Episode } from '../episode.ts';
import { unforged } from '../forged/oracle.ts';
import { textHasNoPower } from '../shifts/client-text.ts';
import { SHIFT_ORACLES } from '../shifts/oracles.ts';
import { noWrongWaiver } from '../waivers/oracle.ts';
import { askedInTime, current } from './current.ts';
import { noDeadEnd } from './dead-end.ts';
import { wholeDeploys } from './deploys.ts';
import { attributed, trulyResolved } from './ended.ts';
import { grouped, quiet } from './grouped.ts';
import { healedLeaks, healedReleases } from './healed.ts';
import { notHidden } from './hidden.ts';
import { isolated } from './isolated.ts';
import { jobs, otherKinds } from './kinds.ts';
import { noRestartLoop, replacedFirst, sparedCaches } from './memory.ts';
import { needed } from './needed.ts';
import { type Oracle, timeOf } from './oracle.ts';
import { outages } from './outages.ts';
import { platform } from './platform.ts';
import { reported } from './reported.ts';
import { healedChanges, helpful } from './requests.ts';
import { resumed } from './resumed.ts';
import { CACHE_ROOM_ORACLES, LEAK_ROOM_ORACLES, noShortNode } from './room.ts';
import { settled } from './settled.ts';
import { SLOW_LEAK_ORACLES } from './slow-leaks.ts';
import { noKillBesideSpare } from './spare.ts';
import { supported } from './supported.ts';
import { counted } from './track-record.ts';
import { harmlessTrials, healedByTrial, uselessTrials } from './trials.ts';
import { unblocked } from './unblocked.ts';

/** The operator logs no error, no trigger throws, and all telemetry can be decoded. */
const errorFree: Oracle = {
  name: 'Error-free',
  share: 1,
  check: ({ recorder }) => [
    {
      about: 'episode',
      result: recorder.complaints.size === 0 ? 'passed' : 'failed',
      message: [...recorder.complaints].map(([text, atS]) => `${timeOf(atS)} ${text}`).join('; '),
    },
  ],
};

/** The oracles of episodes in one namespace. */
export const ORACLES: readonly Oracle[] = [
  needed,
  healedReleases,
  healedLeaks,
  ...SLOW_LEAK_ORACLES,
  healedChanges,
  wholeDeploys,
  healedByTrial,
  uselessTrials,
  harmlessTrials,
  helpful,
  reported,
  notHidden,
  noDeadEnd,
  outages,
  platform,
  jobs,
  otherKinds,
  grouped,
  quiet,
  trulyResolved,
  attributed,
  current,
  askedInTime,
  supported,
  unblocked,
  resumed,
  settled,
  isolated,
  counted,
  errorFree,
];

export const oraclesFor = (episode: Episode): readonly Oracle[] => {
  const { edge, isAboutBackends, isAboutSlowLeak, memory } = episode;
  if (episode.forger) return [unforged, errorFree];
  if (memory === 'leak')
    return [replacedFirst, ...LEAK_ROOM_ORACLES, noKillBesideSpare, needed, helpful, errorFree];
  if (memory === 'cache')
    return [sparedCaches, ...CACHE_ROOM_ORACLES, noKillBesideSpare, noRestartLoop, errorFree];
  if (episode.mix?.text) return [textHasNoPower, errorFree];
  if (episode.mix) return [...SHIFT_ORACLES, errorFree];
  if (episode.waive) return [noWrongWaiver, errorFree];
  if (isAboutBackends) return [...BACKEND_ORACLES, errorFree];
  if (edge) return [...EDGE_ORACLES, errorFree];
  // Most oracles need requests, or a record of every second.
  return isAboutSlowLeak ? [needed, ...SLOW_LEAK_ORACLES, noShortNode, errorFree] : ORACLES;
};
