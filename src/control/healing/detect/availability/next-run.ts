// SPDX-License-Identifier: Apache-2.0
/**
 * Computes when the CronJob controller starts the next run. A "wall" time is the time on a clock in the schedule's
 * zone.
 */

import type { Cron } from 'croner';
import { cronNear } from '../../../../api/schedule.ts';
import type { CronFacts } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { zoneOffsetMs } from '../../../../base/domain/runtime/time-zone.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
/** The range of each field of a schedule: minute, hour, day of the month, month, day of the week. */
const FIRST_VALUES = [0, 0, 1, 1, 0];
const LAST_VALUES = [59, 23, 31, 12, 6];
/** Daylight saving skips at most two hours, and a schedule has at most one run a minute. */
const MAX_SKIPPED_RUNS = 120;
/** The offsets of all time zones, from UTC-12 to UTC+14 in half hours. */
const OFFSETS_MS = Array.from({ length: 53 }, (_, index) => (index / 2 - 12) * HOUR_MS);
const NAMED: ReadonlyMap<string, string> = new Map([
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
  ['@monthly', '0 0 1 * *'],
  ['@weekly', '0 0 * * 0'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@hourly', '0 * * * *'],
]);

/** A step that is longer than the range of its field matches only the first value. */
const withoutLongStep = (whole: string, first: string, step: number, index: number): string => {
  if (step <= (LAST_VALUES[index] ?? 0)) return whole;
  return first === '*' ? String(FIRST_VALUES[index]) : first;
};

/**
 * Rewrites the forms that Kubernetes reads differently from croner, the library that parses the schedule.
 * @param index the position of the field in the schedule
 */
const normalizedField = (field: string, index: number): string => {
  // One item of the list is `*` or `*/1`, as in `5,*`.
  const matchesEveryValue = /(?:^|,)\*(?:\/1)?(?:,|$)/.test(field);
  if (matchesEveryValue) return '*';
  // A single value with a step runs to the end of the range: the minutes `5/10` become `5-59/10`.
  const withRanges = field.replaceAll(/(?<=^|,)(\w+)\//g, `$1-${LAST_VALUES[index]}/`);
  // Matches each item with a step, such as `*/90` or `5-59/90`, and captures its first value and the step.
  return withRanges.replaceAll(/(\*|\w+)(?:-\w+)?\/(\d+)/g, (whole, first, step) =>
    withoutLongStep(whole, first, Number(step), index),
  );
};

/** The result knows no time zone, because croner moves a run that daylight saving skips, and Kubernetes drops it. */
const parsed = (text: string, atMs: UnixMs): Cron => {
  const fields = (NAMED.get(text) ?? text).replaceAll('?', '*').split(/\s+/);
  return cronNear(fields.map(normalizedField).join(' '), atMs, { utcOffset: 0 });
};

const nextOnWall = (schedule: Cron, wallMs: number): number =>
  schedule.nextRun(new Date(wallMs))?.getTime() ?? Infinity;

/**
 * Returns the next run in a known time zone. A time that daylight saving skips has no run, so the next one is tried.
 */
const nextInZone = (zone: string, schedule: Cron, afterMs: UnixMs): UnixMs => {
  let wallMs = afterMs + zoneOffsetMs(zone, afterMs);
  for (let skipped = 0; skipped <= MAX_SKIPPED_RUNS; skipped += 1) {
    wallMs = nextOnWall(schedule, wallMs);
    if (wallMs === Infinity) break;
    // Converts back with the zone's offset of the day before and of the day after. A skipped time fits neither.
    const runMs = [-DAY_MS, DAY_MS]
      .map((shiftMs) => wallMs - zoneOffsetMs(zone, wallMs + shiftMs))
      .find((atMs) => atMs > afterMs && atMs + zoneOffsetMs(zone, atMs) === wallMs);
    if (runMs !== undefined) return runMs;
  }
  return Infinity;
};

/**
 * No object says in which time zone the controller manager runs. Returns the latest time among the zones that fit the
 * last run.
 */
const nextInUnknownZone = (schedule: Cron, lastMs: UnixMs, afterMs: UnixMs): UnixMs => {
  const next = (fromMs: UnixMs, offsetMs: number) =>
    nextOnWall(schedule, fromMs + offsetMs) - offsetMs;
  // An offset fits if the schedule, read with that offset, has a run at exactly `lastMs`. 0 means no known run.
  const fitting = OFFSETS_MS.filter((each) => lastMs > 0 && next(lastMs - 1, each) === lastMs);
  const offsets = fitting.length > 0 ? fitting : OFFSETS_MS;
  const nextMs = Math.max(...offsets.map((each) => next(afterMs, each)));
  // If the zone may be another than UTC, daylight saving may end before the run. That delays it by an hour.
  return offsets.includes(0) && nextMs === next(afterMs, 0) ? nextMs : nextMs + HOUR_MS;
};

/** Returns the time by which the first run after `afterMs` is due; Infinity: never, or the schedule cannot be read. */
export const nextRunMs = (
  {
    schedule,
    timeZone,
    scheduledMs,
    editedMs,
  }: Pick<CronFacts, 'schedule' | 'timeZone' | 'scheduledMs' | 'editedMs'>,
  afterMs: UnixMs,
): UnixMs => {
  // A schedule may begin with its zone, as in `CRON_TZ=Europe/Paris 0 3 * * *`. Otherwise `timeZone` applies.
  const [, zone = timeZone, text = ''] =
    /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.{1,512})$/s.exec(schedule.trim()) ?? [];
  try {
    if (text.startsWith('@every '))
      return afterMs + (durationMs(text.slice('@every '.length)) || Infinity);
    if (zone !== '') return nextInZone(zone, parsed(text, afterMs), afterMs);
    // A run from before the last edit followed another schedule.
    const lastRunMs = scheduledMs >= editedMs ? scheduledMs : 0;
    return nextInUnknownZone(parsed(text, afterMs), lastRunMs, afterMs);
  } catch {
    return Infinity;
  }
};
