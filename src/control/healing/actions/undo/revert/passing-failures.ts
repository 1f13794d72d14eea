// SPDX-License-Identifier: Apache-2.0
/** Recognizes the requests that a sound rollout drops, as one does whose pods have no readiness probe. */

import { beganAtMs, type Evidence } from '../../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { RECOVERY_LAG_MS } from '../../../diagnose/faults/cases.ts';
import { showsInRequests } from './scope.ts';

/** Most passing symptoms of a rollout end within this time, such as the exits of pods that wait for one another. */
export const TRANSIENT_MS = 60_000;
/** A shorter time without failures says little, however frequent the samples are. */
const MIN_PAUSE_MS = 15_000;

/**
 * Whether requests failed only at first, and work in the newest sample. Their alarms fire for a while yet; one that
 * fires for longer shows a fault that lasts.
 */
export const haveFailuresPassed = (symptoms: readonly Evidence[], nowMs: UnixMs): boolean => {
  const failures = symptoms.filter(({ symptom }) => symptom?.failingMs !== undefined);
  const lastMs = Math.max(...failures.map(({ symptom }) => symptom?.failingMs ?? 0));
  return (
    symptoms.every(showsInRequests) &&
    lastMs < Math.min(...symptoms.map(beganAtMs)) + TRANSIENT_MS &&
    nowMs < lastMs + RECOVERY_LAG_MS &&
    failures.every(
      (each) => lastMs < each.newestSampleMs - Math.max(each.sampleIntervalMs, MIN_PAUSE_MS),
    )
  );
};
