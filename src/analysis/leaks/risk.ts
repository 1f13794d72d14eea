// SPDX-License-Identifier: Apache-2.0
/**
 * A significant slope alone never fires. Until it bends, a warm-up or a filling cache looks like a leak, so the alarm
 * waits until waiting is the greater risk.
 */
import type { TimeToOom } from './time-to-oom.ts';
import { NEVER_BUCKETS } from './time-to-oom.ts';

/** A time to OOM below this is urgent at any age. */
const SOON_BUCKETS = 12;
/** A trend whose remaining time is below this fraction of its age is not a start-up. */
const AGE_SHARE = 0.6;
/** Age in buckets from which a trend that shows no bend at all is a slow leak. */
const SLOW_AGE_BUCKETS = 168;
const SLOW_Z = 7;
const SLOW_HALVES = 0.7;

export interface RiskInput {
  readonly time: TimeToOom;
  /** Age of the trend in buckets. */
  readonly trendAge: number;
  readonly z: number;
  /** Saturation is clearly the wrong shape. */
  readonly saturationExcluded: boolean;
  /** Slope of the second half over that of the first. */
  readonly secondToFirst: number;
}

export const evaluateRisk = (input: RiskInput): 'soon' | 'slow' | 'none' => {
  const { time, trendAge } = input;
  if (time.median > NEVER_BUCKETS) return 'none';
  if (time.lower80 < Math.max(SOON_BUCKETS, AGE_SHARE * trendAge)) return 'soon';
  const slow =
    trendAge >= SLOW_AGE_BUCKETS &&
    input.saturationExcluded &&
    input.z > SLOW_Z &&
    input.secondToFirst > SLOW_HALVES;
  return slow ? 'slow' : 'none';
};
