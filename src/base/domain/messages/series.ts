// SPDX-License-Identifier: Apache-2.0
/** Values of one workload over time, for plots. No decision is based on them. */

import type { WorkloadName } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** The most points of a series that one query returns. */
export const MAX_POINTS = 300;
/** The most containers whose memory one query returns. */
export const MAX_CONTAINERS = 8;
/** Resolution at which requests are kept. */
export const REQUEST_STEP_MS = 10_000;

/**
 * What a line of a plot measures.
 * - `memory`: bytes.
 * - `rate`, `demand`, `forecast`: requests per second.
 * - `errors`: the fraction of requests that failed.
 * - `latency`: the 95th percentile of the request duration, in ms.
 * - `wanted`: the replicas that Homeostat sets or recommends.
 * - From `volume` on: see {@link DETECTOR_LINES}.
 */
export const LINE_QUANTITIES = [
  'memory',
  'rate',
  'errors',
  'latency',
  'demand',
  'forecast',
  'replicas',
  'wanted',
  'volume',
  'crashes',
  'logLines',
  'stuckCalls',
  'races',
  'lag',
] as const;

/** One of {@link LINE_QUANTITIES}. */
export type LineQuantity = (typeof LINE_QUANTITIES)[number];

/** A measure of a detector's evidence that is kept over time. */
export interface DetectorLine {
  readonly quantity: LineQuantity;
  readonly measure: string;
  /** The detector omits the measure when it has nothing to count. Otherwise a missing one is unknown. */
  readonly isZeroIfAbsent?: boolean;
}

/** For each detector whose failures do not show in requests: the line that shows them. */
export const DETECTOR_LINES: ReadonlyMap<string, DetectorLine> = new Map([
  ['VolumeFilling', { quantity: 'volume', measure: 'usedShare' }],
  ['CrashLoop', { quantity: 'crashes', measure: 'crashes', isZeroIfAbsent: true }],
  ['NewLogPattern', { quantity: 'logLines', measure: 'lines', isZeroIfAbsent: true }],
  ['Deadlock', { quantity: 'stuckCalls', measure: 'callsStuck' }],
  ['Race', { quantity: 'races', measure: 'pairs', isZeroIfAbsent: true }],
  ['StaleRead', { quantity: 'lag', measure: 'lagMs' }],
]);

/** Evenly spaced times: point `i` is at `fromMs + i * stepMs`. */
export interface Grid {
  readonly fromMs: UnixMs;
  readonly stepMs: number;
  readonly points: number;
}

/** One value for each point of a grid; `null` is a gap. */
export type Values = readonly (number | null)[];

/** One quantity over time. Only memory has the optional fields. */
export interface Line {
  readonly quantity: LineQuantity;
  readonly pod?: string | undefined;
  readonly podUid?: string | undefined;
  readonly container?: string | undefined;
  readonly limitBytes?: number | undefined;
  readonly values: Values;
}

/** Lines on one grid. A line without any value is omitted. */
export interface Series extends Grid {
  readonly lines: readonly Line[];
  /** When rollouts of the workload began within the grid, oldest first. */
  readonly rolloutsMs?: readonly UnixMs[];
}

/** Asks for the series of a workload. */
export interface SeriesQuery extends Grid {
  readonly workload: WorkloadName;
  /** Memory of these pods only; by default, of the containers that use the most. */
  readonly podUids?: readonly string[] | undefined;
}

/** The times of the points. */
export const timesOf = ({ fromMs, stepMs, points }: Grid): readonly UnixMs[] =>
  Array.from({ length: points }, (_, index) => fromMs + index * stepMs);

/** The time of the last point. */
export const endOf = ({ fromMs, stepMs, points }: Grid): UnixMs => fromMs + (points - 1) * stepMs;

/** Builds the field `rolloutsMs` from the times that fall within a grid. The field is omitted if none does. */
export const rolloutsIn = (grid: Grid, timesMs: Iterable<UnixMs>): Pick<Series, 'rolloutsMs'> => {
  const rolloutsMs = [...new Set(timesMs)]
    .filter((ms) => ms >= grid.fromMs && ms < endOf(grid) + grid.stepMs)
    .sort((a, b) => a - b);
  return rolloutsMs.length === 0 ? {} : { rolloutsMs };
};

/** Returns whether a line has any value. */
export const hasValues = ({ values }: Pick<Line, 'values'>): boolean =>
  values.some((value) => value !== null);

/**
 * The finest grid that covers a period. Its step is `minStepMs` times a power of two and its points are multiples of
 * the step, so the grid of a longer period can be filled from that of a shorter one.
 */
export const gridOver = (
  fromMs: UnixMs,
  untilMs: UnixMs,
  { minStepMs, maxPoints }: { readonly minStepMs: number; readonly maxPoints: number },
): Grid => {
  for (let stepMs = minStepMs; ; stepMs *= 2) {
    const first = Math.floor(fromMs / stepMs);
    const points = Math.max(1, Math.floor(untilMs / stepMs) - first + 1);
    // The negated comparison also ends the loop if `points` is NaN.
    if (!(points > maxPoints)) return { fromMs: first * stepMs, stepMs, points };
  }
};

const meanOf = (values: Values): number | null => {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0) / known.length;
};

/** Moves a series to another grid. Each new point is the mean of the old points whose time step overlaps its step. */
export const resample = (series: Series, { fromMs, stepMs, points }: Grid): Series => {
  const grid = { fromMs, stepMs, points };
  const position = (timeMs: UnixMs): number =>
    Math.max(0, (timeMs - series.fromMs) / series.stepMs);
  const ranges = timesOf(grid).map((timeMs) => [
    Math.floor(position(timeMs)),
    Math.ceil(position(timeMs + stepMs)),
  ]);
  const lines = series.lines.map((line) => ({
    ...line,
    values: ranges.map(([first, end]) => meanOf(line.values.slice(first, end))),
  }));
  return { ...grid, lines: lines.filter(hasValues) };
};

/** Identifies a line across queries. */
export const lineKey = ({ quantity, podUid = '', container = '' }: Line): string =>
  `${quantity}/${podUid}/${container}`;

/** Fills the gaps of a series from an earlier one, which may have pods and periods that the operator no longer has. */
export const fillFrom = (latest: Series, earlier: Series | null): Series => {
  if (earlier === null) return latest;
  const lines = new Map(resample(earlier, latest).lines.map((line) => [lineKey(line), line]));
  for (const line of latest.lines) {
    const before = lines.get(lineKey(line))?.values;
    const values = line.values.map((value, index) => value ?? before?.[index] ?? null);
    lines.set(lineKey(line), { ...line, values });
  }
  const rollouts = [...(earlier.rolloutsMs ?? []), ...(latest.rolloutsMs ?? [])];
  return { ...latest, lines: [...lines.values()], ...rolloutsIn(latest, rollouts) };
};
