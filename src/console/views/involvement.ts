// SPDX-License-Identifier: Apache-2.0
/** Which workloads an Incident is about. No trigger need fire for its root cause or for those that it affects. */
import { shownDoubt } from '../../control/incidents/text/diagnosis.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import { type AnyIncident, isUnresolved } from './objects.ts';

/** The part of a workload in an unresolved Incident. */
export interface Involvement {
  readonly incident: AnyIncident;
  readonly role: 'rootCause' | 'suspect' | 'affected';
  /** The Incident was opened for this workload. */
  readonly isSubject: boolean;
}

export const roleOfSubject = ({ spec, status }: AnyIncident): Involvement['role'] => {
  if (status?.reason === 'Inhibited') return 'affected';
  if (status?.diagnosis === undefined) return 'rootCause';
  const { cause } = status.diagnosis;
  if (cause !== undefined && cause.name !== spec.subject.workload.name) return 'affected';
  return shownDoubt(status.diagnosis) === undefined ? 'rootCause' : 'suspect';
};

const involvedIn = (incident: AnyIncident) => {
  const { cause, chain = [] } = incident.status?.diagnosis ?? {};
  const subject = incident.spec.subject.workload.uid;
  const others: readonly (readonly [string | undefined, Involvement['role']])[] = [
    [
      cause?.workloadUid,
      shownDoubt(incident.status?.diagnosis) === undefined ? 'rootCause' : 'suspect',
    ],
    ...chain.map(({ workloadUid }) => [workloadUid, 'affected'] as const),
  ];
  return [
    { uid: subject, incident, role: roleOfSubject(incident), isSubject: true },
    ...others.flatMap(([uid, role]) =>
      uid === undefined || uid === subject ? [] : [{ uid, incident, role, isSubject: false }],
    ),
  ];
};

/** The involvements of each workload, by its UID. */
export const involvementsOf = (
  incidents: readonly AnyIncident[],
): ReadonlyMap<string, readonly Involvement[]> =>
  Map.groupBy(
    incidents.filter((each) => isUnresolved(each) && isFailure(each)).flatMap(involvedIn),
    ({ uid }) => uid,
  );
