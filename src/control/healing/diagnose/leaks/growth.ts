// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a container run shows that a leak is over. Pure.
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
  | Pick<NonNullable<IncidentStatus['evidence']>[number], 'measures' | 'observedAt'>
  | undefined;

/** No two runs last equally long. */
const MARGIN = 1.25;
/** A flat trend counts once the leak would have taken this share of the free memory. */
const VISIBLE_SHARE = 0.15;
/** The longest that a problem's period keeps its Incident open. */
const MAX_PERIOD_MS = 12 * 3_600_000;

const slopeOf = (row: RecordedLeak): number => Number(row?.measures['slopeBytesPerSecond']);

/** Returns how long the leak takes to fill a new container; 0 if that is unknown. */
export const fillingMs = (row: RecordedLeak): number => {
  const { limitBytes = 0, lowestFloorBytes = 0 } = measuresOf(row?.measures ?? {});
  return slopeOf(row) > 0 ? (1_000 * Math.max(0, limitBytes - lowestFloorBytes)) / slopeOf(row) : 0;
};

/** Returns how long a container of the same program must run before the leak counts as not having returned. */
export const probationMs = (status: IncidentStatus): number =>
  MARGIN * Math.max(fillingMs(status.evidence?.[0]), Math.min(MAX_PERIOD_MS, periodMs(status)));

/** Returns whether the detector calls a run's growth a leak, which it does before it fires. */
const isLeakClass = (evidence: Evidence | null): boolean =>
  (LEAK_CLASSES as ReadonlySet<string>).has(evidence?.classification ?? '');

/** Returns whether a run surely grows about as fast as the recorded leak, or leaks at a comparable rate. */
export const growsLike = (row: RecordedLeak, now: Evidence | null): boolean =>
  now !== null &&
  (now.measures['slopeLowBytesPerSecond'] ?? 0) >= slopeOf(row) / (isLeakClass(now) ? 8 : 2);

/** Returns whether the best estimate of a run's growth is that of the recorded leak, however uncertain it is. */
export const mayGrowLike = (row: RecordedLeak, now: Evidence | null): boolean =>
  (now?.measures['slopeBytesPerSecond'] ?? 0) >= slopeOf(row) / 2;

/** Returns whether a run, which started at `startedMs`, does not have the recorded leak. */
export const isFreeOf = (
  row: RecordedLeak,
  now: Evidence | null,
  { startedMs, nowMs }: { readonly startedMs: UnixMs; readonly nowMs: UnixMs },
): boolean => {
  if (now === null || !hasCleared(now) || growsLike(row, now)) return false;
  if (row === undefined) return true;
  const { ageMs = 0, slopeHighBytesPerSecond = Infinity, floorBytes = Infinity } = now.measures;
  const then = measuresOf(row.measures);
  const { trendAgeMs = Infinity, floorBytes: highBytes = 0, lowestFloorBytes = 0 } = then;
  const hasGivenBack =
    now.measures['restartCount'] === then['restartCount'] &&
    startedMs < Date.parse(row.observedAt) &&
    floorBytes < (lowestFloorBytes + highBytes) / 2;
  // Samples that beat with the garbage collector can hide a trend for minutes, but not the level that it has reached.
  const ofLeak = (1_000 * (floorBytes - lowestFloorBytes)) / (slopeOf(row) * (nowMs - startedMs));
  const isAsHigh = startedMs > Date.parse(row.observedAt) && ofLeak > 0.5 && ofLeak < 1.5;
  const isFlat =
    !isAsHigh &&
    slopeHighBytesPerSecond < slopeOf(row) / 2 &&
    (hasGivenBack || ageMs >= Math.min(trendAgeMs, VISIBLE_SHARE * fillingMs(row)));
  const hasOutlived =
    !isLeakClass(now) &&
    nowMs - Math.max(startedMs, Date.parse(row.observedAt)) >= MARGIN * fillingMs(row);
  return isFlat || hasOutlived;
};
