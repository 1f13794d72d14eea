// SPDX-License-Identifier: Apache-2.0
/** Withdraws the cause of an Incident once that is gone and harm remains. No alarm fires then, so no pass finds another. */

import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { RECOVERY_LAG_MS } from '../faults/cases.ts';
import type { Update } from '../grouping/update.ts';
import type { Findings } from '../model.ts';

/** The kinds of cause that end with the alarms: the pods are Ready again. */
const POD_FAULTS = ['Crash', 'Unavailable', 'Silent'];

/**
 * Returns whether the cause that an Incident names is gone: it was a restart or an outage of pods, or has been undone.
 * @param isDeployLeft a workload still runs a part of the suspected deploy
 * @param sinceEndMs the time since the failures ended
 */
export const isRemoved = (
  { before: { diagnosis }, fix, incidentCase }: Update,
  isDeployLeft: boolean,
  sinceEndMs: number,
): boolean => {
  if (diagnosis?.check === 'BackendRestarted') return true;
  // While a trigger fires, such a cause may be the very diagnosis of the remaining harm.
  const arePodsBack = incidentCase === null && POD_FAULTS.includes(diagnosis?.cause?.kind ?? '');
  const isGone = fix?.removesCause === true || arePodsBack;
  // The work that has piled up during a longer fault takes a while to drain.
  return isGone && !isDeployLeft && sinceEndMs > RECOVERY_LAG_MS;
};

/** Returns the findings of the last pass, without their cause if the remaining harm has outlasted it. */
export const withoutRemovedCause = (
  findings: Findings,
  { remaining, isCauseOutdated }: Update,
): Findings => {
  const { cause, since = '', symptoms = [], impact } = findings.reportedCause ?? {};
  if (!remaining || !isCauseOutdated || cause === undefined) return findings;
  const reportedCause: IncidentDiagnosis = {
    since,
    check: 'NotKnown',
    doubt: `the first suspect, ${cause.name}, no longer explains it: its fault has ended, and the harm goes on`,
    others: [],
    chain: [],
    evidence: [{ text: remaining.message, traceIds: [] }],
    symptoms,
    ...(impact && { impact }),
    advice: `check the logs of ${remaining.workload} and of its workers, and which requests get no good response`,
  };
  return { ...findings, reportedCause, leads: [] };
};
