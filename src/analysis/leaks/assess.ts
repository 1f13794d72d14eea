// SPDX-License-Identifier: Apache-2.0
/**
 * Classifies a container's memory baseline and predicts its time to OOM, in this order:
 *
 * 1. `load.ts`: does the baseline grow with time or with requests?
 * 2. `trend.ts` and `shape.ts`: how fast, since when, and is it a line, a curve or a jump?
 * 3. `persistence.ts`: is the growth significant, large and still going on?
 * 4. `time-to-oom.ts`: when does it reach the limit?
 * 5. `evaluateRisk`: is waiting riskier than acting?
 *
 * Times are counted in buckets, so the code is independent of the resolution.
 */
import { at, mean } from '../../theory/series/element.ts';
import { quantile } from '../../theory/series/quantile.ts';
import type { Random } from '../../theory/series/random.ts';
import { findStaircase, type Staircase } from '../../theory/series/staircase.ts';
import {
  evaluatePersistence,
  isSignificant,
  type Persistence,
} from '../symptoms/growth/persistence.ts';
import type { Floor } from './floor.ts';
import { type Axis, chooseAxis } from './load.ts';
import { evaluateSaturation, evaluateShape, type Regime, type Saturation } from './shape.ts';
import {
  NEVER_BUCKETS,
  predictTimeToOom,
  type TimeToOom,
  timeOnStairs,
  type Widening,
} from './time-to-oom.ts';
import { estimateTrend, type Load, recentTrend, type Trend } from './trend.ts';

export type LeakClass =
  | 'leak'
  | 'leak-per-request'
  | 'staircase'
  | 'load-growth'
  | 'warming'
  | 'cache-bounded'
  | 'step'
  | 'noise'
  | 'unknown';

/** The classes that may lead to an action. */
export const LEAK_CLASSES: ReadonlySet<LeakClass> = new Set([
  'leak',
  'leak-per-request',
  'staircase',
] as const);

export interface Assessment {
  readonly classification: LeakClass;
  /** The risk gate: `none` for every class but a leak. */
  readonly risk: 'soon' | 'slow' | 'none';
  readonly trend: Trend;
  /** First x of the trend, in buckets since the segment's start. */
  readonly trendStart: number;
  /** Observed buckets of this container run. */
  readonly age: number;
  /** In buckets. */
  readonly trendAge: number;
  /** The model of the baseline includes the request rate. */
  readonly byLoad: boolean;
  /** The current baseline according to the trend, at mean load. */
  readonly floorBytes: number;
  /** The lowest baseline since the trend began. */
  readonly lowestBytes: number;
  /** Limit minus baseline minus usual peak; negative when already above the limit. */
  readonly headroomBytes: number;
  /** The highest recent memory usage. */
  readonly highBytes: number;
  /** How far `highBytes` is above the current usual peaks. */
  readonly reserveBytes: number;
  /** Widened by the calibration. */
  readonly time: TimeToOom;
}

export interface AssessOptions {
  readonly limitBytes: number;
  /** Age of the segment's data in buckets. */
  readonly age: number;
  /** Minimum number of points for a verdict. */
  readonly leastPoints: number;
  readonly widening: Widening;
  readonly random: Random;
}

/** The points of the current regime, and the trend fitted to them. */
interface RegimeTrend {
  readonly regime: Regime;
  readonly x: Float64Array;
  readonly y: Float64Array;
  readonly trend: Trend;
}

const loadFrom = ({ load, loadEffect }: Axis, from: number): Load | null =>
  load === null ? null : { values: load.subarray(from), effect: loadEffect };

const isByLoad = ({ load, perRequest }: Axis): boolean => load !== null || perRequest;

const regimeTrend = (floor: Floor, axis: Axis, whole: Trend, regime: Regime): RegimeTrend => {
  const { from } = regime;
  const x = axis.x.subarray(from);
  const trend = from === 0 ? whole : estimateTrend(x, floor.y.subarray(from), loadFrom(axis, from));
  if (trend === null) {
    return { regime: { from: 0, kind: 'whole' }, x: axis.x, y: whole.adjusted, trend: whole };
  }
  return { regime, x, y: trend.adjusted, trend };
};

