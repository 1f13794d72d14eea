// SPDX-License-Identifier: Apache-2.0
/** When a workload lost its last Ready pod. That pod may be gone, and a trigger fires only later. Pure. */

import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** Without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
export const STEADY_MS = 15_000;

type Counts = NonNullable<Evidence['replicas']>;

/** Finds the start of the present gap. `isSeen`: the counts begin before it. */
const gapIn = (counts: Counts) => {
  const timeAt = (index: number): UnixMs => Date.parse(counts[index]?.time ?? '');
  const gaps = counts.flatMap(({ ready }, index) => (ready === 0 ? index : []));
  const first = gaps.findLast(
    (index, at) => at === 0 || timeAt(index) - timeAt((gaps[at - 1] ?? 0) + 1) >= STEADY_MS,
  );
  return first === undefined || counts.at(-1)?.ready !== 0
    ? undefined
    : { sinceMs: timeAt(first), isSeen: first > 0 };
};

/** The condition of a pod that never served dates from its creation. */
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

export const downSinceMs = (
  { pods, counts, onsetMs, wasServing }: DownFacts,
  nowMs: UnixMs,
): UnixMs => {
  const [gap, lostMs] = [gapIn(counts), Math.max(...pods.flatMap(servedUntilMs))];
  // Replicas are counted every few seconds, and a pod has the exact time.
  if (gap?.isSeen)
    return gap.sinceMs - lostMs < STEADY_MS ? Math.min(lostMs, gap.sinceMs) : gap.sinceMs;
  if (wasServing && gap === undefined) return nowMs;
  const createdMs = Math.min(...pods.map(({ createdAtMs }) => createdAtMs));
  const estimateMs = [lostMs, Math.max(onsetMs, createdMs)].find(Number.isFinite) ?? onsetMs;
  return Math.min(estimateMs, gap?.sinceMs ?? nowMs);
};
