// SPDX-License-Identifier: Apache-2.0
/**
 * From the memory floor of one container to a class, a slope and a time to OOM. In this order:
 *
 * 1. `load.ts`: is it time that the floor grows with, or requests?
 * 2. `trend.ts` and `shape.ts`: how fast, since when, and is it a line, a curve or a jump?
 * 3. `persistence.ts`: is the growth sure, large, and still going on?
 * 4. `time-to-oom.ts`: when does it reach the limit?
 * 5. `risk.ts`: is waiting the greater risk?
 *
 * Pure; times are counted in buckets, so nothing here knows how long a bucket is.
 */
import { at, mean } from '../../theory/series/element.ts';
import { quantile } from '../../theory/series/quantile.ts';
import type { Random } from '../../theory/series/random.ts';
import { findStaircase, type Staircase } from '../../theory/series/staircase.ts';
import {
  isSignificant,
  judgePersistence,
  type Persistence,
} from '../symptoms/growth/persistence.ts';
import type { Floor } from './floor.ts';
import { type Axis, chooseAxis } from './load.ts';
import { judgeRisk } from './risk.ts';
import { judgeSaturation, judgeShape, type Regime, type Saturation } from './shape.ts';
import { predictTimeToOom, type TimeToOom, timeOnStairs, type Widening } from './time-to-oom.ts';
import { atItsEnd, estimateTrend, type Load, type Trend } from './trend.ts';

/** What a container's memory does. */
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

/** What is found about one container. */
export interface Assessment {
  readonly classification: LeakClass;
  /** The risk gate: `none` for every class but a leak. */
  readonly risk: 'soon' | 'slow' | 'none';
  readonly trend: Trend;
  /** First x of the trend, in buckets since the segment's start. */
  readonly trendStart: number;
  /** Buckets of this life that were seen. */
  readonly age: number;
  /** Age of the trend in buckets. */
  readonly trendAge: number;
  /** Requests have a part in this account of the floor. */
  readonly byLoad: boolean;
  /** The floor now by the trend, at mean load, bytes. */
  readonly floorBytes: number;
  /** The lowest floor since the trend began, bytes. */
  readonly lowestBytes: number;
  /** Limit minus floor minus usual peak, bytes; negative when already above. */
  readonly headroomBytes: number;
  /** The highest that memory has been lately, bytes. */
  readonly highBytes: number;
  /** How far that is above the usual peaks of now, bytes. */
  readonly reserveBytes: number;
  /** Widened by the calibration. */
  readonly time: TimeToOom;
}

/** What {@link assess} needs besides the floor. */
export interface AssessOptions {
  readonly limitBytes: number;
  /** Age of the segment's data in buckets. */
  readonly age: number;
  /** Fewest points for a verdict. */
  readonly leastPoints: number;
  readonly widening: Widening;
  readonly random: Random;
}

/** The trend of the present regime: its points, and the estimate over them. */
interface Present {
  readonly regime: Regime;
  readonly x: Float64Array;
  readonly y: Float64Array;
  readonly trend: Trend;
}

const loadFrom = ({ load, loadEffect }: Axis, from: number): Load | null =>
  load === null ? null : { values: load.subarray(from), effect: loadEffect };

const isByLoad = ({ load, perRequest }: Axis): boolean => load !== null || perRequest;

const presentTrend = (floor: Floor, axis: Axis, whole: Trend, regime: Regime): Present => {
  const { from } = regime;
  const x = axis.x.subarray(from);
  const trend = from === 0 ? whole : estimateTrend(x, floor.y.subarray(from), loadFrom(axis, from));
  if (trend === null) {
    return { regime: { from: 0, kind: 'whole' }, x: axis.x, y: whole.adjusted, trend: whole };
  }
  return { regime, x, y: trend.adjusted, trend };
};

