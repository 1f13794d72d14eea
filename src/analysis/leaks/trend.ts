// SPDX-License-Identifier: Apache-2.0
import { at, mean } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { estimateTrend, type Load, type Trend } from '../symptoms/growth/trend.ts';

export { estimateTrend, type Load, type Trend };

/** The recent part of a trend: this fraction of its points, but at least `MIN_LATE_POINTS`. */
const LATE_SHARE = 1 / 3;
const MIN_LATE_POINTS = 6;

/**
 * Returns the trend at its end, where a prediction starts. A line through a whole curve is too high and steep for a
 * warm-up, and too low and flat for an accelerating leak. Recent points are weighted by how far their slope differs
 * beyond its standard error.
 */
export const recentTrend = (x: Float64Array, trend: Trend): Trend => {
  const n = x.length;
  const from = n - Math.max(MIN_LATE_POINTS, Math.round(LATE_SHARE * n));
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
