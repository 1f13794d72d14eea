// SPDX-License-Identifier: Apache-2.0
/** What the leader knows about an Incident between two passes. The status shows it, and a new leader starts from there. */
import type { Incident, IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentProblem } from '../../../../api/incident-problems.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { detectsDelay } from './cases.ts';
import { firstKeyOf, problemKey, problemsOf } from './problems.ts';

export interface Tracked
  extends Readonly<
    Pick<
      IncidentStatus,
      'diagnosis' | 'changes' | 'outage' | 'harm' | 'foldedInto' | 'supersededBy' | 'actions'
    >
  > {
  readonly incident: Incident;
  /** The problems that the Incident lists, as of the last pass. */
  readonly listed: readonly IncidentProblem[];
}

export const trackedFromStatus = (incident: Incident): Tracked => {
  const { diagnosis, changes, outage, harm, foldedInto, supersededBy, actions } =
    incident.status ?? {};
  const listed = problemsOf(incident);
  return { incident, listed, diagnosis, changes, outage, harm, foldedInto, supersededBy, actions };
};

/**
 * Returns when the workload of an Incident was seen to recover; Infinity if it was not. The problem that opened the
 * Incident must still be listed, none of the workload's problems may fire, and at least one must be `Clear`, because
 * missing telemetry alone is no recovery.
 */
export const recoveredAtMs = ({ incident, listed }: Tracked): UnixMs => {
  const ownProblems = listed.filter(({ workloadUid }) => workloadUid === symptomUidOf(incident));
  const hasRecovered =
    ownProblems.some((each) => problemKey(each) === firstKeyOf(incident)) &&
    ownProblems.some(({ state }) => state === 'Clear') &&
    ownProblems.every(({ state }) => state !== 'Firing');
  return hasRecovered
    ? Math.max(...ownProblems.map((each) => Date.parse(each.lastTransitionTime)))
    : Infinity;
};

/** Returns whether an Incident lists only slowness. Requests that fail at once are fast, so an outage looks like its end. */
export const isOnlySlow = ({ listed }: Tracked): boolean => listed.every(detectsDelay);

/** Returns whether the diagnosis names a workload as a victim. No trigger need fire there, and it may be in any namespace. */
export const isAffected = ({ diagnosis }: Pick<Tracked, 'diagnosis'>, uid: string): boolean =>
  diagnosis?.chain.some(({ workloadUid }) => workloadUid === uid) === true;

/**
 * Returns whether the place of an Incident's cause is confirmed. If the diagnosis names a release, its doubt is only
 * about whether that release is to blame, so the workload still counts as confirmed.
 */
export const isConfirmed = ({ diagnosis }: Tracked): boolean =>
  diagnosis !== undefined && (diagnosis.doubt === undefined || diagnosis.release !== undefined);
