// SPDX-License-Identifier: Apache-2.0
/** Durations end when the harm did, not when the detectors were sure of that. Pure. */
import type { IncidentStatus } from '../../api/incident.ts';
import type { IncidentProblem } from '../../api/incident-problems.ts';

export const endOfProblem = ({ endedAt, lastTransitionTime }: IncidentProblem): string =>
  endedAt ?? lastTransitionTime;

/** `undefined` until the recovery is confirmed. */
export const endOfHarm = ({ harm, problems = [] }: Partial<IncidentStatus>): string | undefined => {
  if (harm?.recoveredAt === undefined || problems.length === 0) return harm?.recoveredAt;
  const last = [...problems.map(endOfProblem), harm.pods?.downUntil ?? ''].sort().at(-1) ?? '';
  return [last, harm.recoveredAt].sort()[0];
};
