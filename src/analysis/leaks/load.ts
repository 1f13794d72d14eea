// SPDX-License-Identifier: Apache-2.0
/**
 * Separates growth from load. Memory that follows the load is no leak; memory that grows with every request is one,
 * even if it grows unevenly in time. Over less than a few days both can mimic a curve in time, so these models are
 * accepted only if they fit the baseline better than a bend or a curve.
 */
import { effectiveSampleSize, noiseAutocorrelation } from '../../theory/series/autocorrelation.ts';
import { at, mean } from '../../theory/series/element.ts';
import { fitLeastSquares } from '../../theory/series/least-squares.ts';
import { bayesianInformation, fitBentLine, fitSaturating } from '../../theory/series/shape.ts';
import type { Floor, Requests } from './floor.ts';

/** The axis on which the baseline is straightest, with the load as a covariate. */
export interface Axis {
  /** Time in buckets, or cumulative requests divided by their mean per bucket, so the unit is buckets in both cases. */
  readonly x: Float64Array;
  readonly perRequest: boolean;
  /** Requests per bucket minus their mean; `null` if they are not reported or explain nothing. */
  readonly load: Float64Array | null;
  /** Bytes per additional request per bucket; never negative. */
  readonly loadEffect: number;
  /** The load alone accounts for the growth. */
  readonly explainsGrowth?: true;
}

/** Coefficient of variation below which the load explains nothing. */
const EVEN_LOAD = 0.03;
/** Coefficient of variation below which time and cumulative requests are indistinguishable. */
const EVEN_CLOCK = 0.08;
/** Time constants of the competing curve as shares of the window. */
const TAUS = [0.15, 0.3, 0.6, 1.2] as const;
/** Lags in buckets at which memory may follow its load. */
const LAGS = [0, 0.5, 1, 1.5, 2, 3] as const;
/** Fraction of the baseline's variance that the load may leave unexplained and still account for the growth. */
const MAX_UNEXPLAINED = 0.02;
/** Fraction of the baseline's rise that may remain in the residuals. */
const MAX_RESIDUAL_RISE = 0.1;
/** Below this many requests per bucket, random bursts occur that memory does not follow individually. */
const FEW_REQUESTS = 30;
/** With so few requests, baseline and load are averaged over these numbers of points before the comparison. */
const SPANS = [1, 5, 11] as const;
/** BIC advantage that a load or per-request model needs over the best model in time alone. */
const BIC_MARGIN = 2;

/** Cumulative requests at each point, scaled to buckets. */
const requestClock = (x: Float64Array, requests: Float64Array, level: number): Float64Array => {
  const clock = new Float64Array(x.length);
  for (let i = 1; i < x.length; i += 1) {
    const step = at(x, i) - at(x, i - 1);
    const rate = (at(requests, i) + at(requests, i - 1)) / 2;
    clock[i] = at(clock, i - 1) + (step * rate) / level;
  }
  return clock.map((value) => value + at(x, 0));
};

interface ModelFit {
  readonly rss: number;
  readonly parameters: number;
  readonly residuals: Float64Array;
  readonly loadEffect: number;
}

/** Fits a line, a bent line and a curve over x, with or without the load. */
const shapesOver = (
  x: Float64Array,
  y: Float64Array,
  load: Float64Array | null,
): readonly ModelFit[] => {
  const extra = load === null ? [] : [load];
  const more = extra.length;
  const start = at(x, 0);
  const shifted = x.map((value) => value - start);
  const width = at(shifted, x.length - 1);
  const line = fitLeastSquares([new Float64Array(x.length).fill(1), shifted, ...extra], y);
  const bent = fitBentLine(x, y, Math.max(4, Math.floor(x.length / 12)), extra);
  const curve = fitSaturating(
    shifted,
    y,
    TAUS.map((tau) => tau * width),
    extra,
  );
  return [
    line && { ...line, parameters: 2 + more, loadEffect: more && at(line.coefficients, 2) },
    bent && { ...bent, parameters: 4 + more, loadEffect: more && at(bent.extra, 0) },
    curve && { ...curve, parameters: 3 + more, loadEffect: more && at(curve.extra, 0) },
  ].filter((each) => each !== null);
};

/** The values `lag` buckets earlier, by linear interpolation and clamped to the first. */
const lagged = (x: Float64Array, values: Float64Array, lag: number): Float64Array => {
  let before = 0;
  return x.map((point, i) => {
    const wanted = point - lag;
    while (before < i && at(x, before + 1) <= wanted) before += 1;
    if (wanted <= at(x, 0) || before === i) return at(values, before);
    const share = (wanted - at(x, before)) / (at(x, before + 1) - at(x, before));
    return at(values, before) + share * (at(values, before + 1) - at(values, before));
  });
};

/** Time constants, in points, for memory that follows its load gradually. */
const TIME_CONSTANTS = [1, 2, 4, 8] as const;

/** Exponential moving average with a time constant in points. */
const exponentialAverage = (values: Float64Array, constant: number): Float64Array => {
  const share = 1 - Math.exp(-1 / constant);
  let state = mean(values.subarray(0, Math.min(values.length, Math.ceil(constant))));
  return values.map((value) => {
    state += share * (value - state);
    return state;
  });
};

const areFew = ({ now }: Requests): boolean => mean(now) < FEW_REQUESTS;

