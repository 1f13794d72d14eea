// SPDX-License-Identifier: Apache-2.0
/** The leader remembers all problems of an Incident. The status has as many as fit, and the number of their workloads. */

import { DIAGNOSIS_LIMITS } from '../../api/incident-diagnosis.ts';
import { type IncidentProblem, MAX_PROBLEMS } from '../../api/incident-problems.ts';

const fires = (own: readonly IncidentProblem[]): number =>
  Number(own.some(({ state }) => state === 'Firing'));

/** @param all begins with a problem of the Incident's own workload */
export const storedProblems = (all: readonly IncidentProblem[], countedBefore = 0) => {
  const [own = [], ...others] = Map.groupBy(all, ({ workloadUid }) => workloadUid).values();
  const count = Math.max(others.length, countedBefore);
  // A new leader knows only the stored ones. They must keep the Incident open for as long as any workload fails.
  const ordered =
    all.length > MAX_PROBLEMS ? [own, ...others.sort((a, b) => fires(b) - fires(a))].flat() : all;
  return {
    problems: ordered.slice(0, MAX_PROBLEMS),
    affectedWorkloads: count >= DIAGNOSIS_LIMITS.rows ? count : undefined,
  };
};
