// SPDX-License-Identifier: Apache-2.0
/** Decides whether what a workload shows is still due to a fault of the platform that has let go of it. Pure. */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ExaminedWorkload } from './finding.ts';

/** The kubelet waits up to five minutes before it restarts a container, and a crash counts for ten. */
export const AFTERMATH_MS = 900_000;
/** A probe that has begun to fail may still kill its container. */
const PROBE_MS = 30_000;

/** When a workload was a victim, and what it was told. */
export interface Harm {
  readonly fromMs: UnixMs;
  readonly untilMs: UnixMs;
  readonly text: string;
}

/** Its containers crashed in that time, and nothing since shows a fault of its own. */
export const isAftermath = (
  { pods, finding, symptomMs = 0 }: ExaminedWorkload,
  { fromMs, untilMs }: Harm,
): boolean => {
  const crashedMs = pods
    .flatMap(({ facts }) => facts.containers)
    .reduce((most, { lastTermination }) => Math.max(most, lastTermination?.finishedAtMs ?? 0), 0);
  return (
    crashedMs >= fromMs &&
    Math.max(crashedMs, symptomMs) <= untilMs + PROBE_MS &&
    (finding === undefined || finding.reason === 'Crashing') &&
    pods.every(({ facts }) => facts.createdAtMs <= untilMs)
  );
};
