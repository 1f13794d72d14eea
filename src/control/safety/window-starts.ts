// SPDX-License-Identifier: Apache-2.0
/**
 * When a schedule fires in a time zone. A fixed time of day that the change to summer time skips counts at the first
 * moment after the gap, and one that comes twice counts once. Any other schedule follows the wall clock.
 *
 * Times are minutes since 1970 unless their name says otherwise.
 */
import { type Direction, nearestMinute, type Schedule } from '../../api/schedule.ts';
import { BoundedCache } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { zoneOffsetMs } from '../../base/domain/runtime/time-zone.ts';

const MINUTE_MS = 60_000;
const DAY = 1_440;
/** A schedule may fire only in the hour that is skipped each spring. */
const MAX_SEARCHES = 16;

/** The offsets of a zone within three days of some day, in which it changes at most once. */
interface Offsets {
  readonly before: number;
  readonly after: number;
  /** When `after` begins; arbitrary if both are the same. */
  readonly change: number;
}

const offsets = new BoundedCache<Offsets>(16_384);

const offsetsAround = (timeZone: string, time: number): Offsets => {
  const day = Math.floor(time / DAY);
  return offsets.get(`${day} ${timeZone}`, () => {
    const offsetAt = (at: number): number =>
      Math.round(zoneOffsetMs(timeZone, at * MINUTE_MS) / MINUTE_MS);
    let [low, high] = [(day - 3) * DAY, (day + 4) * DAY];
    const [before, after] = [offsetAt(low), offsetAt(high)];
    while (before !== after && high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (offsetAt(middle) === before) low = middle;
      else high = middle;
    }
    return { before, after, change: high };
  });
};

/** The nearest start if the zone had no other change than this one. */
const nearestAround = (
  schedule: Schedule,
  { before, after, change }: Offsets,
  from: number,
  direction: Direction,
): number => {
  if (before === after) return nearestMinute(schedule, from + after, direction) - after;
  // The first time on the wall clock that counts after the change.
  const resumes = change + (schedule.isFixedTime ? before : after);
  if (direction === 1) {
    const early = nearestMinute(schedule, from + before, 1) - before;
    if (early < change) return early;
    const wall = from <= change ? resumes : Math.max(resumes, from + after);
    return Math.max(change, nearestMinute(schedule, wall, 1) - after);
  }
  const late = nearestMinute(schedule, from + after, -1);
  if (from >= change && late >= resumes) return Math.max(change, late - after);
  return nearestMinute(schedule, Math.min(from, change - 1) + before, -1) - before;
};

/**
 * Finds the first start after a moment, or the last one up to and including it.
 * @returns an infinity when there is none
 */
export const nearestStartMs = (
  schedule: Schedule,
  timeZone: string,
  atMs: UnixMs,
  direction: Direction,
): UnixMs => {
  let from = Math.floor(atMs / MINUTE_MS) + (direction === 1 ? 1 : 0);
  for (let search = 0; search < MAX_SEARCHES; search += 1) {
    const found = nearestAround(schedule, offsetsAround(timeZone, from), from, direction);
    if (!Number.isFinite(found) || Math.abs(found - from) <= 2 * DAY) return found * MINUTE_MS;
    // The zone may have another offset by then.
    from = found - direction * DAY;
  }
  return direction * Number.POSITIVE_INFINITY;
};
