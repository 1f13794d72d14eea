// SPDX-License-Identifier: Apache-2.0
/**
 * Checks a prediction against the samples themselves. A fitted trend runs ahead of them, and a bend widens its interval,
 * so by the prediction alone a cache that has just become full would lose its pods.
 */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { type ContainerSnapshot, type Evaluation, measureOf, untilActMs } from './evaluation.ts';
import { largestJumpBytes } from './hidden-peaks.ts';
import { EVEN, type Samples, samplesSince } from './pace.ts';
import { COUNTDOWN_STEP_MS, SPARE_SHARE } from './urgency.ts';

/** Noise makes the fastest of many rises look faster, so this fraction of the needed time is enough. */
const ENOUGH = 0.88;
/** Memory that has fallen by this fraction of the limit has peaks, which the samples may miss. */
const DROP_SHARE = 0.02;

/** cAdvisor samples at irregular times. Rounded to the starts of their buckets, a fast rise would seem to jump. */
const timedSamples = ({ buckets, firstSampleMs }: GaugeView, sinceMs: UnixMs): Samples => {
  const { x, y } = samplesSince(buckets, sinceMs);
  return { x: x.map((bucketMs) => firstSampleMs?.(bucketMs) ?? bucketMs), y };
};

interface MeasuredRise {
  /** From the newest sample to the limit, at the fastest rise over a replacement time. */
  readonly leftMs: number;
  /** The most by which memory outran that rise between two samples, as a fraction of the limit. */
  readonly jumpShare: number;
  readonly headroomBytes: number;
}

/** Ignores the first `skipMs` of the run. Returns `null` if the samples cannot tell, or leave less than `leastShare` of the limit. */
const measureRise = (
  { source, fine: { facts }, neededMs }: Pick<ContainerSnapshot, 'source' | 'fine' | 'neededMs'>,
  { skipMs = 0, leastShare = 2 * SPARE_SHARE } = {},
): MeasuredRise | null => {
  const { startedAtMs, memoryLimitBytes: limit } = facts;
  if (source === null || startedAtMs === null || limit === null) return null;
  const { newestValue, newestSampleMs } = source.gauge;
  const { x, y } = timedSamples(
    source.gauge,
    Math.max(startedAtMs + skipMs, newestSampleMs - 3 * neededMs),
  );
  let [high, fastest, jump] = [0, 0, 0];
  for (const [index, bytes] of y.entries()) {
    high = Math.max(high, bytes);
    if (high - bytes > DROP_SHARE * limit) return null;
    const from = x.findLastIndex((ms) => ms <= at(x, index) - neededMs / 2);
    if (from >= 0)
      fastest = Math.max(fastest, (bytes - at(y, from)) / (at(x, index) - at(x, from)));
  }
  for (let i = 1; i < x.length; i += 1)
    jump = Math.max(jump, at(y, i) - at(y, i - 1) - fastest * (at(x, i) - at(x, i - 1)));
  const headroom = limit - Math.max(high, newestValue);
  return fastest > 0 && headroom > leastShare * limit
    ? { leftMs: headroom / fastest, jumpShare: jump / limit, headroomBytes: headroom }
    : null;
};

/** With rarer samples, a job or a collection every minute looks like a straight line. */
export const MAX_INTERVAL_MS = 35_000;
/** Differences below this fraction of the limit are noise. */
export const NOISE_SHARE = 0.015;
/** A program loads at its start, faster than it grows later. Go fills about 97 % of its limit. */
const CLOSELY = { skipMs: 30_000, leastShare: 0.02 } as const;
/** A sample is overdue after this many intervals. Each waiting pod must be replaced before its samples are stale. */
const OVERDUE = 1.5;
/** Between cAdvisor, a scrape and a poll, even frequent samples get this old. A pod with a replacement can afford that. */
export const LATE_MS = 50_000;

/** A longer horizon than a steady leak of this rate gets allows for peaks from before the newest samples. */
export const hasPeaks = (due: Evidence): boolean => {
  const replacementMs = measureOf(due, 'replacementMs');
  const spareMs =
    (1_000 * (SPARE_SHARE + NOISE_SHARE) * measureOf(due, 'limitBytes')) /
    measureOf(due, 'slopeBytesPerSecond');
  return (
    due.classification === 'staircase' ||
    measureOf(due, 'horizonMs') > replacementMs + Math.max(replacementMs, spareMs || 0)
  );
};

/**
 * The time from now until a steady rise reaches the limit; `null`: it cannot be predicted closely.
 * @param due the evidence with which this container, or one like it, became due
 * @param lateMs an age of the newest sample that is never overdue
 */
