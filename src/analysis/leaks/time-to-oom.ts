// SPDX-License-Identifier: Apache-2.0
/**
 * Predicts when the baseline plus its peaks reaches the limit. A slope's plain confidence interval is far too narrow,
 * so the first passage is simulated and then widened by past errors (`calibration.ts`).
 */
import { firstPassageQuantiles } from '../../theory/series/first-passage.ts';
import type { Random } from '../../theory/series/random.ts';
import type { Staircase } from '../../theory/series/staircase.ts';
import type { Trend } from './trend.ts';

/** Time to OOM in buckets; `Infinity`: not within {@link NEVER_BUCKETS}. */
export interface TimeToOom {
  readonly median: number;
  readonly lower80: number;
  readonly upper80: number;
  readonly lower95: number;
  readonly upper95: number;
}

/** 30 days of five-minute buckets. Anything later counts as never. */
export const NEVER_BUCKETS = 8_640;

const PATHS = 400;
const ROUGH_PATHS = 60;
const LEVELS = [0.5, 0.1, 0.9, 0.025, 0.975] as const;

/** Factors on the half-widths in ln(time) of the 80 % and the 95 % interval. */
export interface Widening {
  readonly at80: number;
  readonly at95: number;
}

const widen = (median: number, bound: number, factor: number): number => {
  if (bound === 0 || median === 0) return 0;
  if (!Number.isFinite(bound)) return bound;
  if (!Number.isFinite(median)) return bound / factor;
  return median * Math.exp(factor * Math.log(bound / median));
};

/** Minimum relative error of a slope, since the model is only an approximation. */
const MODEL_SLACK = 0.05;
/** Relative uncertainty of the future request rate. */
const LOAD_SLACK = 0.25;

export interface PassageStart {
  /** Limit minus baseline minus the usual peak above the baseline. */
  readonly headroomBytes: number;
  /** Only a leak's prediction is acted on, so others may be rough. */
  readonly isLeak: boolean;
  /** Buckets between two points of the trend. */
  readonly width: number;
  /** Growth is per request, so the time depends on the future request rate. */
  readonly perRequest: boolean;
  /** Standard deviation of the load's contribution to the baseline. */
  readonly swingBytes: number;
}

export const predictTimeToOom = (
  trend: Trend,
  start: PassageStart,
  options: { readonly widening: Widening; readonly random: Random },
): TimeToOom => {
  const { headroomBytes, width } = start;
  const slack = Math.hypot(
    MODEL_SLACK,
    start.perRequest ? LOAD_SLACK : 0,
    headroomBytes > 0 ? Math.min(1, start.swingBytes / headroomBytes) : 0,
  );
  const steps = firstPassageQuantiles(
    {
      distance: headroomBytes,
      slope: trend.slope * width,
      slopeError: Math.hypot(trend.slopeError, slack * trend.slope) * width,
      freedom: trend.freedom,
      deviation: trend.deviation,
      rho: trend.rho,
      present: trend.lastResidual,
      maxSteps: NEVER_BUCKETS / width,
    },
    LEVELS,
    options.random,
    start.isLeak ? PATHS : ROUGH_PATHS,
  );
  const [median = 0, low80 = 0, high80 = 0, low95 = 0, high95 = 0] = steps.map(
    (step) => step * width,
  );
  const { at80, at95 } = options.widening;
  const lower80 = widen(median, low80, at80);
  const upper80 = widen(median, high80, at80);
  return {
    median,
    lower80,
    upper80,
    lower95: Math.min(lower80, widen(median, low95, at95)),
    upper95: Math.max(upper80, widen(median, high95, at95)),
  };
};

/** Relative standard deviation of the time between two jumps. */
const GAP_SCATTER = 0.2;

/** Predicts at which jump a staircase reaches the limit, `since` buckets after the last one. */
export const timeOnStairs = (
  { height, period }: Pick<Staircase, 'height' | 'period'>,
  headroomBytes: number,
  since: number,
): TimeToOom => {
  const jumps = Math.max(1, Math.ceil(headroomBytes / height));
  const reach = GAP_SCATTER * period * Math.sqrt(jumps);
  const after = (deviations: number): number =>
    headroomBytes > 0 ? Math.max(0, jumps * period + deviations * reach - since) : 0;
  return {
    median: after(0),
    lower80: after(-1.28),
    upper80: after(1.28),
    lower95: after(-1.96),
    upper95: after(1.96),
  };
};
