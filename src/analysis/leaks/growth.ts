// SPDX-License-Identifier: Apache-2.0
/** The course of a container run whose memory has grown: from where, to which plateau, and with how much work. */

import { z } from 'zod';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { measureOf } from './evaluation.ts';
import { type Work, workSchema } from './work.ts';

const MAX_WORK_SAMPLES = 8;
/** As fractions of the limit: the growth from which a run is followed, and a new high. */
const [FOLLOWED_SHARE, STEP_SHARE] = [0.05, 0.01];
/** Growth can have filled a heap once it is this fraction of the limit, and this one of the memory. */
const FILLED = { ofLimit: 0.1, ofMemory: 0.25 } as const;
/** Memory is at a level while it has this fraction of it. */
export const AT_LEVEL = 0.85;
const NO_GROWTH: ReadonlySet<string> = new Set(['unknown', 'noise', 'step', 'load-growth']);

const point = z.object({ bytes: z.number(), atMs: z.number() });
export const growthSchema = z.object({
  /** The limit when it was first followed. A resize does not change a heap. */
  limitBytes: z.number().positive(),
  low: point,
  high: point,
  /** Samples from while the memory grew, spread over that time. */
  work: z.array(workSchema).max(MAX_WORK_SAMPLES),
});
export type Growth = z.output<typeof growthSchema>;

/** `null` unless the trend shows growth. */
export const growthIn = (evidence: Evidence, bytes: number, startedAtMs: UnixMs): Growth | null => {
  const limitBytes = measureOf(evidence, 'limitBytes');
  const lowBytes = measureOf(evidence, 'lowestFloorBytes');
  const risenBytes = bytes - lowBytes;
  const isGrowing =
    !NO_GROWTH.has(evidence.classification) &&
    measureOf(evidence, 'slopeLowBytesPerSecond') > 0 &&
    risenBytes > FOLLOWED_SHARE * limitBytes;
  if (!isGrowing) return null;
  const atMs = evidence.newestSampleMs;
  const tookMs = (1_000 * risenBytes) / measureOf(evidence, 'slopeBytesPerSecond');
  const low = { bytes: lowBytes, atMs: Math.min(atMs - 1, Math.max(startedAtMs, atMs - tookMs)) };
  return { limitBytes, low, high: { bytes, atMs }, work: [] };
};

export const isNewHigh = ({ high, limitBytes }: Growth, bytes: number): boolean =>
  bytes > high.bytes + STEP_SHARE * limitBytes;

/** Keeps the early samples above all: a runtime collects ever more often long before its heap is full. */
export const withWork = (samples: readonly Work[], work: Work): Work[] => [
  ...samples.slice(0, MAX_WORK_SAMPLES - 1),
  work,
];

export const growthMsOf = ({ low, high }: Growth): number => high.atMs - low.atMs;

export const bytesPerMsOf = (growth: Growth): number =>
  (growth.high.bytes - growth.low.bytes) / growthMsOf(growth);

export const mayHaveFilledHeap = ({ low, high, limitBytes }: Growth): boolean =>
  high.bytes - low.bytes >= Math.max(FILLED.ofLimit * limitBytes, FILLED.ofMemory * high.bytes);

/** Returns whether two new highs are overdue. */
export const isLevel = (growth: Growth, sampleMs: UnixMs): boolean =>
  (sampleMs - growth.high.atMs) * bytesPerMsOf(growth) > 2 * STEP_SHARE * growth.limitBytes;

/** What the memory would be by a time if it had grown on. Inside a heap that has its full size, a leak does. */
export const demandBytesAt = (growth: Growth, atMs: UnixMs): number =>
  growth.high.bytes + bytesPerMsOf(growth) * Math.max(0, atMs - growth.high.atMs);

/** Relates the time at which a pod began to fail to the beginning of its plateau. */
export const onsetOf = (growth: Growth, atMs: UnixMs) => {
  const [afterMs, growthMs] = [atMs - growth.high.atMs, growthMsOf(growth)];
  if (Math.abs(afterMs) <= Math.max(180_000, 0.1 * growthMs)) return 'AtPlateau';
  return Math.abs(afterMs) <= Math.max(1_800_000, 2 * growthMs) ? 'Soon' : 'Late';
};
