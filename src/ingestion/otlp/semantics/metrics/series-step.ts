// SPDX-License-Identifier: Apache-2.0
/**
 * What a point of a counter means beside the one before it.
 * Source: OpenTelemetry metrics data model, "Resets and gaps" and "Overlap".
 */

/** Start and time of a point, as halves of nanoseconds since the epoch; a start of 0 is not known. */
export interface PointTimes {
  readonly startLo: number;
  readonly startHi: number;
  readonly timeLo: number;
  readonly timeHi: number;
}

/** What is remembered of the newest point of a series. */
export interface LastPoint extends PointTimes {
  /** The sender said that it has no value any more. */
  readonly isClosed: boolean;
}

/**
 * - `first`: the first one met, with a true start: it counts in full.
 * - `baseline`: the first one of unknown start, or after a gap that the sender told of: later ones
 *   are compared with it.
 * - `delta`, `restart`: counts in full, since the point before or since its own start.
 * - `difference`: what it is more than the one before; less means a reset.
 * - `late`: it is not newer than the one before, and was counted then.
 * - `overlap`: a second writer with an older start; `overlapBaseline`: one with a younger start,
 *   which is followed from here. Their counts are never added up.
 */
export type SeriesStep =
  | 'first'
  | 'baseline'
  | 'delta'
  | 'restart'
  | 'difference'
  | 'late'
  | 'overlap'
  | 'overlapBaseline';

const isBefore = (lo: number, hi: number, thanLo: number, thanHi: number): boolean =>
  hi < thanHi || (hi === thanHi && lo < thanLo);

/** True when the start is known and lies before the time. */
const hasTrueStart = ({ startLo, startHi, timeLo, timeHi }: PointTimes): boolean =>
  (startLo | startHi) !== 0 && isBefore(startLo, startHi, timeLo, timeHi);

/**
 * True when a newer value comes from a process that began before the one that spoke last: two processes
 * write one series, such as preforked workers, and this is not the youngest.
 */
export const comesFromOlderProcess = (last: LastPoint | undefined, point: PointTimes): boolean =>
  last !== undefined &&
  (point.startLo | point.startHi) !== 0 &&
  isBefore(point.startLo, point.startHi, last.startLo, last.startHi) &&
  isBefore(last.timeLo, last.timeHi, point.timeLo, point.timeHi);

/** Says what a cumulative point means. */
export const cumulativeStep = (last: LastPoint | undefined, point: PointTimes): SeriesStep => {
  if (last === undefined) return hasTrueStart(point) ? 'first' : 'baseline';
  if (!isBefore(last.timeLo, last.timeHi, point.timeLo, point.timeHi)) return 'late';
  if ((point.startLo | point.startHi) !== 0 && (last.startLo | last.startHi) !== 0) {
    if (isBefore(point.startLo, point.startHi, last.startLo, last.startHi)) return 'overlap';
    if (!isBefore(point.startLo, point.startHi, last.timeLo, last.timeHi)) return 'restart';
    if (isBefore(last.startLo, last.startHi, point.startLo, point.startHi))
      return 'overlapBaseline';
  }
  return last.isClosed ? 'baseline' : 'difference';
};

/** Says what a delta point means. */
export const deltaStep = (last: LastPoint | undefined, point: PointTimes): SeriesStep =>
  last !== undefined && !isBefore(last.timeLo, last.timeHi, point.timeLo, point.timeHi)
    ? 'late'
    : 'delta';
