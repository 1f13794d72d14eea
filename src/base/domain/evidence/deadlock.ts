// SPDX-License-Identifier: Apache-2.0
/** What healing needs to know about a deadlock. Plain data: it crosses threads. */
import type { ContainerRef } from '../cluster/entity.ts';

/** A deadlock that is in progress, or that the database keeps breaking. */
export interface Deadlock {
  /**
   * - `Threads`: requests are stuck inside a pod.
   * - `Pool`: every connection of a pod's pool is held by a request that waits for another.
   * - `LockHolder`: one pod holds a database lock that others wait for.
   * - `Cycle`: workloads call each other, and all their workers wait.
   * - `Database`: the database ended it by aborting a transaction.
   */
  readonly kind: 'Threads' | 'Pool' | 'LockHolder' | 'Cycle' | 'Database';
  /**
   * The pods whose replacement ends the deadlock, the longest stuck first. A pod that only waits is never listed. The
   * pods may belong to other workloads. Empty if the blocker is unknown.
   */
  readonly blockers: readonly ContainerRef[];
  /** Uids of the workloads whose own telemetry supports the finding. */
  readonly witnesses: readonly string[];
}

/** API name of the detector. */
export const DEADLOCK = 'Deadlock';

/** The most pods that one HealingAction replaces together. */
export const MAX_TOGETHER = 32;

const CONCURRENCY_DETECTORS: ReadonlySet<string> = new Set([
  DEADLOCK,
  'Livelock',
  'Race',
  'StaleRead',
]);

/** Returns whether a detector's finding is its own diagnosis, so that the root cause analysis is not consulted. */
export const isConcurrencyDetector = (detector: string): boolean =>
  CONCURRENCY_DETECTORS.has(detector);

/** Returns whether requests are stuck until somebody intervenes. */
export const isLasting = (deadlock: Deadlock | undefined): deadlock is Deadlock =>
  deadlock !== undefined && deadlock.kind !== 'Database';

/** Returns whether a new pod would get stuck too for as long as the blockers run. */
export const blocksReplacement = (deadlock: Deadlock | undefined): deadlock is Deadlock =>
  deadlock?.kind === 'LockHolder' || deadlock?.kind === 'Cycle';

/** Returns whether a pod is one of the blockers. */
export const isBlocker = ({ blockers }: Deadlock, podUid: string): boolean =>
  blockers.some(({ pod }) => pod.uid === podUid);

/** Returns the uids of the workloads of the blockers, sorted. */
export const blockingWorkloads = ({ blockers }: Deadlock): readonly string[] =>
  [...new Set(blockers.flatMap(({ workload }) => workload?.uid ?? []))].sort();