/** Classifies memory that is not, or no longer, growing. */
const classOfNoGrowth = (
  floor: Floor,
  axis: Axis,
  found: { readonly whole: Trend; readonly jumped: boolean },
  limitBytes: number,
): LeakClass => {
  const { whole, jumped } = found;
  const withoutLoad = axis.load === null ? null : estimateTrend(floor.x, floor.y, null);
  if (withoutLoad !== null && isSignificant(withoutLoad, limitBytes)) return 'load-growth';
  const n = whole.adjusted.length;
  const rise =
    mean(whole.adjusted, n - Math.ceil(n / 4)) - mean(whole.adjusted, 0, Math.ceil(n / 4));
  if (rise < 0.04 * limitBytes) return 'noise';
  return jumped ? 'step' : 'cache-bounded';
};

const classOfGrowth = (
  axis: Axis,
  jumped: boolean,
  growth: { readonly saturation: Saturation; readonly persistence: Persistence },
): LeakClass => {
  if (jumped) return 'step';
  if (growth.saturation.safe) return growth.persistence.levelledOff ? 'cache-bounded' : 'warming';
  if (!growth.persistence.goesOn) return growth.persistence.levelledOff ? 'cache-bounded' : 'noise';
  return axis.perRequest ? 'leak-per-request' : 'leak';
};

/** Fewest jumps that prove a staircase, unless the next one would be the last. */
const PROVEN_JUMPS = 3;
/** A jump that reaches this fraction of the limit counts as the last one, because jump heights vary. */
const NEXT_SHARE = 0.95;

/** Less than half a step remains once the load's effect is subtracted, as with a canary's traffic. */
const areStepsOfLoad = ({ height }: Staircase, { adjusted }: Trend): boolean =>
  quantile(adjusted, 0.9) - quantile(adjusted, 0.1) < height / 2;

/** Finds an ongoing staircase: memory is still on the latest step, and the next is not long overdue. */
const liveStaircase = (
  floor: Floor,
  axis: Axis,
  whole: Trend,
  limitBytes: number,
): Staircase | null => {
  // An allocator follows a rising load in steps.
  if (axis.explainsGrowth) return null;
  const least = 0.01 * limitBytes;
  // Subtracting the load blurs steps that are unrelated to it, so try the raw baseline first.
  const seen = findStaircase(floor.x, floor.y, least);
  const plain = seen !== null && areStepsOfLoad(seen, whole) ? null : seen;
  const stairs = plain ?? findStaircase(floor.x, whole.adjusted, least);
  if (stairs === null) return null;
  const last = floor.x.length - 1;
  if (at(floor.y, last) < Math.max(...floor.y) - stairs.height / 2) return null;
  const isLast = at(floor.y, last) + stairs.height >= NEXT_SHARE * limitBytes;
  if (stairs.jumps < PROVEN_JUMPS && !(isLast && plain !== null)) return null;
  return at(floor.x, last) - stairs.lastJump < 1.6 * stairs.period ? stairs : null;
};

/** The trend of a staircase is the mean slope over whole steps. */
const staircaseTrend = ({ x }: Axis, whole: Trend, stairs: Staircase): RegimeTrend => ({
  regime: { from: 0, kind: 'whole' },
  x,
  y: whole.adjusted,
  trend: {
    ...whole,
    slope: stairs.slope,
    slopeError: stairs.slopeError,
    z: stairs.slope / Math.max(stairs.slopeError, 1e-300),
    freedom: Math.max(1, stairs.jumps - 1),
  },
});

/** How far recent peaks (from load swings and garbage) usually are above the baseline. */
const usualPeak = (floor: Floor, adjusted: Float64Array, from: number): number => {
  const above = floor.peak.map((peak, i) => peak + at(floor.y, i) - at(adjusted, i)).subarray(from);
  return Math.max(0, quantile(above, 0.85));
};

const recentHigh = ({ peak, y }: Floor, from: number): number => {
  let highest = 0;
  for (let i = from; i < y.length; i += 1) highest = Math.max(highest, at(peak, i) + at(y, i));
  return highest;
};

/** Standard deviation of the load's contribution to the baseline, in bytes. */
const swing = ({ load, loadEffect }: Axis): number =>
  load === null ? 0 : loadEffect * Math.sqrt(mean(load.map((value) => value * value)));

