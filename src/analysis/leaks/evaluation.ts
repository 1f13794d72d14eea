// SPDX-License-Identifier: Apache-2.0
/** Combines a container's evaluations at several resolutions, and updates them as time passes. */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import type { MemorySource } from '../windows/memory-source.ts';

/** An evaluation stops firing once memory is this fraction of the limit below its baseline. */
const FALLEN_SHARE = 0.03;

/** One container at one moment, at all resolutions. */
export interface ContainerSnapshot {
  readonly fine: ContainerView;
  /** Ordered by increasing window length. */
  readonly coarse: readonly ContainerView[];
  readonly source: MemorySource | null;
  readonly nowMs: UnixMs;
  readonly neededMs: number;
}

export interface Evaluation {
  readonly atMs: UnixMs;
  readonly evidence: Evidence;
}

export const measureOf = ({ measures }: Evidence, name: string): number =>
  measures[name] ?? Number.NaN;

export const isUnknown = (evaluation: Evaluation | null): boolean =>
  evaluation === null || evaluation.evidence.classification === 'unknown';

/** Time until the evidence requires action; zero or negative: now. */
export const untilActMs = ({ evidence, atMs }: Evaluation, nowMs: UnixMs): number =>
  measureOf(evidence, 'lower80TimeToOomMs') - (nowMs - atMs) - measureOf(evidence, 'horizonMs');

/** The longest pause between evaluations: `LONG_PAUSE` buckets, or `QUIET_PAUSE_MS` while nothing fires. */
const LONG_PAUSE = 8;
const QUIET_PAUSE_MS = 1_800_000;
/** A pause may last this fraction of the observed and of the remaining time, and use as much of the headroom. */
const PAUSE_SHARE = 0.25;

/** Returns after how many buckets to evaluate again, given the current memory usage `bytes`. */
export const pauseBuckets = (
  evaluation: Evaluation,
  resolutionMs: number,
  bytes: number,
): number => {
  const { evidence, atMs } = evaluation;
  if (measureOf(evidence, 'lower80TimeToOomMs') < 12 * resolutionMs) return 1;
  const isSettled = evidence.firing || measureOf(evidence, 'confirmations') === 0;
  const hasHeadroom =
    measureOf(evidence, 'limitBytes') - bytes >
    (1 - PAUSE_SHARE) * measureOf(evidence, 'headroomBytes');
  if (isUnknown(evaluation) || !isSettled || !hasHeadroom) return 2;
  const safeMs = PAUSE_SHARE * Math.min(untilActMs(evaluation, atMs), measureOf(evidence, 'ageMs'));
  const longest = Math.max(LONG_PAUSE, evidence.firing ? 0 : QUIET_PAUSE_MS / resolutionMs);
  return safeMs > 2 * resolutionMs ? Math.min(longest, safeMs / resolutionMs) : 2;
};

/** Chooses the most urgent firing evaluation, or else that of the longest window with a verdict. */
export const chooseEvaluation = (
  evaluations: readonly Evaluation[],
  nowMs: UnixMs,
): Evaluation | undefined => {
  let soonest: Evaluation | undefined;
  let longest: Evaluation | undefined;
  for (const evaluation of evaluations) {
    if (!isUnknown(evaluation)) longest = evaluation;
    if (!evaluation.evidence.firing) continue;
    if (soonest === undefined || untilActMs(evaluation, nowMs) < untilActMs(soonest, nowMs)) {
      soonest = evaluation;
    }
  }
  return soonest ?? longest ?? evaluations[0];
};

/** Stops an evaluation from firing when memory is below its baseline: either memory or the load has fallen since. */
export const unlessFallen = (
  evaluation: Evaluation,
  { newestValue, newestSampleMs }: GaugeView,
): Evaluation => {
  const { evidence, atMs } = evaluation;
  if (!evidence.firing) return evaluation;
  const [floor, limit] = [measureOf(evidence, 'floorBytes'), measureOf(evidence, 'limitBytes')];
  // Memory also dips below the baseline after a collection, by less than it peaks: the baseline is a low quantile.
  const peak = limit - floor - measureOf(evidence, 'headroomBytes');
  // The baseline was extrapolated to the time of the analysis, and a sample from Prometheus can be over a minute older.
  const sinceBytes =
    (Math.max(0, atMs - newestSampleMs) / 1_000) *
    (measureOf(evidence, 'slopeBytesPerSecond') || 0);
  if (newestValue + sinceBytes >= floor - Math.max(FALLEN_SHARE * limit, peak / 2))
    return evaluation;
  return { ...evaluation, evidence: { ...evidence, firing: false } };
};

/**
 * Advances the countdown of a firing evaluation only as far as memory has actually grown: a full cache gets no closer
 * to the limit, whatever its trend. Staircases are exempt, because they are flat between steps.
 */
export const adjustedToGrowth = (
  evaluation: Evaluation,
  { newestValue, newestSampleMs }: GaugeView,
): Evaluation => {
  const { evidence, atMs } = evaluation;
  if (!evidence.firing || evidence.classification === 'staircase') return evaluation;
  const risenBytes = newestValue - measureOf(evidence, 'floorBytes');
  const atFloorMs =
    newestSampleMs - (1_000 * risenBytes) / measureOf(evidence, 'slopeBytesPerSecond');
  return atFloorMs > atMs ? { evidence, atMs: atFloorMs } : evaluation;
};

/** Subtracts the elapsed time from the predicted times to OOM. */
export const asOfNow = (
  { evidence, atMs }: Evaluation,
  { newestSampleMs }: GaugeView,
  nowMs: UnixMs,
): Evidence => {
  if (nowMs === atMs || evidence.classification === 'unknown') return evidence;
  const measures = { ...evidence.measures };
  for (const name of Object.keys(measures)) {
    if (!name.endsWith('TimeToOomMs')) continue;
    measures[name] = Math.max(0, measureOf(evidence, name) - (nowMs - atMs));
  }
  return { ...evidence, newestSampleMs, measures };
};

export const isDue = (evidence: Evidence): boolean =>
  evidence.firing && measureOf(evidence, 'lower80TimeToOomMs') < measureOf(evidence, 'horizonMs');

export const withMeasures = (evidence: Evidence, more: Evidence['measures']): Evidence => ({
  ...evidence,
  measures: { ...evidence.measures, ...more },
});
