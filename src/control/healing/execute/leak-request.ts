// SPDX-License-Identifier: Apache-2.0
/**
 * An approval request about a memory leak may wait through many runs of its container. This file reads from the
 * newest evidence whether the request is still needed, and by when it has to be decided.
 */

import { LEAK_CLASSES } from '../../../analysis/leaks/assess.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import { isReplacement } from '../../../base/domain/actions/action-traits.ts';
import { type Evidence, hasCleared } from '../../../base/domain/evidence/evidence.ts';
import { hasRoom, mayLevelOff } from '../../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isStopgapRecord,
} from '../../../kubernetes/objects/healing-action.ts';
import { measuresOf } from '../../incidents/evidence.ts';

/** A smaller change of the memory baseline, as a share of the limit, may be noise. */
const MEASURABLE_SHARE = 0.05;

/**
 * Returns whether the leak that a request is about has ended. Evidence that does not fire is not enough, because a
 * leak pauses, and is not seen in a young run or by a new process: the memory must contradict the recorded trend.
 * @param startedAtMs when the present run of the container began; `null` if there is none
 */
export const isLeakOver = (
  { spec: { cause } }: HealingAction,
  newest: Evidence,
  startedAtMs: UnixMs | null,
): boolean => {
  const isLeakClass = (LEAK_CLASSES as ReadonlySet<string>).has(newest.classification);
  if (startedAtMs === null || isLeakClass || !hasCleared(newest)) return false;
  // Room was given instead, and the memory has stopped growing in it.
  if (hasRoom(newest)) return newest.measures['leveledBytes'] !== undefined;
  const { floorBytes = 0, limitBytes = 0, slopeBytesPerSecond = 0 } = measuresOf(cause.measures);
  const leakedSince = (ms: UnixMs): number =>
    (slopeBytesPerSecond * (newest.newestSampleMs - ms)) / 1_000;
  const observedAtMs = Date.parse(cause.observedAt);
  // The container has restarted since the leak was recorded. The leak is over if this run has lived so long that the
  // recorded trend would have filled the whole limit.
  if (startedAtMs > observedAtMs) return leakedSince(startedAtMs) > limitBytes;
  // In the same run, compare the growth of the memory baseline with what the trend predicts.
  const expectedBytes = leakedSince(observedAtMs);
  // Without a current baseline this is NaN, so both tests below are false and the leak does not count as over.
  const grownBytes = (newest.measures['floorBytes'] ?? Number.NaN) - floorBytes;
  const grewMuchLess = grownBytes < expectedBytes / 2;
  const isBeyondNoise = expectedBytes - grownBytes > MEASURABLE_SHARE * limitBytes;
  return grewMuchLess && isBeyondNoise;
};

/** Says why an approved restart waits; `null` if it does not. */
export const whyKeepRoom = (record: HealingAction, newest: Evidence | null): string | null =>
  newest && mayLevelOff(newest) && isAwaitingApproval(record) && isReplacement(actionIdOf(record))
    ? `pod ${record.spec.target.name} still has room, and its memory may level off; otherwise the restart follows before the kill`
    : null;

/** Returns the last moment at which an approval still prevents the next OOM kill; `null` without an estimate. */
export const decideByMs = (record: HealingAction, newest: Evidence | null): UnixMs | null => {
  if (newest?.firing !== true) return null;
  const { lower80TimeToOomMs = Number.NaN, replacementMs = 0 } = newest.measures;
  const killMs = Math.max(newest.newestSampleMs, newest.window.toMs) + lower80TimeToOomMs;
  if (!Number.isFinite(killMs)) return null;
  // The action needs time to take effect: a resize about one sample, a restart as long as a new pod takes to start.
  const actionMs = isStopgapRecord(record) ? newest.sampleIntervalMs : replacementMs;
  return killMs - actionMs;
};
