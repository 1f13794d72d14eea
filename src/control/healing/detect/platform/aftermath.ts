// SPDX-License-Identifier: Apache-2.0
/** Decides whether a workload's symptoms are still due to a fault of the platform that has ended. */

import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ExaminedWorkload } from './finding.ts';

/**
 * How long a victim is remembered after the fault has ended. The kubelet waits up to five minutes before it restarts a
 * container, and a crash then counts for another ten.
 */
export const AFTERMATH_MS = 900_000;
/** A crash this long after the fault is still due to it: a probe that had begun to fail may yet kill its container. */
const PROBE_MS = 30_000;

/** When a workload was a victim, and the text that named the cause. */
export interface Harm {
  readonly fromMs: UnixMs;
  readonly untilMs: UnixMs;
  readonly text: string;
}

/** Returns whether the workload crashed during the harm, and nothing since then shows a fault of its own. */
export const isAftermath = (
  { pods, finding, symptomMs = 0 }: ExaminedWorkload,
  { fromMs, untilMs }: Harm,
): boolean => {
  const crashedMs = pods
    .flatMap(({ facts }) => facts.containers)
    .reduce((most, { lastTermination }) => Math.max(most, lastTermination?.finishedAtMs ?? 0), 0);
  const crashedDuringHarm = crashedMs >= fromMs && crashedMs <= untilMs + PROBE_MS;
  const hasLaterSymptom = symptomMs > untilMs + PROBE_MS;
  const hasOtherFault = finding !== undefined && finding.reason !== 'Crashing';
  // A pod that was created after the fault cannot have been harmed by it.
  const hasNewPod = pods.some(({ facts }) => facts.createdAtMs > untilMs);
  return crashedDuringHarm && !hasLaterSymptom && !hasOtherFault && !hasNewPod;
};
