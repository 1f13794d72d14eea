// SPDX-License-Identifier: Apache-2.0
/**
 * A user who restarts or upgrades a backend with one pod causes a gap that ends by itself. This recognizes such a gap,
 * and holds back the Incident for it.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { blamesBackend } from '../../../../base/domain/diagnosis/cause.ts';
import { isHomeostatChange } from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS, POD_CLOCK_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { AFTERMATH_MS, beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Fault, Surroundings } from '../model.ts';

/** The time for the old pod to stop and the new one to become Ready. A longer gap is reported. */
const RESTART_MS = 120_000;

/**
 * Returns when the gap of a rollout ended, or Infinity while it is under way. Returns `undefined` if the fault did not
 * begin with such a rollout, or if the new pod is late or in trouble.
 */
export const endOfPlannedGap = (
  backend: WorkloadRef,
  { symptoms }: Fault,
  { state, nowMs }: Surroundings,
): UnixMs | undefined => {
  const onsetMs = Math.min(...symptoms.map(beganAtMs));
  const change = state.changes
    .of(backend, onsetMs - RESTART_MS)
    .findLast(({ kind }) => kind === 'Template');
  if (change?.operation !== 'Updated' || isHomeostatChange(change)) return undefined;
  // An onset is the start of a scrape interval. A later rollout is an attempt to fix the fault.
  const intervalMs = Math.max(...symptoms.map(({ sampleIntervalMs }) => sampleIntervalMs));
  if (change.atMs > onsetMs + intervalMs + AFTER_MS.steps) return undefined;
  // A rolling update starts the new pod first, so failures during it are not its ordinary cost.
  const { rollout } =
    state.workloads(backend.namespace).find(({ ref }) => ref.uid === backend.uid) ?? {};
  if (rollout && rollout.strategy !== 'Recreate') return undefined;

  const pods = state
    .podsOf(backend.uid)
    .filter(({ facts }) => facts.createdAtMs >= change.atMs - POD_CLOCK_MS);
  const isStuck = pods.some(
    ({ facts, obstacle }) => obstacle || facts.containers.some((each) => each.lastTermination),
  );
  const readyMs = Math.min(...pods.map(({ readySinceMs }) => readySinceMs ?? Infinity));
  return isStuck || Math.min(readyMs, nowMs) >= change.atMs + RESTART_MS ? undefined : readyMs;
};

/**
 * Returns until when a gap that ended at `backMs` has kept a client from serving. If it cost the client all its
 * containers, the first of their successors must start too.
 */
export const endOfEffects = (
  clientPods: readonly ObservedPod[],
  backMs: UnixMs,
  { symptoms }: Fault,
): UnixMs => {
  const onsetMs = Math.min(...symptoms.map(beganAtMs));
  const servesAgainMs = ({ facts, readySinceMs }: ObservedPod): UnixMs => {
    const endedMs = Math.max(
      ...facts.containers.map(({ lastTermination }) => lastTermination?.finishedAtMs ?? 0),
    );
    const endedInGap = endedMs >= onsetMs && endedMs <= backMs + AFTERMATH_MS;
    return endedInGap ? Math.min(readySinceMs ?? Infinity, backMs + AFTERMATH_MS) : backMs;
  };
  return clientPods.length === 0
    ? backMs
    : Math.max(backMs, Math.min(...clientPods.map(servesAgainMs)));
};

/** Returns whether a backend is blamed for a planned gap that is under way, or has only just ended. */
export const awaitsRestart = (fault: Fault, around: Surroundings): boolean => {
  const { disturbance, symptoms } = fault;
  const backend = disturbance?.suspects[0].party.workload;
  if (!backend || !blamesBackend(disturbance.check)) return false;
  const endMs = endOfPlannedGap(backend, fault, around);
  if (endMs === undefined || endMs === Infinity) return endMs === Infinity;
  // Clients whose probes check the backend need a moment to become Ready again.
  const isClientDown = symptoms.some(
    ({ subject }) =>
      !around.state.podsOf(subject.workload?.uid ?? '').some(({ facts }) => facts.ready),
  );
  return (
    isClientDown && around.nowMs < Math.max(endMs + AFTERMATH_MS, disturbance.onsetMs + RESTART_MS)
  );
};
