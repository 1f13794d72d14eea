// SPDX-License-Identifier: Apache-2.0
/**
 * Holds back the Incident for the gap that a user causes by restarting a backend with one pod. That user is present,
 * and the gap ends by itself.
 */

import { blamesBackend } from '../../../../base/domain/diagnosis/cause.ts';
import { isHomeostatChange, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS, POD_CLOCK_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { AFTERMATH_MS } from '../../../../base/domain/evidence/evidence.ts';
import type { Fault, Surroundings } from '../model.ts';

/** The time for the old pod to stop and the new one to become Ready. A longer gap is reported. */
const RESTART_MS = 120_000;

/** Returns whether the fault began with a restart of its backend that is going well, or has only just ended. */
export const awaitsRestart = (
  { disturbance, symptoms }: Fault,
  { state, nowMs }: Surroundings,
): boolean => {
  const backend = disturbance?.suspects[0].party.workload;
  if (!backend || !blamesBackend(disturbance.check)) return false;
  const { onsetMs } = disturbance;
  const restart = state.changes
    .of(backend, onsetMs - RESTART_MS)
    .findLast(({ kind }) => kind === 'Template');
  if (!restart || !isRestartOnly(restart) || isHomeostatChange(restart)) return false;
  // An onset is the start of a scrape interval. A later restart is an attempt to fix the fault.
  const intervalMs = Math.max(...symptoms.map(({ sampleIntervalMs }) => sampleIntervalMs));
  if (restart.atMs > onsetMs + intervalMs + AFTER_MS.steps) return false;

  const pods = state
    .podsOf(backend.uid)
    .filter(({ facts }) => facts.createdAtMs >= restart.atMs - POD_CLOCK_MS);
  const isStuck = pods.some(
    ({ facts, obstacle }) => obstacle || facts.containers.some((each) => each.lastTermination),
  );
  if (isStuck) return false;
  const readyMs = Math.min(...pods.map(({ readySinceMs }) => readySinceMs ?? Infinity));
  if (readyMs === Infinity) return nowMs < restart.atMs + RESTART_MS;
  // Clients whose probes check the backend need a moment to become Ready again.
  return symptoms.some(({ outage }) => outage) && nowMs < readyMs + AFTERMATH_MS;
};
