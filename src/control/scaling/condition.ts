// SPDX-License-Identifier: Apache-2.0
/** The condition `Scaling` of a policy. Demand and replicas are in its ReplicaHolds. */

import type { ConditionResult } from '../../api/conditions.ts';
import { isScaling } from '../../api/replica-hold-conditions.ts';
import type { ScaledWorkload } from './controller.ts';

/** Lists the workloads that are not being scaled, with the reason. */
export const scalingProblems = (rows: readonly ScaledWorkload[]) =>
  rows
    .filter(({ status }) => !isScaling(status))
    .map(({ target, status: { reason, message } }) => ({
      reason,
      message: `${target.kind} ${target.name}: ${message}`,
    }));

/** The condition `Scaling`. */
export const scalingCondition = (rows: readonly ScaledWorkload[]): ConditionResult => {
  const type = 'Scaling';
  if (rows.length === 0)
    return { type, holds: null, reason: 'NoTargets', message: 'no workload is selected' };
  const problems = scalingProblems(rows);
  const [first] = problems;
  const late = rows.find(({ status }) => status.surge?.state === 'TelemetryTooLate');
  const note = late
    ? `; ${late.target.kind} ${late.target.name}: ${late.status.surge?.message}`
    : '';
  return first === undefined
    ? {
        type,
        holds: true,
        reason: 'AtWork',
        message: `\`kubectl get replicaholds\` shows demand and replicas${note}`,
      }
    : {
        type,
        holds: false,
        reason: first.reason,
        message: problems.map(({ message }) => message).join('; '),
      };
};
