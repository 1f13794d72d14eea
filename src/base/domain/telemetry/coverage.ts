// SPDX-License-Identifier: Apache-2.0
/**
 * Telemetry coverage: which signals each workload sends. A missing signal is reported as missing, and nothing is
 * concluded from it: without traces, traces can neither blame nor clear a workload.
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
 * - `Present`: the signal has arrived recently.
 * - `Stale`: it used to arrive, and has stopped. That says nothing about the workload's health.
 * - `Absent`: it has never arrived, although the operator has listened for long enough.
 * - `Unknown`: the operator has not listened for long enough to know.
 */
export const COVERAGE_STATES = ['Present', 'Stale', 'Absent', 'Unknown'] as const;

/** One of {@link COVERAGE_STATES}. */
export type CoverageState = (typeof COVERAGE_STATES)[number];

/** One signal of one workload. */
export interface SignalCoverage {
  readonly state: CoverageState;
  /** How many pods of the workload have sent the signal recently. */
  readonly pods: number;
  /** When the signal last arrived, or `null` if never. */
  readonly newestMs: UnixMs | null;
}

/** What one workload sends. */
export interface WorkloadCoverage {
  readonly workload: WorkloadRef;
  /** Pods that exist. */
  readonly pods: number;
  readonly signals: Readonly<Record<CoverageSignal, SignalCoverage>>;
  /** The workload is a database, cache or broker. Its callers' spans describe it, so it need not send any. */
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
  const entry = coverage?.get(subject.workload?.uid ?? '');
  if (lacks === undefined || entry === undefined) return null;
  const { workload, signals, isBackend } = entry;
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
  readonly findings: readonly TriggerFinding[];
}

/** A row of `/telemetry/coverage`. */
export interface WatchedCoverage extends WorkloadCoverage {
  readonly triggers: TriggerCoverage;
  /** The memory of its containers is evaluated, but none reports its resident set. */
  readonly lacksRss?: true;
}

/**
 * What the analysis gives up when spans arrive too fast. `pairing`: matching each client span with its server span.
 * `following`: following every trace for the diagnosis.
 */
export type SpanLimit = 'pairing' | 'following';

/** How long the operator must have listened to a pod before a missing signal counts as absent. */
export const LISTEN_MS = 180_000;

/** A period in which telemetry arrived without interruption. */
export interface HeardTime {
  readonly fromMs: UnixMs;
  readonly untilMs: UnixMs;
}