export const steadyLeftMs = (
  fine: ContainerView,
  due: Evidence,
  nowMs: UnixMs,
  lateMs = 0,
): number | null => {
  const source = chooseMemorySource(fine, nowMs);
  const replacementMs = measureOf(due, 'replacementMs');
  const rise = measureRise({ source, fine, neededMs: 2 * replacementMs }, CLOSELY);
  if (source === null || rise === null || rise.jumpShare >= NOISE_SHARE) return null;
  const ageMs = nowMs - source.gauge.newestSampleMs;
  const overdueMs = OVERDUE * source.gauge.sampleIntervalMs + COUNTDOWN_STEP_MS;
  if (!(ageMs <= Math.max(lateMs, overdueMs))) return null;
  // In slow growth, much of the fastest rise is noise.
  const fastest = rise.headroomBytes / rise.leftMs;
  const noise = (0.01 * measureOf(due, 'limitBytes')) / replacementMs;
  const trend = measureOf(due, 'slopeBytesPerSecond') / 1_000;
  return rise.headroomBytes / Math.min(fastest, Math.max(trend, fastest - noise)) - ageMs;
};

/** Returns whether a rise stood still for one sample and then went on, as bursts do that are nearly in step with rare samples. */
export const hasSkipped = (fine: ContainerView, due: Evidence, nowMs: UnixMs): boolean => {
  const gauge = chooseMemorySource(fine, nowMs)?.gauge;
  if (gauge === undefined || gauge.sampleIntervalMs <= MAX_INTERVAL_MS) return false;
  const { y } = samplesSince(gauge.buckets, fine.facts.startedAtMs ?? nowMs);
  const usualBytes = (measureOf(due, 'slopeBytesPerSecond') * gauge.sampleIntervalMs) / 1_000;
  const rises = Array.from(y.subarray(1), (bytes, index) => (bytes - at(y, index)) / usualBytes);
  return (
    usualBytes > 2 * NOISE_SHARE * measureOf(due, 'limitBytes') &&
    rises.some(
      (rise, index) =>
        rise < EVEN && Math.min(rises[index - 1] ?? 0, rises[index + 1] ?? 0) > 1 - EVEN,
    )
  );
};

/** Jumps count within this time, and only once memory has passed this fraction of the limit: a program jumps while it loads. */
const JUMPS = { withinMs: 900_000, fromShare: 0.5 } as const;

/** Returns whether memory has recently left its course by more than noise, as with garbage collection or bursts. */
export const hasJumped = (fine: ContainerView, limitBytes: number, nowMs: UnixMs): boolean => {
  const gauge = chooseMemorySource(fine, nowMs)?.gauge;
  if (gauge === undefined) return false;
  const loadedMs = (fine.facts.startedAtMs ?? nowMs) + CLOSELY.skipMs;
  const { x, y } = timedSamples(gauge, Math.max(loadedMs, nowMs - JUMPS.withinMs));
  const from = y.findIndex((bytes) => bytes >= JUMPS.fromShare * limitBytes);
  if (from < 0) return false;
  const jumpBytes = largestJumpBytes({ x: x.subarray(from), y: y.subarray(from) });
  return jumpBytes > 2 * NOISE_SHARE * limitBytes;
};

/** The present rate is measured over this time or more, and allows for noise of this fraction of the limit. */
const PRESENT = { leastMs: 40_000, intervals: 2, noiseShare: 0.003 } as const;

/** The time from now until the limit at the rate of the newest samples; 0: they cannot tell. */
export const presentLeftMs = (fine: ContainerView, nowMs: UnixMs): number => {
  const [gauge, limit] = [chooseMemorySource(fine, nowMs)?.gauge, fine.facts.memoryLimitBytes];
  if (gauge === undefined || limit === null) return 0;
  const { newestValue, newestSampleMs, sampleIntervalMs } = gauge;
  const { x, y } = timedSamples(gauge, fine.facts.startedAtMs ?? nowMs);
  const lengthMs = Math.max(PRESENT.leastMs, PRESENT.intervals * sampleIntervalMs);
  const from = x.findLastIndex((ms) => ms <= at(x, x.length - 1) - lengthMs);
  if (from < 0) return 0;
  const risenBytes = Math.max(0, newestValue - at(y, from)) + PRESENT.noiseShare * limit;
  const tookMs = at(x, x.length - 1) - at(x, from);
  return ((limit - newestValue) * tookMs) / risenBytes - (nowMs - newestSampleMs);
};

/** Postpones an action that is due by one step of the countdown, if the samples leave the needed time. */
export const unlessSamplesLeaveTime = (
  evaluation: Evaluation,
  subject: ContainerSnapshot,
): Evaluation => {
  const { evidence, atMs } = evaluation;
  const dueInMs = untilActMs(evaluation, subject.nowMs);
  const canWait =
    evidence.firing &&
    dueInMs <= 0 &&
    evidence.classification !== 'staircase' &&
    // A longer horizon allows for peaks from before these samples.
    measureOf(evidence, 'horizonMs') <= subject.neededMs &&
    (measureRise(subject)?.leftMs ?? 0) > ENOUGH * subject.neededMs;
  return canWait ? { evidence, atMs: atMs - dueInMs + COUNTDOWN_STEP_MS } : evaluation;
};
