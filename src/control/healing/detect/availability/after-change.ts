// SPDX-License-Identifier: Apache-2.0
/** Decides when `afterChange` applies: a total outage just after a change will not pass by itself. Pure. */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { isOwnChange, type WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** How long before an outage a change counts. */
export const CHANGED_MS = 180_000;

/**
 * A drain and a scaling are expected to move pods, and an installation has yet to start them.
 * @param hasServed the workload has been seen available
 */
export const mayBreak = (change: WorkloadChange, hasServed: boolean): boolean => {
  const { kind, operation } = change;
  if (isOwnChange(change) || kind === 'Node' || kind === 'Replicas') return false;
  if (!hasServed) return kind === 'Template' && operation === 'Recreated';
  return operation !== 'Created' || kind === 'NetworkPolicy' || kind === 'Quota';
};

/** Returns whether the update strategy stops the last pod before a new one is Ready. */
const updatesWithGap = ({ rollout, desiredReplicas }: WorkloadFacts): boolean => {
  if (rollout === null) return desiredReplicas === 1;
  const { strategy, maxSurge, maxUnavailable } = rollout;
  const given = Number.parseInt(maxUnavailable, 10);
  const pods = maxUnavailable.endsWith('%') ? Math.floor((given * desiredReplicas) / 100) : given;
  // Without a surge, the controller takes one pod down in any case.
  const least = Number(Number.parseInt(maxSurge, 10) === 0);
  return strategy === 'Recreate' || Math.max(pods, least) >= desiredReplicas;
};

/** The watch of pods may be this far ahead of the watch of workloads. */
const LAG_MS = 10_000;

/** An update does not explain a gap that began before it, as when somebody restarts a workload that is down. */
export const explainsGap = (
  workload: WorkloadFacts,
  changes: readonly WorkloadChange[],
  downSinceMs: UnixMs,
): boolean =>
  updatesWithGap(workload) &&
  (changes.length === 0 || changes.some(({ atMs }) => atMs <= downSinceMs + LAG_MS));
