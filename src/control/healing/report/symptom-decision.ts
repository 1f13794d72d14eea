// SPDX-License-Identifier: Apache-2.0
/** Says what is being done about one symptom, or why nothing is. The status of a HealingPolicy lists these. */

import type { ContainerDecision, Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, Violation } from '../../../api/incident.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { IncidentCase } from '../diagnose/model.ts';

/** Builds the refusal for an affected workload, which points to the Incident of the root cause. */
export const inhibitedBy = ({ metadata, spec, status }: Incident | Violation): Refusal => {
  // The Incident of a concurrency finding has no diagnosis, but its own workload is the cause.
  const withoutDiagnosis = status?.concurrency ? spec.subject.workload.name : 'a fault elsewhere';
  const cause = status?.diagnosis?.cause?.name ?? withoutDiagnosis;
  return {
    reason: 'Inhibited',
    message: `affected by ${cause}: kubectl homeostat explain incident/${metadata.name} -n ${metadata.namespace}`,
  };
};

/**
 * Returns the refusal or the action to show for a symptom. It has neither while the Incident is being opened, or has
 * only been detected.
 * @param inProgress the open HealingActions, by the name of their Incident
 */
export const decisionOnSymptom = (
  evidence: Evidence,
  incidentCase: IncidentCase | undefined,
  inProgress: ReadonlyMap<string, HealingAction>,
): ContainerDecision => {
  const incident = incidentCase?.incident ?? null;
  const idle = { evidence, incident, refusal: null, action: null };
  if (incidentCase?.causedBy) return { ...idle, refusal: inhibitedBy(incidentCase.causedBy) };
  if (incident?.status === undefined) return idle;
  const isVictim = incident.spec.subject.workload.uid !== subjectKey(evidence);
  if (isVictim) return { ...idle, refusal: inhibitedBy(incident) };
  const action = inProgress.get(incident.metadata.name);
  if (action !== undefined) return { ...idle, action };
  const { reason = 'Detected', message = '' } = incident.status;
  return reason === 'Detected' ? idle : { ...idle, refusal: { reason, message } };
};
