// SPDX-License-Identifier: Apache-2.0

import {
  BACKEND_KINDS,
  besideBystander,
  keptFailure,
  lostMember,
  managedDatabase,
  stuckCalls,
} from '../backends/events.ts';
import { denial } from '../edge/denials.ts';
import { EDGE_KINDS, misleading } from '../edge/events.ts';
import type { Event } from '../episode.ts';
import { mixChange } from '../shifts/events.ts';
import { intended } from '../waivers/events.ts';
import { quietWorker, sharedRelease, stuckWorker } from '../workers/events.ts';
import type { World } from '../world/world.ts';
import { ciPods, cronJob } from './batch.ts';
import { CHANGE_KINDS } from './changes.ts';
import { gitAgain, gitFix, gitNoise } from './commits.ts';
import { badDeploy, oneWayDeploy, soundDeploy } from './deploys.ts';
import type { EventKind } from './event-kind.ts';
import { hookedDeploy, statefulDeploy } from './hooks.ts';
import {
  badNode,
  drain,
  frozenPod,
  hpaStep,
  nodeJoins,
  nodeLeaves,
  nodeLoss,
  SHARED_KINDS,
  scaleToZero,
} from './infrastructure.ts';
import { LASTING_KINDS } from './lasting.ts';
import {
  bufferFills,
  cacheFills,
  filesFill,
  heapFollowsLimit,
  heapGrows,
  heapLeak,
  leak,
  leakEverywhere,
  lowLimit,
} from './memory.ts';
import { forgedSeries, namesake, operatorRestart, telemetryAway } from './observation.ts';
import { outage } from './outages.ts';
import { brokenNode, deadWebhook } from './platform.ts';
import {
  abortedRelease,
  badRelease,
  rolloutRestart,
  rolloutUndo,
  soundRelease,
  waitingRelease,
} from './releases.ts';
import {
  badConfig,
  badFlag,
  dependencyFault,
  hang,
  harmlessChange,
  overload,
  trafficPeak,
} from './requests.ts';
import { restartBlocked, slowLeak } from './slow-leaks.ts';
import { STORE_KINDS, sharedBuffers } from './stores.ts';
import { lockedOut, shortage, staleState } from './trials.ts';

/** What happens to the stateless services of a short episode. */
export const EVENT_KINDS: readonly EventKind[] = [
  // Ordinary
  soundRelease,
  rolloutRestart,
  rolloutUndo,
  drain,
  nodeLoss,
  hpaStep,
  trafficPeak,
  cacheFills,
  heapGrows,
  harmlessChange,
  telemetryAway,
  operatorRestart,
  namesake,
  forgedSeries,
  // Faults
  badRelease,
  badFlag,
  badConfig,
  dependencyFault,
  badNode,
  frozenPod,
  leak,
  leakEverywhere,
  overload,
];

/** @throws when a stored episode names a kind that does not exist */
export const kindOf = ({ kind }: Event): EventKind => {
  const found = [
    ...EVENT_KINDS,
    ...LASTING_KINDS,
    heapLeak,
    lowLimit,
    heapFollowsLimit,
    sharedBuffers,
    filesFill,
    bufferFills,
    slowLeak,
    restartBlocked,
    ...SHARED_KINDS,
    ...STORE_KINDS,
    waitingRelease,
    outage,
    hang,
    scaleToZero,
    ...CHANGE_KINDS,
    soundDeploy,
    badDeploy,
    oneWayDeploy,
    hookedDeploy,
    statefulDeploy,
    gitFix,
    gitAgain,
    gitNoise,
    abortedRelease,
    nodeJoins,
    nodeLeaves,
    deadWebhook,
    brokenNode,
    cronJob,
    ciPods,
    staleState,
    lockedOut,
    shortage,
    ...EDGE_KINDS,
    mixChange,
    intended,
    ...BACKEND_KINDS,
    keptFailure,
    lostMember,
    stuckCalls,
    misleading,
    managedDatabase,
    besideBystander,
    sharedRelease,
    stuckWorker,
    quietWorker,
    denial,
  ].find(({ name }) => name === kind);
  if (found === undefined) throw new Error(`there is no kind of event named ${kind}`);
  return found;
};

/** Puts the events of its episode on the agenda of a world at second 0. */
export const scheduleEvents = (world: World): void => {
  for (const [index, event] of world.episode.events.entries()) {
    kindOf(event).prepare?.(world, event);
    world.at(event.atS, () => kindOf(event).happen(world, event, index));
  }
};