/** The class of growth that is not (or no longer) there. */
const classOfNoGrowth = (
  floor: Floor,
  axis: Axis,
  found: { readonly whole: Trend; readonly jumped: boolean },
  limitBytes: number,
): LeakClass => {
  const { whole, jumped } = found;
  const blind = axis.load === null ? null : estimateTrend(floor.x, floor.y, null);
  if (blind !== null && isSignificant(blind, limitBytes)) return 'load-growth';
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
/** A next jump to this share of the limit is the last: no two are of the same height. */
const NEXT_SHARE = 0.95;

/** True when less than half a step of the whole climb is left once the load is taken off, as with a canary's traffic. */
const areStepsOfLoad = ({ height }: Staircase, { adjusted }: Trend): boolean =>
  quantile(adjusted, 0.9) - quantile(adjusted, 0.1) < height / 2;

/** A staircase that is still climbed: memory stands on its last step, and the next one is not long overdue. */
const liveStaircase = (floor: Floor, whole: Trend, limitBytes: number): Staircase | null => {
  const least = 0.01 * limitBytes;
  // An account of the load blurs steps that are no matter of it, so the floor comes first.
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

/** The trend of a staircase is the mean climb over whole stairs. */
const presentStairs = ({ x }: Axis, whole: Trend, stairs: Staircase): Present => ({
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

/** How far memory usually peaks above the floor lately: the load's swing and collections. */
const usualPeak = (floor: Floor, adjusted: Float64Array, from: number): number => {
  const above = floor.peak.map((peak, i) => peak + at(floor.y, i) - at(adjusted, i)).subarray(from);
  return Math.max(0, quantile(above, 0.85));
};

/** The highest that memory has been lately, bytes. */
const lateHigh = ({ peak, y }: Floor, from: number): number => {
  let highest = 0;
  for (let i = from; i < y.length; i += 1) highest = Math.max(highest, at(peak, i) + at(y, i));
  return highest;
};

/** Standard deviation of what the load adds to the floor, bytes. */
const swing = ({ load, loadEffect }: Axis): number =>
  load === null ? 0 : loadEffect * Math.sqrt(mean(load.map((value) => value * value)));

/** Assesses a floor of at least `leastPoints` points; `null` when it has fewer. */
export const assess = (floor: Floor, options: AssessOptions): Assessment | null => {
  const { limitBytes, age, leastPoints } = options;
  const n = floor.x.length;
  if (n < leastPoints) return null;
  const axis = chooseAxis(floor);
  const whole = estimateTrend(axis.x, floor.y, loadFrom(axis, 0));
  if (whole === null) return null;
  const shape = judgeShape(axis.x, whole.adjusted);
  const stairs = liveStaircase(floor, whole, limitBytes);
  const present =
    stairs === null
      ? presentTrend(floor, axis, whole, shape.regime)
      : presentStairs(axis, whole, stairs);
  const { trend, regime } = present;
  const peak = usualPeak(floor, stairs === null ? whole.adjusted : floor.y, regime.from);
  // A floor that levels off is safe only where the peaks fit above it.
  const saturation = judgeSaturation(present.x, present.y, limitBytes - peak);
  const persistence = judgePersistence(present.x, present.y);
  const classOfTrend = (): LeakClass =>
    isSignificant(trend, limitBytes)
      ? classOfGrowth(axis, shape.jumped, { saturation, persistence })
      : classOfNoGrowth(floor, axis, { whole, jumped: shape.jumped }, limitBytes);
  const classification = stairs === null ? classOfTrend() : 'staircase';
  const isLeak = LEAK_CLASSES.has(classification);
  const late = isLeak ? atItsEnd(present.x, trend) : trend;
  // Who stands on a stair is as high as it is, wherever the line through all stairs may be.
  const floorBytes =
    stairs === null
      ? late.level + late.slope * Math.max(0, age - at(floor.x, n - 1))
      : at(floor.y, n - 1);
  const headroomBytes = limitBytes - floorBytes - peak;
  const highBytes = lateHigh(floor, regime.from);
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
  // A bend too young to be judged alone is a reason to wait, not a class.
  const waits = stairs === null && shape.flattens;
  const risk =
    isLeak && !waits
      ? judgeRisk({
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
