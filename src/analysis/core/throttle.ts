// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Returns a test that passes at most once in an interval, and again at once if the clock is set back by as much. */
export const throttle = (intervalMs: number, lastMs: UnixMs = 0): ((nowMs: UnixMs) => boolean) => {
  let passedMs = lastMs;
  return (nowMs) => {
    if (Math.abs(nowMs - passedMs) < intervalMs) return false;
    passedMs = nowMs;
    return true;
  };
};
