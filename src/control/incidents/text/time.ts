// SPDX-License-Identifier: Apache-2.0
/** Times in sentences. Facts carry absolute times, and only a text that is read at once says how long is left. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { counted } from '../../../base/domain/text/format.ts';

/** When and where a text is read. */
export interface Reading {
  readonly nowMs: UnixMs;
  /**
   * - `screen`: at once, in the reader's time zone.
   * - `message`: soon, and anywhere, so in UTC.
   * - `stored`: at any later time, so in UTC and without "in 4 minutes".
   */
  readonly medium: 'screen' | 'message' | 'stored';
  /** Minutes by which a screen is ahead of UTC, if it may be in another time zone than this process. */
  readonly utcOffset?: number | undefined;
  /** In `watch`, where no mode would make Homeostat act. */
  readonly isWatchOnly?: boolean | undefined;
}

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** Such as `02:10 UTC`, with the date if it is 12 hours or more away. */
export const clockText = (
  atMs: UnixMs,
  { nowMs, medium, utcOffset }: Reading,
  hasSeconds = false,
): string => {
  const isLocal = medium === 'screen';
  const minutes = isLocal ? (utcOffset ?? -new Date(atMs).getTimezoneOffset()) : 0;
  const at = new Date(atMs + minutes * MINUTE_MS);
  if (Number.isNaN(at.getTime())) return 'an unknown time';
  const isNear = Math.abs(atMs - nowMs) < 12 * HOUR_MS;
  const day = isNear ? '' : ` on ${at.getUTCDate()} ${MONTHS[at.getUTCMonth()]}`;
  return `${at.toISOString().slice(-13, hasSeconds ? -5 : -8)}${isLocal ? '' : ' UTC'}${day}`;
};

/** Such as `about 4 minutes`. Minutes are rounded down, because the reader relies on having them. */
export const spanText = (ms: number): string => {
  if (ms < MINUTE_MS) return 'less than a minute';
  if (ms < 2 * HOUR_MS) return `about ${counted(Math.floor(ms / MINUTE_MS), 'minute')}`;
  const hours = Math.round(ms / HOUR_MS);
  return `about ${hours < 48 ? counted(hours, 'hour') : counted(Math.round(hours / 24), 'day')}`;
};

/** How long something lasted, to the nearest minute. */
export const lengthText = (ms: number): string =>
  spanText(ms < MINUTE_MS ? ms : Math.round(ms / MINUTE_MS) * MINUTE_MS).replace('about ', '');

/** Otherwise 110 seconds could read "2 minutes (02:10 to 02:11)". */
const needsSeconds = (fromMs: UnixMs, toMs: UnixMs): boolean => {
  const ms = toMs - fromMs;
  const shown = Math.floor(toMs / MINUTE_MS) - Math.floor(fromMs / MINUTE_MS);
  return ms >= MINUTE_MS && ms < 2 * HOUR_MS && shown !== Math.round(ms / MINUTE_MS);
};

/** How long something has lasted: `for 3 minutes (since 02:10)`, `since 02:10 UTC`, or `for 4 minutes (02:10 to 02:14)`. */
export const periodText = (fromMs: UnixMs, toMs: UnixMs | undefined, reading: Reading): string => {
  const hasSeconds = toMs !== undefined && needsSeconds(fromMs, toMs);
  const from = clockText(fromMs, reading, hasSeconds);
  if (toMs !== undefined) {
    const to = clockText(Math.max(fromMs, toMs), reading, hasSeconds);
    return `for ${lengthText(toMs - fromMs)} (${from === to ? 'at' : `${from.replace(/ UTC$/, '')} to`} ${to})`;
  }
  return reading.medium === 'stored'
    ? `since ${from}`
    : `for ${lengthText(reading.nowMs - fromMs)} (since ${from})`;
};

/** Guards and diagnoses do not know their reader, and write whole timestamps. The words around them do not matter. */
export const withClockTimes = (text: string, reading: Reading): string =>
  text.replaceAll(/(?<= )\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}Z/g, (time) =>
    clockText(Date.parse(time), reading),
  );

/** An estimated future time: `in about 4 minutes (02:14)`, or `at about 02:14 UTC`. */
export const estimateText = (atMs: UnixMs, reading: Reading): string =>
  reading.medium === 'stored'
    ? `at about ${clockText(atMs, reading)}`
    : `in ${spanText(atMs - reading.nowMs)} (${clockText(atMs, reading)})`;

/** A future deadline: `within about 4 minutes (by 02:14)`, or `by 02:14 UTC`. */
export const deadlineText = (atMs: UnixMs, reading: Reading): string =>
  reading.medium === 'stored'
    ? `by ${clockText(atMs, reading)}`
    : `within ${spanText(atMs - reading.nowMs).replace('less than ', '')} (by ${clockText(atMs, reading)})`;
