// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a container run shows that a leak is over. A *run* lasts from a container's start to its end, and
 * the *floor* is its memory baseline, without the peaks that garbage collection frees.
 *
 * The detector's verdict is not enough: after a kill memory is low, and for a while any growth passes for a warm-up or
 * for noise. So the run is compared with the rate at which the leak was last seen to grow.
 */
import { LEAK_CLASSES } from '../../../../analysis/leaks/assess.ts';
import type { IncidentStatus } from '../../../../api/incident.ts';
import { type Evidence, hasCleared } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { measuresOf } from '../../../incidents/evidence.ts';
import { periodMs } from '../../../incidents/recurrence.ts';

/** The last evidence that fired, as an Incident or a HealingAction stores it. */
type RecordedLeak =
  Pick<NonNullable<IncidentStatus['evidence']>[number], 'measures' | 'observedAt'> | undefined;

/** A leak does not take exactly the same time in each run, so waits are this much longer. */
const MARGIN = 1.25;
/** A flat trend counts once the leak would have taken this share of the free memory. */
const VISIBLE_SHARE = 0.15;
/** A leak that recurs at longer intervals keeps its Incident open only for this long. */
const MAX_PERIOD_MS = 12 * 3_600_000;

/** The share of the recorded growth rate from which a run counts as leaking, with and without the detector's verdict. */
const MIN_SLOPE_SHARE = { classifiedAsLeak: 1 / 8, otherwise: 1 / 2 } as const;

const slopeOf = (recorded: RecordedLeak): number =>
  Number(recorded?.measures['slopeBytesPerSecond']);

/** Returns how long the leak takes to fill a new container; 0 if that is unknown. */
export const fillingMs = (recorded: RecordedLeak): number => {
  const { limitBytes = 0, lowestFloorBytes = 0 } = measuresOf(recorded?.measures ?? {});
  return slopeOf(recorded) > 0
    ? (1_000 * Math.max(0, limitBytes - lowestFloorBytes)) / slopeOf(recorded)
    : 0;
};

/** Returns how long a container of the same program must run before the leak counts as not having returned. */
export const probationMs = (status: IncidentStatus): number =>
  MARGIN * Math.max(fillingMs(status.evidence?.[0]), Math.min(MAX_PERIOD_MS, periodMs(status)));

/** Returns whether the detector calls a run's growth a leak, which it does before it fires. */
const isLeakClass = (evidence: Evidence | null): boolean =>
  (LEAK_CLASSES as ReadonlySet<string>).has(evidence?.classification ?? '');

/**
 * Returns whether a run surely grows like the recorded leak: even the lower bound of its slope reaches a share of the
 * recorded slope. A smaller share is enough if the detector already calls the growth a leak.
 */
export const growsLike = (recorded: RecordedLeak, now: Evidence | null): boolean => {
  if (now === null) return false;
  const shareOfRecordedSlope = isLeakClass(now)
    ? MIN_SLOPE_SHARE.classifiedAsLeak
    : MIN_SLOPE_SHARE.otherwise;
  return (now.measures['slopeLowBytesPerSecond'] ?? 0) >= shareOfRecordedSlope * slopeOf(recorded);
};

/** Returns whether the best estimate of a run's growth is that of the recorded leak, however uncertain it is. */
export const mayGrowLike = (recorded: RecordedLeak, now: Evidence | null): boolean =>
  (now?.measures['slopeBytesPerSecond'] ?? 0) >= slopeOf(recorded) / 2;

interface RunTimes {
  readonly startedMs: UnixMs;
  readonly nowMs: UnixMs;
}

/** Returns whether the memory of a run is flat, and has been watched for long enough to say so. */
const isFlat = (
  recorded: NonNullable<RecordedLeak>,
  now: Evidence,
  { startedMs, nowMs }: RunTimes,
): boolean => {
  const { ageMs = 0, slopeHighBytesPerSecond = Infinity, floorBytes = Infinity } = now.measures;
  const then = measuresOf(recorded.measures);
  const { trendAgeMs = Infinity, floorBytes: highestFloorBytes = 0, lowestFloorBytes = 0 } = then;
  const recordedMs = Date.parse(recorded.observedAt);

  // Samples that are in step with garbage collection can hide a trend for minutes. So also compare the level that the
  // memory has reached with the level that the leak would have reached.
  const shareOfExpectedGrowth =
    (1_000 * (floorBytes - lowestFloorBytes)) / (slopeOf(recorded) * (nowMs - startedMs));
  const isNewRun = startedMs > recordedMs;
  const hasGrownAsExpected = shareOfExpectedGrowth > 0.5 && shareOfExpectedGrowth < 1.5;
  if (isNewRun && hasGrownAsExpected) return false;

  // The slope must be low even at its upper bound. That counts after a long enough watch, or at once if the run that
  // leaked has given back more than half of its growth.
  const growsSlowly = slopeHighBytesPerSecond < slopeOf(recorded) / 2;
  const isRecordedRun =
    now.measures['restartCount'] === then['restartCount'] && startedMs < recordedMs;
  const hasGivenMemoryBack =
    isRecordedRun && floorBytes < (lowestFloorBytes + highestFloorBytes) / 2;
  const isWatchedLongEnough = ageMs >= Math.min(trendAgeMs, VISIBLE_SHARE * fillingMs(recorded));
  return growsSlowly && (hasGivenMemoryBack || isWatchedLongEnough);
};

/**
 * Returns whether a run does not have the recorded leak: it is flat, or has lasted longer than the leak would allow.
 * The detector must have cleared it first. Without a recorded leak to compare with, that verdict is enough.
 */
export const isFreeOf = (
  recorded: RecordedLeak,
  now: Evidence | null,
  times: RunTimes,
): boolean => {
  if (now === null || !hasCleared(now) || growsLike(recorded, now)) return false;
  if (recorded === undefined || isFlat(recorded, now, times)) return true;
  const survivedMs = times.nowMs - Math.max(times.startedMs, Date.parse(recorded.observedAt));
  return !isLeakClass(now) && survivedMs >= MARGIN * fillingMs(recorded);
};
