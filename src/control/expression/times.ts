// SPDX-License-Identifier: Apache-2.0
/**
 * The parts of a time, such as its hour. The CEL package works them out in the zone of the machine, so
 * that an hour is wrong when its clocks change: a verdict must not depend on where the operator runs.
 */
import { zoneOffsetMs } from '../../base/domain/time-zone.ts';

const OFFSET = /^(?:GMT)?([-+]?)([0-9]{2}):([0-9]{2})(?::([0-9]{2}))?$/;

/** How far the clocks of a zone are ahead of UTC; `zone` is `+02:00` or a name such as `Europe/Berlin`. */
const aheadMs = (zone: string, ms: number): number => {
  const [, sign, hours, minutes, seconds = 0] = OFFSET.exec(zone) ?? [];
  if (hours === undefined) return zoneOffsetMs(zone, ms);
  const ahead = (Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds);
  return (sign === '-' ? -ahead : ahead) * 1000;
};

const DAY_MS = 86_400_000;

const PARTS = {
  getFullYear: (date) => date.getUTCFullYear(),
  getMonth: (date) => date.getUTCMonth(),
  getDate: (date) => date.getUTCDate(),
  getDayOfMonth: (date) => date.getUTCDate() - 1,
  getDayOfWeek: (date) => date.getUTCDay(),
  getDayOfYear: (date) => {
    const year = new Date(date);
    return Math.floor((date.getTime() - year.setUTCMonth(0, 1)) / DAY_MS);
  },
  getHours: (date) => date.getUTCHours(),
  getMinutes: (date) => date.getUTCMinutes(),
  getSeconds: (date) => date.getUTCSeconds(),
  getMilliseconds: (date) => date.getUTCMilliseconds(),
} as const satisfies Readonly<Record<string, (date: Date) => number>>;

/** The names of the parts, as CEL calls them. */
export const TIME_PARTS = Object.keys(PARTS) as readonly (keyof typeof PARTS)[];

/**
 * Works out one part of a time.
 * @param ms since 1970, UTC
 * @throws RangeError when there is no such zone
 */
export const timePart = (part: keyof typeof PARTS, ms: number, zone = 'UTC'): bigint =>
  BigInt(PARTS[part](new Date(ms + aheadMs(zone, ms))));
