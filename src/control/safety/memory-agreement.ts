// SPDX-License-Identifier: Apache-2.0
/**
 * Whether metrics.k8s.io confirms the leak that telemetry reports. It does if the container was OOM-killed in that time,
 * or if, over enough recent samples, both sources show the same trend and the same recent level.
 *
 * Single samples are never compared: the sources sample at different instants, and a garbage-collected heap differs
 * widely between two instants. Every allowance for noise comes from metrics.k8s.io, so a sender cannot widen it.
 */

import { isStopgap } from '../../base/domain/actions/action-traits.ts';
import type { CorroborationSeries, Plan } from '../../base/domain/actions/healing.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { hasPassedLimit, needsRoom } from '../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import { at } from '../../theory/series/element.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import { median } from '../../theory/series/quantile.ts';
import { maxStalenessMs } from './evidence-age.ts';

/** The fewest samples that can show growth. */
export const MIN_POINTS = 3;
/** However seldom metrics.k8s.io changes, an older sample says nothing about the present. */
const MAX_AGE_MS = 300_000;
/** The rates of growth may differ by this factor. */
const RATE_FACTOR = 2;
/** Noise is so many standard errors of a rate. */
const NOISE = 2;
/** The recent level of telemetry may be this fraction outside the range of the last samples of metrics.k8s.io. */
const LEVEL = { tolerance: 0.2, samples: 8 };

/** Both sources at the times of the samples of metrics.k8s.io, oldest first. */
type Compared = Readonly<Record<'timesMs' | 'measured' | 'reported', Float64Array>>;

/** So much growth is more than half of what the detector needs, so a sender gains nothing by a longer history. */
const ENOUGH = { shareOfLimit: 0.02, ms: 3_600_000 } as const;

/** The time that the samples of metrics.k8s.io must cover. A leak of days may not leave time for half of its window. */
export const requiredSpanMs = ({ window, measures }: Evidence): number => {
  const { limitBytes = 0, slopeBytesPerSecond = 0 } = measures;
  const growthMs = (1_000 * ENOUGH.shareOfLimit * limitBytes) / slopeBytesPerSecond;
  const halfMs = (window.toMs - window.fromMs) / 2;
  return growthMs > 0 ? Math.min(halfMs, Math.max(ENOUGH.ms, growthMs)) : halfMs;
};

/** @param allMs the times of all samples, also of those that telemetry does not cover */
const tooLittle = (
  { timesMs }: Compared,
  allMs: Float64Array,
  evidence: Evidence,
  nowMs: UnixMs,
): string | null => {
  // A sender must not choose by its gaps which samples it is compared with.
  if (timesMs.length < Math.max(MIN_POINTS, allMs.length / 2))
    return `only ${timesMs.length} of ${allMs.length} samples from metrics.k8s.io can be compared with telemetry; at least ${MIN_POINTS} and at least half are required`;
  const [newestMs, comparedMs] = [at(allMs, allMs.length - 1), at(timesMs, timesMs.length - 1)];
  const spanMs = comparedMs - at(timesMs, 0);
  if (spanMs < requiredSpanMs(evidence))
    return `the samples from metrics.k8s.io span ${humanDuration(spanMs)}, at least ${humanDuration(requiredSpanMs(evidence))} is needed`;
  const sampleIntervalMs = median(allMs.subarray(1).map((timeMs, i) => timeMs - at(allMs, i)));
  const freshMs = Math.min(MAX_AGE_MS, maxStalenessMs({ sampleIntervalMs }));
  if (nowMs - newestMs > freshMs)
    return `the newest sample from metrics.k8s.io is ${humanDuration(nowMs - newestMs)} old, the limit is ${humanDuration(freshMs)}`;
  return newestMs - comparedMs > maxStalenessMs(evidence)
    ? `the newest sample from metrics.k8s.io that can be compared is ${humanDuration(nowMs - comparedMs)} old`
    : null;
};

const trendsDiffer = ({ timesMs, measured, reported }: Compared): string | null => {
  const { slope, slopeError } = fitLine(timesMs, measured);
  const claimed = fitLine(timesMs, reported).slope;
  // Noise excuses a different rate only if metrics.k8s.io shows growth beyond that noise.
  const noise = slope > NOISE * slopeError ? NOISE * slopeError : 0;
  const [slowest, fastest] = [(slope - noise) / RATE_FACTOR, (slope + noise) * RATE_FACTOR];
  if (slope > 0 && claimed >= slowest && claimed <= fastest) return null;
  const perHour = (bytesPerMs: number): number => Math.round(bytesPerMs * 3_600_000);
  return `telemetry grows by ${perHour(claimed)} bytes per hour, metrics.k8s.io by ${perHour(slope)}: the rates must be within a factor of two`;
};

