// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from './clock.ts';

/**
 * Returns how far the clocks of a time zone such as `Europe/Berlin` are ahead of UTC at a moment, in ms.
 * @throws RangeError when there is no such zone
 */
export const zoneOffsetMs = (timeZone: string, atMs: UnixMs): number =>
  new Temporal.ZonedDateTime(BigInt(Math.floor(atMs)) * 1_000_000n, timeZone).offsetNanoseconds /
  1e6;
