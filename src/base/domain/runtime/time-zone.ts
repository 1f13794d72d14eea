// SPDX-License-Identifier: Apache-2.0
import { BoundedCache } from './bounded-cache.ts';
import type { UnixMs } from './clock.ts';

/** Large enough for every IANA name and alias, so that no valid name evicts another. Each entry takes about 40 kB. */
const formats = new BoundedCache<Intl.DateTimeFormat>(640);

/** `GMT+02:00`, or with seconds for historical dates. */
const OFFSET = /GMT([-+])([0-9]{2}):([0-9]{2})(?::([0-9]{2}))?$/;

/**
 * Returns how far the clocks of a time zone such as `Europe/Berlin` are ahead of UTC at a moment, in ms.
 * @throws RangeError when there is no such zone
 */
export const zoneOffsetMs = (timeZone: string, atMs: UnixMs): number => {
  if (timeZone === 'UTC') return 0;
  // Intl ignores the case of ASCII letters. The key is in lower case, or the spellings of one name could fill the cache.
  const format = formats.get(
    timeZone.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase()),
    () => new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' }),
  );
  const [, sign, hours = 0, minutes = 0, seconds = 0] = OFFSET.exec(format.format(atMs)) ?? [];
  const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000;
  return sign === '-' ? -ms : ms;
};