/** A time to OOM below this is urgent at any age. */
const SOON_BUCKETS = 12;
/** A trend whose remaining time is below this fraction of its age is not a start-up. */
const AGE_SHARE = 0.6;
/** Age in buckets from which a trend that shows no bend at all is a slow leak. */
const SLOW_AGE_BUCKETS = 168;
const SLOW_Z = 7;
const SLOW_HALVES = 0.7;

interface RiskInput {
  readonly time: TimeToOom;
  /** Age of the trend in buckets. */
  readonly trendAge: number;
  readonly z: number;
  /** Saturation is clearly the wrong shape. */
  readonly saturationExcluded: boolean;
  /** Slope of the second half over that of the first. */
  readonly secondToFirst: number;
}

/**
 * A significant slope alone never fires. Until it bends, a warm-up or a filling cache looks like a leak, so the alarm
 * waits until waiting is the greater risk.
 */
const evaluateRisk = (input: RiskInput): 'soon' | 'slow' | 'none' => {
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

export const assess = (floor: Floor, options: AssessOptions): Assessment | null => {
  const { limitBytes, age, leastPoints } = options;
  const n = floor.x.length;
  if (n < leastPoints) return null;
  const axis = chooseAxis(floor);
  const whole = estimateTrend(axis.x, floor.y, loadFrom(axis, 0));
  if (whole === null) return null;
  const shape = evaluateShape(axis.x, whole.adjusted);
  const stairs = liveStaircase(floor, axis, whole, limitBytes);
  const present =
    stairs === null
      ? regimeTrend(floor, axis, whole, shape.regime)
      : staircaseTrend(axis, whole, stairs);
  const { trend, regime } = present;
  const peak = usualPeak(floor, stairs === null ? whole.adjusted : floor.y, regime.from);
  // A baseline that levels off is safe only if the peaks still fit below the limit.
  const saturation = evaluateSaturation(present.x, present.y, limitBytes - peak);
  const persistence = evaluatePersistence(present.x, present.y);
  const classOfTrend = (): LeakClass =>
    isSignificant(trend, limitBytes)
      ? classOfGrowth(axis, shape.jumped, { saturation, persistence })
      : classOfNoGrowth(floor, axis, { whole, jumped: shape.jumped }, limitBytes);
  const classification = stairs === null ? classOfTrend() : 'staircase';
  const isLeak = LEAK_CLASSES.has(classification);
  const late = isLeak ? recentTrend(present.x, trend) : trend;
  // On a staircase the current step is the baseline, not the line fitted through all steps.
  const floorBytes =
    stairs === null
      ? late.level + late.slope * Math.max(0, age - at(floor.x, n - 1))
      : at(floor.y, n - 1);
  const headroomBytes = limitBytes - floorBytes - peak;
  const highBytes = recentHigh(floor, regime.from);
  const reserveBytes = Math.max(0, highBytes - floorBytes - peak);
  const start = {
    headroomBytes,
    isLeak,
    width: floor.width,
    perRequest: axis.perRequest,
    swingBytes: swing(axis),
  };
  const time =
    stairs === null
      ? predictTimeToOom(late, start, options)
      : timeOnStairs(stairs, headroomBytes - (1 - NEXT_SHARE) * limitBytes, age - stairs.lastJump);
  const trendStart = at(floor.x, regime.from);
  const trendAge = regime.kind === 'onset' ? age - trendStart : age;
  // A bend too recent to be evaluated by itself delays the alarm but does not change the class.
  const waits = stairs === null && shape.flattens;
  const risk =
    isLeak && !waits
      ? evaluateRisk({
          time,
          trendAge,
          z: trend.z,
          saturationExcluded: stairs !== null || saturation.excluded,
          secondToFirst: stairs === null ? persistence.secondToFirst : 1,
        })
      : 'none';
  return {
    classification,
    risk,
    trend,
    trendStart,
    trendAge,
    age,
    floorBytes,
    headroomBytes,
    highBytes,
    reserveBytes,
    time,
    lowestBytes: Math.min(...floor.y.subarray(regime.from)),
    byLoad: isByLoad(axis),
  };
};
