// SPDX-License-Identifier: Apache-2.0
/** Turns an assessment into the measures and the summary of evidence. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { mib } from '../../base/domain/text/format.ts';
import { studentTQuantile } from '../../theory/series/distributions.ts';
import type { Assessment } from './assess.ts';

export interface ReportContext {
  readonly facts: ContainerFacts;
  readonly limitBytes: number;
  readonly resolutionMs: number;
  readonly nowMs: UnixMs;
  readonly confirmations: number;
  /** Confirmations that evidence needs before it fires. */
  readonly needed: number;
}

export const trendMeasures = (
  found: Assessment,
  context: ReportContext,
): Record<string, number> => {
  const { trend, time } = found;
  const perSecond = 1_000 / context.resolutionMs;
  const reach = trend.slopeError * studentTQuantile(0.95, trend.freedom);
  const ms = (buckets: number): number => buckets * context.resolutionMs;
  return {
    slopeBytesPerSecond: trend.slope * perSecond,
    slopeLowBytesPerSecond: (trend.slope - reach) * perSecond,
    slopeHighBytesPerSecond: (trend.slope + reach) * perSecond,
    z: trend.z,
    floorBytes: found.floorBytes,
    lowestFloorBytes: found.lowestBytes,
    headroomBytes: found.headroomBytes,
    ttoMedianTimeToOomMs: ms(time.median),
    lower80TimeToOomMs: ms(time.lower80),
    upper80TimeToOomMs: ms(time.upper80),
    lower95TimeToOomMs: ms(time.lower95),
    upper95TimeToOomMs: ms(time.upper95),
    trendAgeMs: ms(found.trendAge),
  };
};

const EXPLANATIONS: Readonly<Record<Exclude<Assessment['classification'], 'unknown'>, string>> = {
  leak: 'the memory baseline rises steadily',
  'leak-per-request': 'the memory baseline rises with every request',
  staircase: 'the memory baseline rises in regular steps and never falls',
  'load-growth': 'memory follows the request rate and does not grow otherwise',
  warming: 'memory rises along a curve that levels off below the limit',
  'cache-bounded': 'memory has risen and levelled off',
  step: 'memory jumped once and does not grow by itself',
  noise: 'no lasting growth',
};

export const summarise = (found: Assessment, context: ReportContext): string => {
  const { classification, trend, time, risk } = found;
  const name = `${context.facts.ref.container}: `;
  if (classification === 'unknown') return `${name}not evaluated`;
  const what = name + EXPLANATIONS[classification];
  if (!classification.startsWith('leak') && classification !== 'staircase') return what;
  const hourly = (trend.slope * 3_600_000) / context.resolutionMs;
  const soonest = humanDuration(time.lower80 * context.resolutionMs);
  const middle = humanDuration(time.median * context.resolutionMs);
  const growth =
    `${what} by ${mib(hourly, 2)} an hour at ${mib(found.floorBytes, 2)} of ` +
    `${mib(context.limitBytes, 2)}; out of memory in about ${middle}, unlikely before ${soonest}`;
  if (risk === 'none') return `${growth}; too early to distinguish from a warm-up`;
  return context.confirmations >= context.needed
    ? growth
    : `${growth}; confirmed ${context.confirmations} of ${context.needed} times`;
};
