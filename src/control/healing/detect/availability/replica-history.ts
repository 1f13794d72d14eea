// SPDX-License-Identifier: Apache-2.0
/** Keeps the number of Ready replicas over time, which no object of Kubernetes does. Only changes are recorded. */

import { type IncidentOutage, OUTAGE_LIMITS } from '../../../../api/unavailable.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';

type ReplicaHistory = NonNullable<Evidence['replicas']>;

/** Adds a count if it is newer than the last, and differs from it. */
export const withCount = (
  history: ReplicaHistory,
  count: ReplicaHistory[number],
): ReplicaHistory => {
  const { time = '', ready, desired } = history.at(-1) ?? {};
  const isKnown = count.time <= time || (count.ready === ready && count.desired === desired);
  return isKnown ? history : [...history, count].slice(-OUTAGE_LIMITS.replicas);
};

/** Adds the counts in the evidence to the history in the Incident. After a restart, the evidence lacks the older ones. */
export const withReplicas = (
  outage: IncidentOutage | undefined,
  before: IncidentOutage | undefined,
  evidence: readonly Evidence[] = [],
): IncidentOutage | undefined => {
  if (outage === undefined) return undefined;
  const stored = before?.workload === outage.workload ? (before.replicas ?? []) : [];
  const { replicas = [] } =
    evidence.find(({ subject }) => subject.workload?.name === outage.workload) ?? {};
  // `withCount` skips the counts that the stored history already has.
  const history = [...replicas.reduce(withCount, stored)];
  return history.length === 0 ? outage : { ...outage, replicas: history };
};
