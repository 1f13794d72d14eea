// SPDX-License-Identifier: Apache-2.0
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../../api/incident-diagnosis.ts';
import { withoutSubject } from '../../../incidents/text/diagnosis.ts';
import { type FaultCase, workloadUidOf } from './cases.ts';

/** Adds the unexplained cases of an Incident to its diagnosis. */
export const listingCoincidences = (
  diagnosis: IncidentDiagnosis,
  through: string,
  cases: readonly FaultCase[],
): IncidentDiagnosis => {
  const added = cases
    .filter((found) => diagnosis.chain.every((row) => row.workloadUid !== workloadUidOf(found)))
    .map(({ symptoms }) => symptoms[0]);
  const chain = added.map(({ subject: { workload }, summary }) => ({
    name: workload?.name ?? '',
    workloadUid: workload?.uid,
    through,
    suffers:
      `began at the same time, though no telemetry links the two: ${withoutSubject(workload?.name ?? '', summary)}`.slice(
        0,
        MAX.text,
      ),
  }));
  const symptoms = added.map(({ subject, detector }) => ({
    workload: `${subject.pod.namespace}/${subject.workload?.name}`,
    detector,
  }));
  return {
    ...diagnosis,
    chain: [...diagnosis.chain, ...chain].slice(0, MAX.rows),
    symptoms: [...diagnosis.symptoms, ...symptoms].slice(0, MAX.rows),
  };
};
