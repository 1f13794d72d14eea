// SPDX-License-Identifier: Apache-2.0
/** Matches concurrency findings to their Incidents: one for each detector and workload at fault, or call cycle. Pure. */
import type { Incident } from '../../../api/incident.ts';
import { blockingWorkloads } from '../../../base/domain/deadlock.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence.ts';
import { isUnresolved } from '../../incidents/status.ts';
import type { FaultCase } from './cases.ts';

/** The workloads in which the fault is. They differ from the subject if that only waits. */
const causesOf = (evidence: Evidence): readonly string[] => {
  const blocking = evidence.deadlock === undefined ? [] : blockingWorkloads(evidence.deadlock);
  return blocking.length > 0 ? blocking : [subjectKey(evidence)];
};

const keyOf = (evidence: Evidence): string =>
  [evidence.subject.pod.namespace, evidence.detector, ...causesOf(evidence)].join('/');

const onlyWaits = (evidence: Evidence): boolean =>
  !causesOf(evidence).includes(subjectKey(evidence));

/** Groups firing findings into cases. The blocker comes first, and of a call cycle the side that has the Incident. */
export const concurrencyCases = (
  firing: readonly Evidence[],
  incidents: readonly Incident[],
): readonly FaultCase[] => {
  const bySubject = Map.groupBy(
    incidents,
    ({ metadata, spec }) => `${metadata.namespace}/${spec.detector}/${spec.subject.workload.uid}`,
  );
  const incidentOf = (evidence: Evidence): Incident | null =>
    bySubject
      .get(`${evidence.subject.pod.namespace}/${evidence.detector}/${subjectKey(evidence)}`)
      ?.find(isUnresolved) ?? null;
  return [...Map.groupBy(firing, keyOf).values()].map((own) => {
    const symptoms = own.toSorted(
      (a, b) =>
        Number(onlyWaits(a)) - Number(onlyWaits(b)) ||
        Number(incidentOf(a) === null) - Number(incidentOf(b) === null) ||
        subjectKey(a).localeCompare(subjectKey(b)),
    ) as [Evidence, ...Evidence[]];
    return { disturbance: null, symptoms, incident: incidentOf(symptoms[0]) };
  });
};