/** The centred load, with the lag or smoothing that best fits the baseline together with a line. */
const betterLoad = (
  floor: Floor,
  requests: Requests,
): { readonly load: Float64Array; readonly scatter: number } | null => {
  const ones = new Float64Array(floor.x.length).fill(1);
  const series = [
    ...LAGS.map((lag) => lagged(floor.x, requests.now, lag)),
    requests.lately,
    ...(areFew(requests)
      ? TIME_CONSTANTS.map((constant) => exponentialAverage(requests.now, constant))
      : []),
  ];
  const variants = series.map((values) => {
    const level = mean(values);
    const load = values.map((value) => value - level);
    const scatter = Math.sqrt(mean(load.map((value) => value * value))) / level;
    const rss = fitLeastSquares([ones, floor.x, load], floor.y)?.rss ?? Number.POSITIVE_INFINITY;
    return { load, scatter, rss };
  });
  const [now] = variants;
  if (now === undefined || !(now.scatter > EVEN_LOAD)) return null;
  return variants.reduce((best, each) => (each.rss < best.rss ? each : best), now);
};

/** Fits the baseline by the load alone. */
const loadAlone = (y: Float64Array, load: Float64Array): ModelFit[] => {
  const fit = fitLeastSquares([new Float64Array(y.length).fill(1), load], y);
  return fit === null ? [] : [{ ...fit, parameters: 2, loadEffect: at(fit.coefficients, 1) }];
};

/** The rise of the line fitted to the values from `from` on. */
const riseOf = (x: Float64Array, values: Float64Array, from: number): number => {
  const part = x.subarray(from);
  const line = fitLeastSquares(
    [new Float64Array(part.length).fill(1), part],
    values.subarray(from),
  );
  return line === null
    ? Number.POSITIVE_INFINITY
    : at(line.coefficients, 1) * (at(part, part.length - 1) - at(part, 0));
};

/**
 * The load accounts for the growth if it explains nearly all of the baseline's variance and the residuals do not rise,
 * especially recently. Memory follows load with lag and smoothing, so a bend in time may fit better, but that is no
 * sign of a leak while the residuals stay flat.
 */
const accountsForGrowth = ({ x, y }: Floor, alone: ModelFit): boolean => {
  const level = mean(y);
  const total = mean(y.map((value) => (value - level) ** 2)) * y.length;
  if (!(alone.rss < MAX_UNEXPLAINED * total)) return false;
  const rise = riseOf(x, y, 0);
  const lately = Math.floor((2 * x.length) / 3);
  return [0, lately].every((from) => riseOf(x, alone.residuals, from) < MAX_RESIDUAL_RISE * rise);
};

/** Centred moving average. */
const smoothed = (values: Float64Array, span: number): Float64Array =>
  values.map((_, i) => {
    const reach = Math.min((span - 1) / 2, i, values.length - 1 - i);
    return mean(values.subarray(i - reach, i + reach + 1));
  });

/** Returns the load as an axis if it accounts for the growth after smoothing over one of `spans`. */
const loadBehindGrowth = (
  floor: Floor,
  load: Float64Array,
  spans: readonly number[],
): Axis | null => {
  for (const span of spans) {
    const lately = { ...floor, y: smoothed(floor.y, span) };
    const even = smoothed(load, span);
    const [only] = loadAlone(lately.y, even);
    if (only !== undefined && only.loadEffect > 0 && accountsForGrowth(lately, only)) {
      const { loadEffect } = only;
      return { x: floor.x, perRequest: false, load: even, loadEffect, explainsGrowth: true };
    }
  }
  return null;
};

/** Chooses time alone, unless load or cumulative requests explain the baseline clearly better. */
export const chooseAxis = (floor: Floor): Axis => {
  const { x, y, requests } = floor;
  const plain: Axis = { x, perRequest: false, load: null, loadEffect: 0 };
  const found = requests === null ? null : betterLoad(floor, requests);
  if (requests === null || found === null) return plain;
  const { load, scatter } = found;

  const byTime = shapesOver(x, y, null);
  const byLoad = shapesOver(x, y, load).filter((each) => each.loadEffect > 0);
  const alone = loadAlone(y, load).filter((each) => each.loadEffect > 0);
  const clock = scatter > EVEN_CLOCK ? requestClock(x, requests.now, mean(requests.now)) : null;
  const byClock = clock === null ? [] : shapesOver(clock, y, null).slice(0, 1);
  const all = [...byTime, ...byLoad, ...byClock];
  const least = all.reduce((best, each) => (each.rss < best.rss ? each : best), all[0] as ModelFit);
  const rho = noiseAutocorrelation(least.residuals, least.parameters);
  const neff = Math.max(6, effectiveSampleSize(x.length, rho));
  const score = ({ rss, parameters }: ModelFit): number =>
    bayesianInformation(rss, neff, parameters);
  const best = (some: readonly ModelFit[]): number => Math.min(...some.map(score));

  // A load that rises with time explains as much as time does. Prefer the load then, because memory that follows its
  // load is the normal case.
  const behind = loadBehindGrowth(floor, load, areFew(requests) ? SPANS : [1]);
  if (behind !== null) return behind;
  const [only] = alone;
  const others = Math.min(best(byTime), best(byLoad), best(byClock));
  if (only !== undefined && score(only) < others + BIC_MARGIN) {
    return { x, perRequest: false, load, loadEffect: only.loadEffect };
  }
  if (clock !== null && best(byClock) < Math.min(best(byTime), best(byLoad)) - BIC_MARGIN) {
    return { x: clock, perRequest: true, load: null, loadEffect: 0 };
  }
  const bestWithLoad = byLoad.find((each) => score(each) === best(byLoad));
  if (bestWithLoad === undefined || score(bestWithLoad) > best(byTime) - BIC_MARGIN) return plain;
  return { x, perRequest: false, load, loadEffect: bestWithLoad.loadEffect };
};
