// SPDX-License-Identifier: Apache-2.0
/**
 * Cron schedules on a calendar without time zones. `croner` only parses them: its search for a day that never comes,
 * such as 30 February, goes through 400 years.
 */
import { CronPattern } from 'croner';
import { BoundedCache } from '../base/domain/runtime/bounded-cache.ts';

/** A schedule of five fields. Each list has a non-zero entry for each value that matches. */
export type Schedule = Pick<
  CronPattern,
  | 'minute'
  | 'hour'
  | 'day'
  | 'month'
  | 'dayOfWeek'
  | 'nearestWeekdays'
  | 'lastDayOfMonth'
  | 'lastWeekday'
  | 'starDOM'
  | 'starDOW'
  | 'isFixedTime'
>;

/** Towards the future, or the past. */
export type Direction = 1 | -1;

const schedules = new BoundedCache<Schedule>(4_096);

/**
 * Parses a schedule of five fields.
 * @throws when it is none
 */
export const scheduleOf = (text: string): Schedule =>
  // The list of years takes 80 kB, and five fields have no year.
  schedules.get(text, () => ({
    ...new CronPattern(text, undefined, { mode: '5-part' }),
    year: [],
  }));

const DAY_MINUTES = 1_440;
const DAY_MS = 86_400_000;
const [SUNDAY, SATURDAY] = [0, 6];
/** In `dayOfWeek`: the bit of `5L`, the last Friday of a month, and those of a plain `5`. */
const [LAST_IN_MONTH, EVERY_WEEK] = [32, 31];
/** 29 February is the rarest day, and around 2100 it is eight years apart. */
const MAX_MONTHS = 8 * 12 + 1;

interface Month {
  /** Days from 1970 to its first. */
  readonly firstDay: number;
  readonly length: number;
}

/** @param index 12 × year + month */
const monthAt = (index: number): Month => {
  const dayOf = (each: number): number => Date.UTC(Math.floor(each / 12), each % 12) / DAY_MS;
  return { firstDay: dayOf(index), length: dayOf(index + 1) - dayOf(index) };
};

const weekdayOf = ({ firstDay }: Month, date: number): number => (firstDay + date + 3) % 7;

/** `15W`: the nearest day from Monday to Friday within the month. */
const nearestWeekday = (month: Month, date: number): number => {
  const weekday = weekdayOf(month, date);
  if (weekday === SUNDAY) return date === month.length ? date - 2 : date + 1;
  if (weekday === SATURDAY) return date === 1 ? date + 2 : date - 1;
  return date;
};

/** The dates that `L`, `LW` and `15W` mean in a month. */
const movingDates = (schedule: Schedule, month: Month): readonly number[] => {
  const dates = schedule.lastDayOfMonth ? [month.length] : [];
  if (schedule.lastWeekday) dates.push(nearestWeekday(month, month.length));
  for (let date = 1; date <= month.length; date += 1) {
    if (schedule.nearestWeekdays[date - 1]) dates.push(nearestWeekday(month, date));
  }
  return dates;
};

/** As in cron, either field may match when both the day of month and the day of week are restricted. */
const dayTest = (schedule: Schedule, month: Month): ((date: number) => boolean) => {
  const moving = movingDates(schedule, month);
  return (date) => {
    const isDate = Boolean(schedule.day[date - 1]) || moving.includes(date);
    if (schedule.starDOW) return isDate;
    const weeks = date + 7 > month.length ? EVERY_WEEK | LAST_IN_MONTH : EVERY_WEEK;
    const isWeekday = ((schedule.dayOfWeek[weekdayOf(month, date)] ?? 0) & weeks) !== 0;
    return schedule.starDOM ? isWeekday : isDate || isWeekday;
  };
};

/** The nearest matching day from `from` on, in days since 1970. */
const nearestDay = (schedule: Schedule, from: number, direction: Direction): number | null => {
  const start = new Date(from * DAY_MS);
  const first = start.getUTCFullYear() * 12 + start.getUTCMonth();
  for (let step = 0; step <= MAX_MONTHS; step += 1) {
    const index = first + step * direction;
    if (!schedule.month[index % 12]) continue;
    const month = monthAt(index);
    const matches = dayTest(schedule, month);
    const edge = direction === 1 ? 1 : month.length;
    let date = step === 0 ? start.getUTCDate() : edge;
    for (; date >= 1 && date <= month.length; date += direction) {
      if (matches(date)) return month.firstDay + date - 1;
    }
  }
  return null;
};

/** The nearest matching minute of a day from `from` on. */
const nearestTime = (schedule: Schedule, from: number, direction: Direction): number | null => {
  for (let time = from; time >= 0 && time < DAY_MINUTES; time += direction) {
    const hour = Math.floor(time / 60);
    if (!schedule.hour[hour]) time = hour * 60 + (direction === 1 ? 59 : 0);
    else if (schedule.minute[time % 60]) return time;
  }
  return null;
};

/**
 * Finds the nearest matching minute, `from` included, both in minutes since 1970 on a wall clock.
 * @returns an infinity when the schedule never matches
 */
export const nearestMinute = (schedule: Schedule, from: number, direction: Direction): number => {
  const today = Math.floor(from / DAY_MINUTES);
  const left = nearestTime(schedule, from - today * DAY_MINUTES, direction);
  const day = nearestDay(schedule, left === null ? today + direction : today, direction);
  const time =
    day === today ? left : nearestTime(schedule, direction === 1 ? 0 : DAY_MINUTES - 1, direction);
  return day === null || time === null
    ? direction * Number.POSITIVE_INFINITY
    : day * DAY_MINUTES + time;
};
