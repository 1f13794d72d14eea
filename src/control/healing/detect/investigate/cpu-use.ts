// SPDX-License-Identifier: Apache-2.0
/** A frozen process logs nothing, and still accepts connections. But its CPU time stands still. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { CpuClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { CpuHistory } from '../../../../base/domain/telemetry/telemetry.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { podRefOf } from './pod-logs.ts';

/** The kubelet renews a sample every 10 to 20 s, and a faster scrape may repeat it. */
const STILL_MS = 22_000;
/** Probes and callers notice a frozen process up to this much later. */
const NOTICED_MS = 60_000;
/** Work on a slow statement at least doubles the use, and adds this many cores. */
const BUSY_CORES = 0.05;

const isBusy = (histories: readonly CpuHistory[]): boolean | null => {
  const risen = histories
    .map(({ cores }) => cores)
    .filter(({ before, now }) => now >= Math.max(2 * (before ?? 0), (before ?? 0) + BUSY_CORES));
  return risen.length > 0 && (risen.some(({ before }) => before !== null) || null);
};

/** @param sinceMs the earliest time at which the fault may have begun */
export const cpuClues = (
  workload: WorkloadRef,
  pods: readonly ObservedPod[],
  histories: readonly CpuHistory[],
  sinceMs: UnixMs,
): readonly CpuClue[] => {
  if (histories.length === 0) return [];
  const stopped = pods.flatMap((pod) => {
    const still = pod.facts.containers.filter(({ name, startedAtMs }) =>
      histories.some(
        ({ podUid, container, seenMs, usedMs, wasSteady }) =>
          podUid === pod.facts.uid &&
          container === name &&
          wasSteady &&
          seenMs - usedMs >= STILL_MS &&
          usedMs >= Math.max(sinceMs - NOTICED_MS, startedAtMs ?? Infinity),
      ),
    );
    const isProbed = (pod.ports?.probed ?? []).some(
      ({ container, probe }) =>
        probe !== 'startupProbe' && still.some(({ name }) => name === container),
    );
    return still.length > 0 ? { ...podRefOf(pod), isProbed } : [];
  });
  const seenMs = Math.min(...histories.map((each) => each.seenMs));
  return [{ type: 'Cpu', workload, stopped, isBusy: isBusy(histories), seenMs }];
};
