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
 * Returns whether a change can be what broke a workload. Homeostat's own changes do not count. Nor do a drain and a
 * scaling, which are expected to move pods.
 * @param hasServed the workload has been seen available
 */
export const mayBreak = (change: WorkloadChange, hasServed: boolean): boolean => {
  const { kind, operation } = change;
  if (isHomeostatChange(change) || ['Node', 'Replicas', 'Autoscaler'].includes(kind)) return false;
  // A workload that has never served may be a new installation that is still starting. One that was recreated is not.
  if (!hasServed) return kind === 'Template' && operation === 'Recreated';
  // A new object rarely breaks what already runs, unless its purpose is to restrict pods.
  return operation !== 'Created' || kind === 'NetworkPolicy' || kind === 'Quota';
};

/** Returns whether the update strategy stops the last pod before a new one is Ready. */
const updatesWithGap = ({ rollout, desiredReplicas }: WorkloadFacts): boolean => {
  // Without the settings of a rollout, assume that pods are replaced one at a time, the old one first.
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
 * Returns whether the update strategy explains why no pod is Ready. It does not if all recorded changes came after the
 * workload went down, as when somebody restarts a broken workload.
 */
export const explainsGap = (
  workload: WorkloadFacts,
  changes: readonly WorkloadChange[],
  downSinceMs: UnixMs,
): boolean =>
  updatesWithGap(workload) &&
  (changes.length === 0 || changes.some(({ atMs }) => atMs <= downSinceMs + LAG_MS));
