// SPDX-License-Identifier: Apache-2.0
/**
 * Estimates when a workload lost its last Ready pod, for `status.harm`. That pod may be gone, and a trigger fires only
 * later. A *gap* is a time in which the counts of Ready replicas show none.
 */

import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** Without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
export const STEADY_MS = 15_000;

type Counts = NonNullable<Evidence['replicas']>;

/** Finds the start of the present gap. `isStartSeen` is false if the counts already begin with it. */
const presentGapIn = (counts: Counts) => {
  if (counts.at(-1)?.ready !== 0) return undefined;
  const timeAt = (index: number): UnixMs => Date.parse(counts[index]?.time ?? '');
  const zeroIndexes = counts.flatMap(({ ready }, index) => (ready === 0 ? index : []));
  // Go back to the last zero that follows a steady time with Ready pods. A pod that was Ready for less than STEADY_MS
  // between two zeros does not end the gap. The count after `previousZero` is when a pod became Ready.
  const start = zeroIndexes.findLast((index, position) => {
    const previousZero = zeroIndexes[position - 1];
    return previousZero === undefined || timeAt(index) - timeAt(previousZero + 1) >= STEADY_MS;
  });
  return start === undefined ? undefined : { sinceMs: timeAt(start), isStartSeen: start > 0 };
};

/**
 * Returns when a pod stopped serving. A pod that has been not Ready since about its creation never served. It gives
 * `[]`, which `flatMap` drops.
 */
const servedUntilMs = ({ notReadySinceMs = 0, createdAtMs }: PodFacts): UnixMs | [] =>
  notReadySinceMs - createdAtMs >= STEADY_MS ? notReadySinceMs : [];

export interface DownFacts {
  readonly pods: readonly PodFacts[];
  /** The Ready replicas over time; empty without the trigger `unavailable`. */
  readonly counts: Counts;
  readonly onsetMs: UnixMs;
  /** The previous pass over the Incident found a Ready pod. */
  readonly wasServing: boolean;
}

/**
 * Estimates when the last Ready pod was lost. It prefers the start of the gap, then what the last pass saw, and then
 * the times of the pods.
 */
export const downSinceMs = (
  { pods, counts, onsetMs, wasServing }: DownFacts,
  nowMs: UnixMs,
): UnixMs => {
  const gap = presentGapIn(counts);
  // -Infinity if none of the present pods has served.
  const lostMs = Math.max(...pods.flatMap(servedUntilMs));
  // Replicas are counted only every few seconds, while a pod has the exact time. So the pod's time is used if it is
  // shortly before the start of the gap.
  if (gap?.isStartSeen)
    return gap.sinceMs - lostMs < STEADY_MS ? Math.min(lostMs, gap.sinceMs) : gap.sinceMs;
  // The last pass found a Ready pod and the counts show no gap yet, so the pod was lost just now.
  if (wasServing && gap === undefined) return nowMs;

  // The start was not seen. If no present pod has ever served, take the onset, or the oldest pod's creation if later.
  const oldestPodMs = Math.min(...pods.map(({ createdAtMs }) => createdAtMs));
  const fallbackMs = pods.length > 0 ? Math.max(onsetMs, oldestPodMs) : onsetMs;
  const estimateMs = Number.isFinite(lostMs) ? lostMs : fallbackMs;
  return Math.min(estimateMs, gap?.sinceMs ?? nowMs);
};
