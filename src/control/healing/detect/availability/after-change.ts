// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when the shorter wait `afterChange` applies. A total outage just after a change is unlikely to end by
 * itself.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  isHomeostatChange,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** How long before an outage a change counts. */
export const CHANGED_MS = 180_000;

/**
 * Returns whether a change can be what broke a workload. A drain and a scaling are expected to move pods, and a new
 * installation has yet to start them.
 * @param hasServed the workload has been seen available
 */
export const mayBreak = (change: WorkloadChange, hasServed: boolean): boolean => {
  const { kind, operation } = change;
  if (isHomeostatChange(change) || kind === 'Node' || kind === 'Replicas') return false;
  if (!hasServed) return kind === 'Template' && operation === 'Recreated';
  return operation !== 'Created' || kind === 'NetworkPolicy' || kind === 'Quota';
};

/** Returns whether the update strategy stops the last pod before a new one is Ready. */
const updatesWithGap = ({ rollout, desiredReplicas }: WorkloadFacts): boolean => {
  if (rollout === null) return desiredReplicas === 1;
  const { strategy, maxSurge, maxUnavailable } = rollout;
  const value = Number.parseInt(maxUnavailable, 10);
  const unavailable = maxUnavailable.endsWith('%')
    ? Math.floor((value * desiredReplicas) / 100)
    : value;
  // Without a surge, the controller takes one pod down in any case.
  const leastUnavailable = Number.parseInt(maxSurge, 10) === 0 ? 1 : 0;
  return strategy === 'Recreate' || Math.max(unavailable, leastUnavailable) >= desiredReplicas;
};

/** The watch of pods may be this far ahead of the watch of workloads. */
const LAG_MS = 10_000;

/**
 * Returns whether the update strategy explains why no pod is Ready. It does not if the workload was down before the
 * update, as when somebody restarts a broken workload.
 */
export const explainsGap = (
  workload: WorkloadFacts,
  changes: readonly WorkloadChange[],
  downSinceMs: UnixMs,
): boolean =>
  updatesWithGap(workload) &&
  (changes.length === 0 || changes.some(({ atMs }) => atMs <= downSinceMs + LAG_MS));
