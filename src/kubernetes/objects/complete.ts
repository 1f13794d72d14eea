// SPDX-License-Identifier: Apache-2.0
/**
 * Adds to a stored object the fields that the release which wrote it did not have, so that all other code reads one
 * form. What this version writes must pass unchanged: otherwise its status would be written again in every pass.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus, Told } from '../../api/incident.ts';
import { outcomeOf } from '../../api/incident-outcome.ts';
import { isAtLeast } from '../../base/domain/diagnosis/impact-level.ts';

/** A receiver that was paged by the type of a message has no record of that page, and would get a second one. */
const withPage = (told: Told, { impactLevels = [] }: IncidentStatus): Told => {
  const { news, time, pagedAt, recovery } = told;
  if (news === undefined || pagedAt !== undefined || recovery !== undefined) return told;
  const { level = 'None' } =
    impactLevels.findLast((each) => Date.parse(each.time) <= Date.parse(time)) ?? {};
  return {
    // A request without harm may have been sent as a warning, and must still page if harm follows.
    ...(news === 'Asked' && isAtLeast(level, 'Unknown') && { severity: 'error' }),
    ...(news === 'Escalated' && { severity: 'critical' }),
    ...told,
    pagedAt: time,
  };
};

export const completeIncident = (status: IncidentStatus): IncidentStatus => {
  const { outcome, notices, diagnosis } = status;
  return {
    ...status,
    ...(outcome === undefined && outcomeOf(status)),
    ...(diagnosis && { diagnosis: { nextStep: { text: diagnosis.advice }, ...diagnosis } }),
    ...(notices && {
      notices: Object.fromEntries(
        Object.entries(notices).map(([receiver, told]) => [receiver, withPage(told, status)]),
      ),
    }),
  };
};

export const completeHealingAction = ({ metadata, spec, status }: HealingAction): HealingAction => {
  const [text, actedAt] = [spec.approvalReason, status?.actedAt];
  return {
    metadata,
    spec: text ? { approvalCase: { reasons: [], clauses: [{ text }] }, ...spec } : spec,
    ...(status && {
      status: actedAt ? { doneAt: spec.intents.map(() => actedAt), ...status } : status,
    }),
  };
};
