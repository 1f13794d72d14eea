// SPDX-License-Identifier: Apache-2.0
/** Builds the evidence about a heap. The time to OOM stands for the time until the pod fails. */

import { z } from 'zod';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { wholeMib, wholePercent } from '../../base/domain/text/format.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { AT_LEVEL, bytesPerMsOf, demandBytesAt, type Growth, isLevel } from './growth.ts';
import { evidenceOfPace, type Pace } from './pace.ts';
import { strainOf, usualWork, type Work } from './work.ts';

/** Where a pod of a template has thrashed or exited. */
export const failureSchema = z.object({
  plateauBytes: z.number().positive(),
  /** See `demandBytesAt`. */
  demandBytes: z.number().positive(),
  atMs: z.number(),
  hasExited: z.boolean(),
  isProven: z.boolean(),
});
export type HeapFailure = z.output<typeof failureSchema>;

export interface GrownRun {
  readonly trend: Evidence;
  readonly growth: Growth;
  readonly gauge: GaugeView;
  readonly neededMs: number;
  readonly nowMs: UnixMs;
}

/** No two runs fail at the same point. */
const SAFE_SHARE = 0.95;
/** A forecast fires within this many times the needed time, which leaves some for an approver. */
const FIRES_WITHIN = 4;

/** Only these measures of the trend are kept: its verdicts, such as a plateau, are refuted. */
const FACTS = [
  'limitBytes',
  'restartCount',
  'ageMs',
  'resolutionMs',
  'originalLimitBytes',
  'lowestFloorBytes',
];

export const heapEvidence = (
  { trend, gauge, neededMs, nowMs }: Omit<GrownRun, 'growth'>,
  found: Pick<Pace, 'bytesPerMs' | 'fromMs' | 'leftMs'> & { summary: string; horizonMs?: number },
  more: Evidence['measures'],
): Evidence => {
  const measures = {
    ...Object.fromEntries(Object.entries(trend.measures).filter(([name]) => FACTS.includes(name))),
    ...more,
    // The wording of a confirmed trend would claim that the limit is about to be reached.
    confirmations: 0,
    replacementMs: neededMs / 2,
  };
  const pace = { ...found, floorBytes: gauge.newestValue, points: gauge.samples };
  const known = { ...trend, measures, newestSampleMs: gauge.newestSampleMs };
  return evidenceOfPace(known, pace, { horizonMs: neededMs, ...found, nowMs });
};

const evidenceOf = (run: GrownRun, summary: string, leftMs: number, more: Evidence['measures']) => {
  const { bytes: lowestFloorBytes, atMs } = run.growth.low;
  const found = { summary, leftMs, bytesPerMs: bytesPerMsOf(run.growth), fromMs: Math.round(atMs) };
  return heapEvidence(run, found, { ...more, lowestFloorBytes });
};

const changesText = (before: Work, now: Work): string => {
  const { isBusier, isSlower, isFailing } = strainOf(before, now);
  const millicores = ({ cores = 0 }: Work): string => `${Math.round(1_000 * cores)}m`;
  const latency = ({ latencyMs = 0 }: Work): string => `${Math.round(latencyMs)} ms`;
  return [
    ...(isBusier ? [`it uses ${millicores(now)} of CPU instead of ${millicores(before)}`] : []),
    ...(isSlower ? [`requests take ${latency(now)} instead of ${latency(before)}`] : []),
    ...(isFailing ? [`${wholePercent(now.errorShare ?? 0)} of its requests fail`] : []),
  ].join(' and ');
};

export const thrashingEvidence = (
  run: GrownRun,
  { now, isProven, sinceMs }: { now: Work; isProven: boolean; sinceMs: UnixMs },
): Evidence => {
  const { high, work } = run.growth;
  const summary = `memory has grown to ${wholeMib(high.bytes)} and stopped, and now ${changesText(usualWork(work), now)}, as when a leak has filled the heap`;
  const measures = { fullHeapBytes: high.bytes, thrashingMs: run.nowMs - sinceMs };
  // The restart is due, but an approval still comes in time.
  return evidenceOf(run, summary, run.neededMs, {
    ...measures,
    ...(!isProven && { unprovenThrashing: 1 }),
  });
};

/** Predicts when a run gets as far as a failed one. `null`: not soon, or it has stopped at a lower level. */
export const forecastEvidence = (run: GrownRun, failure: HeapFailure): Evidence | null => {
  const { growth, gauge, neededMs, nowMs } = run;
  const { plateauBytes, demandBytes, hasExited } = failure;
  const isLower = Math.min(growth.high.bytes, gauge.newestValue) < AT_LEVEL * plateauBytes;
  if (isLower && isLevel(growth, gauge.newestSampleMs - neededMs / 2)) return null;
  const leftBytes = SAFE_SHARE * demandBytes - demandBytesAt(growth, nowMs);
  const leftMs = Math.max(0, leftBytes) / bytesPerMsOf(growth);
  if (!(leftMs < FIRES_WITHIN * neededMs)) return null;
  const summary = `memory grows as in an earlier run, which ${hasExited ? 'exited with an error' : 'degraded'} after its heap had filled at ${wholeMib(plateauBytes)}; the same is expected in about ${humanDuration(leftMs)}`;
  return evidenceOf(run, summary, leftMs, { fullHeapBytes: plateauBytes });
};
