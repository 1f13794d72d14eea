// SPDX-License-Identifier: Apache-2.0
import {
  effectiveSampleSize,
  noiseAutocorrelation,
} from '../../../theory/series/autocorrelation.ts';
import { at, mean } from '../../../theory/series/element.ts';
import { fitLine, fitRobust } from '../../../theory/series/least-squares.ts';
import { theilSenSlope } from '../../../theory/series/theil-sen.ts';

/** A linear trend of the baseline under correlated noise. */
export interface Trend {
  /** Bytes per bucket, and its standard error with the noise's autocorrelation. */
  readonly slope: number;
  readonly slopeError: number;
  /** The slope in standard errors, excluding the error due to acceleration; 0 if nothing varies. */
  readonly z: number;
  /** Degrees of freedom for the slope, at least 1. */
  readonly freedom: number;
  /** The fitted baseline at the last point, at mean load, in bytes. */
  readonly level: number;
  /** Noise: standard deviation in bytes, lag-1 autocorrelation between points, value at the last. */
  readonly deviation: number;
  readonly rho: number;
  readonly lastResidual: number;
  /** Bytes that the trend explains over its points. */
  readonly growth: number;
  /** The baseline minus the load's contribution. */
  readonly adjusted: Float64Array;
}

export interface Load {
  /** Requests per bucket minus their mean, at each point. */
  readonly values: Float64Array;
  /** Bytes per additional request per bucket. */
  readonly effect: number;
}

/**
 * The slope's error if the noise were a random walk, an upper bound for any mean-reverting noise. It is needed because
 * a smooth curve leaves residuals that look fully correlated, for which the usual correction is unbounded.
 */
const errorOfWalk = (x: Float64Array, residuals: Float64Array): number => {
  let squares = 0;
  for (let i = 1; i < x.length; i += 1) squares += (at(residuals, i) - at(residuals, i - 1)) ** 2;
  return Math.sqrt(squares) / (at(x, x.length - 1) - at(x, 0));
};

/**
 * Takes the slope by Theil-Sen after subtracting the load, and its error from a robust regression on [1, x, load], so a
 * load that rises with time makes the slope uncertain. `null` with too few points.
 */
export const estimateTrend = (
  x: Float64Array,
  y: Float64Array,
  load: Load | null,
): Trend | null => {
  const n = x.length;
  const ones = new Float64Array(n).fill(1);
  const columns = load === null ? [ones, x] : [ones, x, load.values];
  const fit = n < 6 ? null : fitRobust(columns, y);
  if (fit === null) return null;
  const adjusted =
    load === null ? y : y.map((value, i) => value - load.effect * at(load.values, i));
  const slope = theilSenSlope(x, adjusted);
  const centre = mean(x);
  const residuals = adjusted.map((value, i) => value - slope * (at(x, i) - centre));
  const base = mean(residuals);
  for (let i = 0; i < n; i += 1) residuals[i] = at(residuals, i) - base;
  const rho = noiseAutocorrelation(residuals, columns.length);
  const inflation = Math.sqrt((1 + rho) / (1 - rho));
  // A baseline in whole pages can fit its line exactly, so the error is at least a thousandth of the slope.
  const growth = slope * (at(x, n - 1) - at(x, 0));
  const least = Math.abs(slope) * 1e-3;
  // A curve has no single slope: add half of the later half's deviation to the error.
  const later = fitLine(x, adjusted, n >> 1).slope;
  const bend = Number.isNaN(later) ? 0 : (later - slope) / 2;
  // Slowing growth may end by itself, so its whole error counts. Acceleration does not make growth less certain.
  const accelerates = bend > 0;
  const scatter = Math.min(
    at(fit.standardErrors, 1) * inflation,
    accelerates && load === null ? errorOfWalk(x, residuals) : Number.POSITIVE_INFINITY,
  );
  const slopeError = Math.max(Math.hypot(scatter, bend), least);
  const errorForZ = accelerates ? Math.max(scatter, least) : slopeError;
  return {
    slope,
    slopeError,
    z: errorForZ > 0 ? slope / errorForZ : 0,
    freedom: Math.max(1, effectiveSampleSize(n, rho) - columns.length),
    level: base + slope * (at(x, n - 1) - centre),
    deviation: Math.sqrt(mean(residuals.map((value) => value * value))),
    rho,
    lastResidual: at(residuals, n - 1),
    growth,
    adjusted,
  };
};
