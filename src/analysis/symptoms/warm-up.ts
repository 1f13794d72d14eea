// SPDX-License-Identifier: Apache-2.0

import { WARMING_UP } from '../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import type { Finding, WorkloadView } from '../triggers/symptom.ts';

/** An alarm ends some batches after its cause. */
const CLEARING_MS = 45_000;
/** Limits the allowance even if new pods keep arriving. */
const LONGEST_MS = 300_000;

/** Marks a finding that began while pods warmed up, for detectors that cannot tell warm pods from cold ones. */
export const withWarmUp = (finding: Finding, view: WorkloadView, nowMs: UnixMs): Finding => {
  const { sinceMs = nowMs, measures } = finding;
  const warmAtMs = view.use(TrafficStore).warmAtMs(view.workload, nowMs);
  return sinceMs < warmAtMs && nowMs < Math.min(warmAtMs + CLEARING_MS, sinceMs + LONGEST_MS)
    ? { ...finding, measures: { ...measures, ...WARMING_UP } }
    : finding;
};
