// SPDX-License-Identifier: Apache-2.0
import { at, mean } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { estimateTrend, type Load, type Trend } from '../symptoms/growth/trend.ts';

export { estimateTrend, type Load, type Trend };

/** The newest part of a trend: this share of its points, and no fewer than these. */
const LATE_SHARE = 1 / 3;
const LEAST_LATE_POINTS = 6;

/**
 * Returns a trend as it goes at its end, which is where a prediction starts: a line through all of a curve is too high
 * and too steep for a warm-up, too low and too flat for a leak that gets faster. The newest points count as far as
 * their slope differs by more than its error.
 */
export const atItsEnd = (x: Float64Array, trend: Trend): Trend => {
  const n = x.length;
  const from = n - Math.max(LEAST_LATE_POINTS, Math.round(LATE_SHARE * n));
  const late = fitLine(x, trend.adjusted, from);
  const weight = 1 - (late.slopeError / (late.slope - trend.slope)) ** 2;
  if (!(weight > 0)) return trend;
  const slope = Math.max(trend.slope / 2, trend.slope + weight * (late.slope - trend.slope));
  const level = mean(trend.adjusted, from) + slope * (at(x, n - 1) - mean(x, from));
  return {
    ...trend,
    slope,
    level,
    lastResidual: at(trend.adjusted, n - 1) - level,
    slopeError: trend.slopeError * Math.min(1, slope / trend.slope),
  };
};
