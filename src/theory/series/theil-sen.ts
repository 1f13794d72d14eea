// SPDX-License-Identifier: Apache-2.0
import { quantileInPlace } from './quantile.ts';

/**
 * Returns the median of the slopes of all pairs of points with different x: a trend that up to 29 %
 * of wild points cannot break. NaN when there is no such pair. O(n^2) time and memory: for a few hundred points.
 *
 * Source: Sen, "Estimates of the regression coefficient based on Kendall's tau" (1968).
 */
export const theilSenSlope = (x: Float64Array, y: Float64Array): number => {
  const slopes = new Float64Array((y.length * (y.length - 1)) / 2);
  let pairs = 0;
  for (let j = 1; j < y.length; j += 1) {
    for (let i = 0; i < j; i += 1) {
      const dx = x[j]! - x[i]!;
      if (dx === 0) continue;
      slopes[pairs] = (y[j]! - y[i]!) / dx;
      pairs += 1;
    }
  }
  return quantileInPlace(slopes.subarray(0, pairs), 0.5);
};
