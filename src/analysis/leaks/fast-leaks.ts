// SPDX-License-Identifier: Apache-2.0
/**
 * Finds leaks that are too fast for the trend analysis. The rules say whether the newest samples show a leak, and when
 * it reaches the limit. Whether that is urgent is decided here, with the times of `urgency.ts`.
 */

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { hiddenPeaks } from './hidden-peaks.ts';
import { evidenceOfPace, type RecentMemory } from './pace.ts';
import { growsOnlyAsPageCache } from './page-cache.ts';
import { evidenceOfRepeat, type KilledRun, matchingPace } from './previous-runs.ts';
import { risingPeaks } from './rising-peaks.ts';
import { steadyRises } from './steady-rise.ts';
import { steadyLeadMs } from './urgency.ts';

interface FastLeakContext {
  readonly killedRun: KilledRun | null;
  readonly horizonMs: number;
  readonly leastBytesPerMs: number;
}

/** Returns firing evidence based on `known`; `null` if there is no such leak, or it can wait. */
export const urgentFastLeak = (
  known: Evidence,
  memory: RecentMemory,
  { killedRun, horizonMs, leastBytesPerMs }: FastLeakContext,
): Evidence | null => {
  const { resident, gauge, neededMs, nowMs } = memory;
  // Is it a leak?
  const repeat = killedRun && matchingPace(memory, killedRun);
  const steady = steadyRises(memory);
  const peaks = [risingPeaks(memory), hiddenPeaks(memory)].filter((pace) => pace !== null);
  // Is it urgent? A steady rise may be a cache, so it waits longest.
  if (killedRun && repeat && repeat.bytesPerMs >= leastBytesPerMs && repeat.leftMs <= horizonMs)
    return evidenceOfRepeat(known, repeat, { killedRun, horizonMs, nowMs });
  const leadMs = (fromMs: number) => steadyLeadMs(neededMs, nowMs - fromMs, gauge.sampleIntervalMs);
  const urgent =
    steady.find(({ leftMs, fromMs }) => leftMs < leadMs(fromMs)) ??
    peaks.find(({ leftMs }) => leftMs < neededMs);
  if (urgent === undefined || urgent.bytesPerMs < leastBytesPerMs) return null;
  if (resident !== null && growsOnlyAsPageCache(resident.buckets, urgent)) return null;
  const summary = `memory is higher than ever and rises fast; out of memory in about ${humanDuration(urgent.leftMs)}`;
  return evidenceOfPace(known, urgent, { summary, horizonMs: neededMs, nowMs });
};