const levelsDiffer = ({ measured, reported }: Compared, { quantity }: Evidence): string | null => {
  // A process counts shared pages and no page cache, so it differs from its container by a constant.
  const offset =
    quantity === 'container.memory.working_set'
      ? 0
      : median(measured.map((bytes, i) => bytes - at(reported, i)));
  const claimed = median(reported.slice(-MIN_POINTS));
  const recent = measured.subarray(-LEVEL.samples);
  const [lowest, highest] = [Math.min(...recent), Math.max(...recent)];
  const level = claimed + offset;
  if (level >= (1 - LEVEL.tolerance) * lowest && level <= (1 + LEVEL.tolerance) * highest)
    return null;
  return `telemetry reports ${Math.round(claimed)} bytes where metrics.k8s.io reports ${Math.round(lowest)} to ${Math.round(highest)}, more than ${LEVEL.tolerance * 100} % apart`;
};

type Points = CorroborationSeries['points'];

/**
 * After an outage of the telemetry, most samples have no counterpart. They are then compared with the line that the
 * evidence claims, so none is left out, and a sender gains nothing by its gaps.
 */
const withGapsFilled = (all: Points, { measures, window }: Evidence): Points => {
  const { floorBytes, slopeBytesPerSecond, fullHeapBytes } = measures;
  const { length } = all.filter(({ telemetryBytes }) => telemetryBytes !== null);
  const hasGap = length >= MIN_POINTS && length < all.length / 2;
  // The line of a heap is not that of its container.
  if (!hasGap || !floorBytes || !slopeBytesPerSecond || fullHeapBytes !== undefined) return all;
  const last = all.findLastIndex(({ telemetryBytes }) => telemetryBytes !== null);
  const claimedAt = (timeMs: UnixMs): number =>
    floorBytes - (slopeBytesPerSecond * (window.toMs - timeMs)) / 1_000;
  return all.map((point, index) =>
    index > last
      ? point
      : { ...point, telemetryBytes: point.telemetryBytes ?? claimedAt(point.timeMs) },
  );
};

/** Its readings can be a minute old, in which a fast leak doubles. Room disrupts nothing, so this much is enough. */
const LAGGING_SHARE = 0.5;

/**
 * Returns the memory that metrics.k8s.io must show, if the plan rests on a level and not on a trend. That is so for
 * room, and for what follows when the original limit is passed.
 */
export const levelToConfirm = ({ step, diagnosis: { evidence } }: Plan): number | undefined => {
  const { floorBytes = Infinity, originalLimitBytes } = evidence.measures;
  if (isStopgap(step.action)) return needsRoom(evidence) ? LAGGING_SHARE * floorBytes : undefined;
  return hasPassedLimit(evidence) ? originalLimitBytes : undefined;
};

/** Says why the recent samples of metrics.k8s.io do not confirm a level; `null` if one of them does. */
export const levelDisagreement = (
  { points }: CorroborationSeries,
  bytes: number,
  nowMs: UnixMs,
): string | null => {
  const recent = points.filter(({ timeMs }) => nowMs - timeMs <= MAX_AGE_MS);
  if (recent.length === 0) return 'metrics.k8s.io has no recent sample';
  const highest = Math.max(...recent.map(({ independentBytes }) => independentBytes));
  return highest >= bytes
    ? null
    : `metrics.k8s.io reports at most ${wholeMib(highest)} so far, and must show ${wholeMib(bytes)}`;
};

/** Says why metrics.k8s.io does not confirm the evidence; `null` if it does. */
export const memoryDisagreement = (
  { quantity, points, oomKilledAtMs }: CorroborationSeries,
  evidence: Evidence,
  nowMs: UnixMs,
): string | null => {
  const isInWindow = (timeMs: UnixMs): boolean =>
    timeMs >= evidence.window.fromMs && timeMs <= nowMs;
  if (oomKilledAtMs !== null && isInWindow(oomKilledAtMs)) return null;
  if (quantity !== evidence.quantity)
    return `the evidence is about ${evidence.quantity}, but metrics.k8s.io was compared with ${quantity}`;
  const all = [...new Map(points.map((point) => [point.timeMs, point])).values()]
    .filter(({ timeMs }) => isInWindow(timeMs))
    .toSorted((a, b) => a.timeMs - b.timeMs);
  const both = withGapsFilled(all, evidence).filter(
    ({ telemetryBytes }) => telemetryBytes !== null,
  );
  const compared = {
    timesMs: Float64Array.from(both, ({ timeMs }) => timeMs),
    measured: Float64Array.from(both, ({ independentBytes }) => independentBytes),
    reported: Float64Array.from(both, ({ telemetryBytes }) => telemetryBytes ?? Number.NaN),
  };
  const allMs = Float64Array.from(all, ({ timeMs }) => timeMs);
  return (
    tooLittle(compared, allMs, evidence, nowMs) ??
    trendsDiffer(compared) ??
    levelsDiffer(compared, evidence)
  );
};
