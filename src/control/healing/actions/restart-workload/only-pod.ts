// SPDX-License-Identifier: Apache-2.0
/** Decides when an approver may take a workload down for the restart of its only pod, which still serves in part. */

import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import type { GuardInput } from '../../../safety/guard.ts';

/**
 * Shares of failed requests. A measured share scatters, so a fifth counts from a little less, and a request that was
 * made stays until the share has clearly fallen.
 */
const MIN_ERROR_SHARE = { toAsk: 0.18, toKeepAsking: 0.05 } as const;
/** Shorter failures often end by themselves, sooner than a new pod is Ready. */
const MIN_FAILING_MS = 60_000;

/** Returns whether enough requests have failed for long enough. */
export const isWorthAnOutage = ({ plan, workload, recordName, nowMs }: GuardInput): boolean => {
  const { trial } = plan;
  const { evidence } = plan.diagnosis;
  if (!trial || workload.kind === 'unknown' || workload.value?.desiredReplicas !== 1) return false;
  // What one caller has measured does not show whom else the pod serves. A backend is only ever measured that way.
  if (trial.callerUid !== undefined && !trial.client) return false;
  // The server's error may keep a new pod from starting.
  if (errorHas(trial.errorClass, 'isOutsideOfPods')) return false;
  const errorShare = evidence.measures['errorShare'] ?? 0;
  if (recordName !== null) return errorShare >= MIN_ERROR_SHARE.toKeepAsking;
  return errorShare >= MIN_ERROR_SHARE.toAsk && nowMs - beganAtMs(evidence) >= MIN_FAILING_MS;
};
