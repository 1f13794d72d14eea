// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentState } from '../../api/incident.ts';
import { certainOutcome } from '../../api/incident-outcome.ts';
import { worstImpactFirst } from '../../base/domain/diagnosis/impact-level.ts';
import { objectText } from '../../base/domain/evidence/platform.ts';
import { impactLevelOf } from '../../control/incidents/impact-level.ts';
import { detectorOf, factsOf } from '../../control/incidents/text/facts.ts';
import { stateText } from '../../control/incidents/text/response.ts';
import { shortFormOf } from '../../control/incidents/text/short-form.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import type { Health, IncidentRow } from '../model/parts.ts';
import type { AnyIncident } from './objects.ts';
import { msOf, worstFirst } from './parts.ts';

const HEALTH: Readonly<Record<IncidentState, Health>> = {
  Escalated: 'critical',
  Open: 'critical',
  Flapping: 'critical',
  Mitigating: 'warning',
  Resolved: 'neutral',
};

/** Rates an Incident. */
export const incidentHealth = (incident: AnyIncident): Health => {
  const { state = 'Open', reason } = incident.status ?? {};
  if (certainOutcome(incident.status) === 'NoLongerObserved') return 'unknown';
  if (state === 'Resolved' && reason === 'Effective') return 'ok';
  // A race stays open until its code is fixed, and must not hide an outage.
  return state === 'Open' && detectorOf(incident) === 'Race' ? 'warning' : HEALTH[state];
};

/** Summarizes an Incident for a list. @param actions at least its own */
export const incidentRow = (
  incident: AnyIncident,
  actions: readonly HealingAction[],
  reading: Reading,
): IncidentRow => {
  const facts = factsOf(incident, actions);
  const {
    metadata: { namespace, name },
    spec,
    status,
  } = facts;
  const { title, cause, impact, error, response } = shortFormOf(facts, reading);
  return {
    namespace,
    name,
    title,
    cause,
    impact,
    ...(error && { error }),
    impactLevel: impactLevelOf(incident, reading.nowMs),
    workload: { namespace, kind: spec.subject.workload.kind, name: spec.subject.workload.name },
    ...('objectRef' in spec && { object: objectText(spec.objectRef) }),
    state: { health: incidentHealth(incident), text: status.state },
    standing: stateText(status),
    reason: status.reason ?? '',
    message: response,
    openedMs: Date.parse(status.openedAt),
    closedMs: msOf(status.closedAt),
  };
};

/** Sorts Incidents by impact. Among equals: escalated ones, then root causes before their symptoms, then by state and age. */
export const byUrgency = (a: IncidentRow, b: IncidentRow): number =>
  worstImpactFirst(a.impactLevel, b.impactLevel) ||
  Number(b.state.text === 'Escalated') - Number(a.state.text === 'Escalated') ||
  Number(a.reason === 'Inhibited') - Number(b.reason === 'Inhibited') ||
  worstFirst(a.state.health, b.state.health) ||
  b.openedMs - a.openedMs;

/** Sorts the Incident that changed last first. */
export const newestFirst = (a: IncidentRow, b: IncidentRow): number =>
  (b.closedMs ?? b.openedMs) - (a.closedMs ?? a.openedMs);
