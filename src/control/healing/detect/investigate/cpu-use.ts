// SPDX-License-Identifier: Apache-2.0
/**
 * Finds frozen and unusually busy containers by their CPU time. A frozen process logs nothing and still accepts
 * connections, but uses no CPU.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { CpuClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { CpuHistory } from '../../../../base/domain/telemetry/telemetry.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { podRefOf } from './pod-logs.ts';

/**
 * A container is frozen if it uses no CPU for this long. The kubelet renews a sample every 10 to 20 s, and a faster
 * scrape may repeat it.
 */
const STILL_MS = 22_000;
/** Probes and callers notice a frozen process up to this much later. */
const NOTICED_MS = 60_000;
/** A container is busy if its CPU use has at least doubled, and has risen by this many cores. */
const BUSY_CORES = 0.05;

/** Returns whether any container is busy. `null`: one is busy now, but its use before the fault was not measured. */
const isBusy = (histories: readonly CpuHistory[]): boolean | null => {
  const risen = histories
    .map(({ cores }) => cores)
    .filter(({ before, now }) => now >= Math.max(2 * (before ?? 0), (before ?? 0) + BUSY_CORES));
  if (risen.length === 0) return false;
  return risen.some(({ before }) => before !== null) ? true : null;
};

/** Returns whether a container used CPU steadily, and stopped at about the onset and during its current run. */
const hasFrozen = (
  { seenMs, usedMs, wasSteady }: CpuHistory,
  startedAtMs: UnixMs | null,
  sinceMs: UnixMs,
): boolean => {
  if (!wasSteady || startedAtMs === null) return false;
  return seenMs - usedMs >= STILL_MS && usedMs >= Math.max(sinceMs - NOTICED_MS, startedAtMs);
};

/**
 * Returns one clue about the CPU use of a workload, or none if it was not measured.
 * @param sinceMs the earliest time at which the fault may have begun
 */
export const cpuClues = (
  workload: WorkloadRef,
  pods: readonly ObservedPod[],
  histories: readonly CpuHistory[],
  sinceMs: UnixMs,
): readonly CpuClue[] => {
  if (histories.length === 0) return [];
  const stopped = pods.flatMap((pod) => {
    const frozen = pod.facts.containers.filter(({ name, startedAtMs }) =>
      histories
        .filter(({ podUid, container }) => podUid === pod.facts.uid && container === name)
        .some((history) => hasFrozen(history, startedAtMs, sinceMs)),
    );
    // Whether a readiness or liveness probe checks a frozen container. A startup probe no longer runs.
    const isProbed = (pod.ports?.probed ?? []).some(
      ({ container, probe }) =>
        probe !== 'startupProbe' && frozen.some(({ name }) => name === container),
    );
    return frozen.length > 0 ? { ...podRefOf(pod), isProbed } : [];
  });
  const seenMs = Math.min(...histories.map((each) => each.seenMs));
  return [{ type: 'Cpu', workload, stopped, isBusy: isBusy(histories), seenMs }];
};
