// SPDX-License-Identifier: Apache-2.0
/** What the newest evidence means for a request about a leak, which may wait through many runs of its container. */
import { LEAK_CLASSES } from '../../../analysis/leaks/assess.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import { type Evidence, hasCleared } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { isStopgapRecord } from '../../../kubernetes/objects/healing-action.ts';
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
  now: Evidence,
  startedAtMs: UnixMs | null,
): boolean => {
  const isLeakClass = (LEAK_CLASSES as ReadonlySet<string>).has(now.classification);
  if (startedAtMs === null || isLeakClass || !hasCleared(now)) return false;
  const { floorBytes = 0, limitBytes = 0, slopeBytesPerSecond = 0 } = measuresOf(cause.measures);
  const leakedSince = (ms: UnixMs): number =>
    (slopeBytesPerSecond * (now.newestSampleMs - ms)) / 1e3;
  const observedAtMs = Date.parse(cause.observedAt);
  // A later run shows the end of the leak by living longer than that would have let it.
  if (startedAtMs > observedAtMs) return leakedSince(startedAtMs) > limitBytes;
  const expected = leakedSince(observedAtMs);
  const grown = (now.measures['floorBytes'] ?? Number.NaN) - floorBytes;
  return grown < expected / 2 && expected - grown > MEASURABLE_SHARE * limitBytes;
};

/** Returns the last moment at which an approval still prevents the next OOM kill; `null` without an estimate. */
export const decideByMs = (record: HealingAction, now: Evidence | null): UnixMs | null => {
  if (now?.firing !== true) return null;
  const { lower80TimeToOomMs = Number.NaN, replacementMs = 0 } = now.measures;
  const killMs = Math.max(now.newestSampleMs, now.window.toMs) + lower80TimeToOomMs;
  if (!Number.isFinite(killMs)) return null;
  return killMs - (isStopgapRecord(record) ? now.sampleIntervalMs : replacementMs);
};
