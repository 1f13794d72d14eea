// SPDX-License-Identifier: Apache-2.0
/**
 * Telemetry coverage: which workloads say what about themselves. What is missing is reported, not
 * assumed: a workload without traces cannot be found guilty or innocent by traces.
 */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { Evidence } from '../evidence/evidence.ts';
import type { UnixMs } from '../runtime/clock.ts';

/**
 * What a workload can send. `red`: requests, errors and durations that it served, by spans or by a
 * metric; `resources`: memory or CPU of its containers or processes.
 */
export const COVERAGE_SIGNALS = ['traces', 'red', 'resources', 'logs'] as const;

/** One of {@link COVERAGE_SIGNALS}. */
export type CoverageSignal = (typeof COVERAGE_SIGNALS)[number];

/** The command that sends the memory of every container. */
export const SEND_MEMORY = 'kubectl apply -k examples/collector';

/**
 * - `Present`: came lately.
 * - `Stale`: came once, and not lately: silence is not health.
 * - `Absent`: never came while it was listened to for long enough.
 * - `Unknown`: not listened to for long enough to tell.
 */
export const COVERAGE_STATES = ['Present', 'Stale', 'Absent', 'Unknown'] as const;

/** One of {@link COVERAGE_STATES}. */
export type CoverageState = (typeof COVERAGE_STATES)[number];

/** One signal of one workload. */
export interface SignalCoverage {
  readonly state: CoverageState;
  /** Pods of the workload from which it came lately. */
  readonly pods: number;
  /** When it came last; `null`: never. */
  readonly newestMs: UnixMs | null;
}

/** What one workload sends. */
export interface WorkloadCoverage {
  readonly workload: WorkloadRef;
  /** Pods that exist. */
  readonly pods: number;
  readonly signals: Readonly<Record<CoverageSignal, SignalCoverage>>;
  /** Others call it as a database, cache or broker. Their spans describe it, so it need send none. */
  readonly isBackend?: true;
}

/**
 * Explains why a trigger has nothing to evaluate in a workload although no telemetry is missing.
 * @param coverage by uid of the workload
 * @returns `null`: the trigger applies to the workload, or that is not known
 */
export const whyInapplicable = (
  { lacks, subject }: Evidence,
  coverage: ReadonlyMap<string, WorkloadCoverage> | null,
): string | null => {
  const found = coverage?.get(subject.workload?.uid ?? '');
  if (lacks === undefined || found === undefined) return null;
  const { workload, signals, isBackend } = found;
  // Telemetry that came once and has stopped is a gap, whatever the workload is.
  if (isBackend && signals.red.newestMs === null)
    return `${workload.name}: a database, cache or broker, which is observed through its clients`;
  return lacks === 'statements' && signals.traces.state === 'Present'
    ? `${workload.name}: its traces show no calls to a database`
    : null;
};

/** A detector that fires for a workload, or predicts that it runs out of something. */
export interface TriggerFinding {
  readonly detector: string;
  readonly isFiring: boolean;
  readonly exhaustedInMs?: number;
}

/** The triggers that watch a workload, and those of them that have enough data to evaluate it. */
export interface TriggerCoverage {
  readonly total: number;
  readonly evaluated: number;
  /** An earlier operator does not report them. */
  readonly findings?: readonly TriggerFinding[];
}

/** A row of `/telemetry/coverage`. An earlier operator does not report the triggers. */
export interface WatchedCoverage extends WorkloadCoverage {
  readonly triggers?: TriggerCoverage;
}

/** What spans arrive too fast for: to wait for their counterparts, or for the diagnosis to follow every trace. */
export type SpanLimit = 'pairing' | 'following';

/** So long a pod must have been listened to before silence means absence. */
export const LISTEN_MS = 180_000;

/** A time in which telemetry came without interruption. */
export interface HeardTime {
  readonly fromMs: UnixMs;
  readonly untilMs: UnixMs;
}
