// SPDX-License-Identifier: Apache-2.0
/** When the CronJob controller starts the next run. Pure. */
import { nearestMinute, type Schedule, scheduleOf } from '../../../../api/schedule.ts';
import type { CronFacts } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { zoneOffsetMs } from '../../../../base/domain/runtime/time-zone.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const FIRST_VALUES = [0, 0, 1, 1, 0];
const LAST_VALUES = [59, 23, 31, 12, 6];
/** From UTC-12 to UTC+14. */
const OFFSETS_MS = Array.from({ length: 53 }, (_, index) => (index / 2 - 12) * HOUR_MS);

/** A step beyond the range of its field leaves the first value. */
const withoutLongStep = (whole: string, first: string, step: number, index: number): string => {
  if (step <= (LAST_VALUES[index] ?? 0)) return whole;
  return first === '*' ? String(FIRST_VALUES[index]) : first;
};

/** Rewrites what Kubernetes reads differently from croner: `?`, a step of one, and `5/10`. */
const parsed = (text: string): Schedule =>
  scheduleOf(
    text
      .replace('@midnight', '@daily')
      .replaceAll('?', '*')
      .split(/\s+/)
      .map((field, index) =>
        /(?:^|,)\*(?:\/1)?(?:,|$)/.test(field)
          ? '*'
          : field
              .replaceAll(/(?<=^|,)(\w+)\//g, `$1-${LAST_VALUES[index]}/`)
              .replaceAll(/(\*|\w+)(?:-\w+)?\/(\d+)/g, (whole, first, step) =>
                withoutLongStep(whole, first, Number(step), index),
              ),
      )
      .join(' '),
  );

const nextOnWall = (schedule: Schedule, wallMs: number): number =>
  MINUTE_MS * nearestMinute(schedule, Math.floor(wallMs / MINUTE_MS) + 1, 1);

/** A time that daylight saving skips has no run. */
const nextIn = (zone: string, schedule: Schedule, afterMs: UnixMs): UnixMs => {
  let wallMs = afterMs + zoneOffsetMs(zone, afterMs);
  for (let skipped = 0; skipped <= 120; skipped += 1) {
    wallMs = nextOnWall(schedule, wallMs);
    if (wallMs === Infinity) break;
    const found = [-DAY_MS, DAY_MS]
      .map((shiftMs) => wallMs - zoneOffsetMs(zone, wallMs + shiftMs))
      .find((atMs) => atMs > afterMs && atMs + zoneOffsetMs(zone, atMs) === wallMs);
    if (found !== undefined) return found;
  }
  return Infinity;
};

/** No object has the time zone of the controller manager, so any counts that fits the last run. */
const nextAnywhere = (schedule: Schedule, lastMs: UnixMs, afterMs: UnixMs): UnixMs => {
  const next = (fromMs: UnixMs, offsetMs: number) =>
    nextOnWall(schedule, fromMs + offsetMs) - offsetMs;
  const fitting = OFFSETS_MS.filter((each) => lastMs > 0 && next(lastMs - 1, each) === lastMs);
  const offsets = fitting.length > 0 ? fitting : OFFSETS_MS;
  const nextMs = Math.max(...offsets.map((each) => next(afterMs, each)));
  // Daylight saving may end in between.
  return offsets.includes(0) && nextMs === next(afterMs, 0) ? nextMs : nextMs + HOUR_MS;
};

/** Returns by when a run follows a moment; Infinity: never, or the schedule cannot be read. */
export const nextRunMs = (
  {
    schedule,
    timeZone,
    scheduledMs,
    editedMs,
  }: Pick<CronFacts, 'schedule' | 'timeZone' | 'scheduledMs' | 'editedMs'>,
  afterMs: UnixMs,
): UnixMs => {
  const [, zone = timeZone, text = ''] =
    /^(?:(?:CRON_)?TZ=(\S+)\s+)?(.{1,512})$/s.exec(schedule.trim()) ?? [];
  try {
    if (text.startsWith('@every ')) return afterMs + (durationMs(text.slice(7)) || Infinity);
    return zone === ''
      ? nextAnywhere(parsed(text), scheduledMs >= editedMs ? scheduledMs : 0, afterMs)
      : nextIn(zone, parsed(text), afterMs);
  } catch {
    return Infinity;
  }
};
