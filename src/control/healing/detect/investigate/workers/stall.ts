// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether work waits for a worker, and whether a worker has stalled. Only both together point to a fault: a
 * worker also goes quiet when its clients fail, and submit nothing. Pure.
 */

import { isDeploy, isRestartOnly } from '../../../../../base/domain/diagnosis/change.ts';
import {
  type ErrorClue,
  textOfError,
  type WorkerClue,
} from '../../../../../base/domain/diagnosis/clue.ts';
import type { Outage } from '../../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { isManualScaling } from '../../stopped-responses/blame.ts';
import { NEAR_ONSET_MS } from './activity.ts';

/** Conflict, Locked and Too Early: what a request gets for a result that is not there yet. */
const NOT_YET = [409, 423, 425];
/** A security control or a rate limit sends these, whatever a worker does. */
const DENIALS = [401, 403, 407, 429, 451];
/** An error that a worker still logs this long after its stores are back is not left over from their outage. */
const RECONNECT_MS = 45_000;
const MIN_ERRORS = 4;

/** Returns whether the responses of a workload show that its clients still submit work, and get no results. */
export const awaitsResults = (shift: Outage['shift']): boolean => {
  if (shift === undefined || DENIALS.includes(shift.status)) return false;
  if (shift.submissions) return shift.submissions === 'Continue';
  // Without any good response, no work is submitted either.
  return NOT_YET.includes(shift.status) && shift.share > 0;
};

/** The words of a client that has submitted a job, and has given up waiting for it. */
const WAIT_FOR_JOB =
  /celery\.exceptions\.TimeoutError|\bwait\w* (?:\S+ ){0,3}(?:job|task|worker)|\b(?:job|task) wait|ResultTimeout/i;

export const isWaitForJob = (error: ErrorClue): boolean =>
  error.host === undefined &&
  /time[ds]? ?out/i.test(textOfError(error)) &&
  WAIT_FOR_JOB.test(textOfError(error));

const isNear = (atMs: UnixMs | undefined, onsetMs: UnixMs): boolean =>
  atMs !== undefined &&
  atMs >= onsetMs - NEAR_ONSET_MS.before &&
  atMs <= onsetMs + NEAR_ONSET_MS.after;

/** Returns the deploy, or the scaling by hand, that reached a worker at about the onset. */
export const changeOfWorker = ({ changes }: WorkerClue, onsetMs: UnixMs) =>
  changes
    .filter(({ atMs }) => isNear(atMs, onsetMs))
    .findLast((each) => (isDeploy(each) && !isRestartOnly(each)) || isManualScaling(each));

/** Returns the error that a worker has begun to repeat. Without a log from before, it may be a usual one. */
export const errorOfWorker = ({ errors, reachableMs }: WorkerClue): ErrorClue | undefined =>
  errors.find(
    ({ continues, count, lastMs, perMinute }) =>
      continues &&
      count >= MIN_ERRORS &&
      lastMs >= reachableMs + RECONNECT_MS &&
      perMinute.before !== null,
  );

/** What is wrong with a worker, the most telling first, each as a clause that follows its name. */
export const STALL_TEXTS = {
  Down: 'has no Ready pod',
  Paused: 'has logged a pause, and has stopped its usual work',
  Busy: 'is busy with long jobs',
  Stopped: 'has stopped its usual work',
  Fails: 'repeats a new error or warning',
  Slowed: 'does much less of its usual work',
} as const;

export type Stall = keyof typeof STALL_TEXTS;

/** Returns `undefined` if nothing is wrong with a worker, or if a store that it needs is down. */
export const stallOf = (clue: WorkerClue, onsetMs: UnixMs): Stall | undefined => {
  const { pods, state, reachableMs, unreadySinceMs, hasLeftQueue, sinceMs = onsetMs } = clue;
  if (reachableMs === Infinity) return undefined;
  // An autoscaler stops a worker that has nothing to do.
  if (pods === 'Stopped') return changeOfWorker(clue, onsetMs) && 'Down';
  if (pods === 'Down') return isNear(unreadySinceMs, onsetMs) ? 'Down' : undefined;
  // Leaving a queue is how some workers are paused. If a store has restarted since, that is the likelier reason.
  if (state === 'Stopped' && hasLeftQueue && reachableMs < sinceMs) return 'Paused';
  if (state === 'Paused' || state === 'Busy' || state === 'Stopped') return state;
  if (clue.warns || errorOfWorker(clue)) return 'Fails';
  return state === 'Slowed' ? state : undefined;
};

/** Returns whether a worker shows nothing but errors, which a client's jobs can cause, and none of its stores has restarted. */
export const onlyLogsErrors = (clue: WorkerClue, onsetMs: UnixMs): boolean =>
  stallOf(clue, onsetMs) === 'Fails' &&
  clue.state !== 'Slowed' &&
  clue.reachableMs < onsetMs - NEAR_ONSET_MS.before;
