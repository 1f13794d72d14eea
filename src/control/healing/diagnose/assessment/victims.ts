// SPDX-License-Identifier: Apache-2.0
/**
 * The step of pass.ts for the Incidents of a leak and of a quorum group. Their cause is observed directly, so the table
 * of checks does not run for them. The faults that they explain only add victims to their diagnosis.
 */

import type { Incident, Violation } from '../../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import {
  isRootOf,
  isSure,
  type Suspect,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { adviceFields } from '../../../incidents/text/advice.ts';
import { isOpenedByTrigger } from '../../../incidents/text/facts.ts';
import { isReplicated } from '../../../incidents/text/replication.ts';
import { isLeak } from '../faults/problems.ts';
import type { IncidentCase, RankedFault } from '../model.ts';
import { describeDecision, withVictims } from './diagnosis.ts';

/** The field of the status to write. */
export interface VictimsPatch {
  readonly diagnosis: IncidentDiagnosis | undefined;
}

/** Merges one fault into a diagnosis. The first diagnosis stays, unless it was in doubt and this one is not. */
const addFault = (
  namespace: string,
  incidentCase: IncidentCase & { readonly disturbance: RankedFault },
  before: IncidentDiagnosis | undefined,
): IncidentDiagnosis => {
  const { disturbance } = incidentCase;
  const current = describeDecision(namespace, incidentCase, {
    check: disturbance.check ?? 'Telemetry',
    fault: visibleIn(namespace, disturbance),
  });
  const endsDoubt = before?.doubt !== undefined && current.doubt === undefined;
  return before === undefined || endsDoubt
    ? withVictims(namespace, incidentCase, [current, before])
    : withVictims(namespace, incidentCase, [before, current]);
};

const addToLeak = (
  { metadata, spec, status }: Incident,
  cases: readonly IncidentCase[],
): VictimsPatch | undefined => {
  const pointsToLeak = ({ disturbance }: IncidentCase): boolean => {
    if (disturbance === null || !isRootOf(disturbance, spec.subject.workload.uid)) return false;
    return isSure(disturbance) || disturbance.suspects[0].kind === 'Memory';
  };
  const incidentCase = cases.find(pointsToLeak);
  if (!incidentCase?.disturbance) return undefined;
  // The kills look like crashes, but the leak causes them.
  const cause: Suspect = { ...incidentCase.disturbance.suspects[0], kind: 'Memory' };
  const disturbance: RankedFault = { ...incidentCase.disturbance, suspects: [cause] };
  return {
    diagnosis: addFault(metadata.namespace, { ...incidentCase, disturbance }, status?.diagnosis),
  };
};

/** Clients may know a group by several names. Its members were probed directly, so the cause is certain. */
const addToQuorumGroup = (
  { metadata: { namespace }, spec, status }: Violation,
  cases: readonly IncidentCase[],
): VictimsPatch => {
  const { name } = spec.subject.workload;
  const advice = adviceFields({
    text: 'No action is taken on its clients. Check the group',
    command: `kubectl describe quorumgroup/${name} -n ${namespace}`,
  });
  // A database without a working primary responds, but with errors.
  const kindWithoutPartition = isReplicated(status?.quorum) ? 'Database' : 'Silent';
  const kind = status?.cause?.type === 'NetworkPartition' ? 'Network' : kindWithoutPartition;
  let diagnosis = status?.diagnosis;
  for (const incidentCase of cases) {
    const ranked = incidentCase.disturbance;
    if (ranked === null) continue;
    // The cause has no workload, because it is the group as a whole.
    const party = { name, workload: null };
    const cause: Suspect = { ...ranked.suspects[0], party, probability: 1, isFact: true, kind };
    const disturbance: RankedFault = { ...ranked, suspects: [cause], doubt: null };
    diagnosis = { ...addFault(namespace, { ...incidentCase, disturbance }, diagnosis), ...advice };
  }
  return { diagnosis };
};

/** Returns `undefined` if there is nothing to write, as for every other kind of Incident. */
export const addVictims = (
  incident: Incident | Violation,
  cases: readonly IncidentCase[],
): VictimsPatch | undefined => {
  if (incident.status === undefined || !isUnresolved(incident)) return undefined;
  // Of the Incidents that no trigger has opened, only that of a quorum group explains other faults.
  if (!isOpenedByTrigger(incident)) return addToQuorumGroup(incident, cases);
  return isLeak(incident) ? addToLeak(incident, cases) : undefined;
};
