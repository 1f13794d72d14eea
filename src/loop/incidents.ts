// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../api/incident.ts';
import type { Decisions } from './decisions.ts';
import { incidentStatus, isFinal } from './incident-status.ts';
import type { LoopPorts } from './ports.ts';
import type { Refusals } from './refusals.ts';
import { isSameStatus, writeStatus } from './write-status.ts';

/** Parts that incidents are judged from. */
export interface IncidentParts {
  readonly decisions: Decisions;
  readonly refusals: Refusals;
}

/** Keeps the status of every open incident of a container true. */
export const reconcileIncidents = async (
  ports: LoopPorts,
  parts: IncidentParts,
  signal: AbortSignal,
): Promise<void> => {
  const incidents = ports.state.incidents();
  parts.refusals.retain(new Set(incidents.map(({ metadata }) => metadata.name)));
  const records = new Map<string, Records>();
  for (const incident of incidents) {
    if (signal.aborted) return;
    if (isFinal(incident.status) || incident.spec.since !== undefined) continue;
    const { namespace } = incident.metadata;
    const actions = records.get(namespace) ?? recordsOf(ports, namespace);
    records.set(namespace, actions);
    await reconcile(ports, { ...parts, actions }, incident);
  }
};

/** The records of one namespace by incident, read once a round. */
type Records = ReadonlyMap<string, readonly HealingAction[]>;

const recordsOf = ({ state }: LoopPorts, namespace: string): Records =>
  Map.groupBy(state.actions(namespace), ({ spec }) => spec.incidentRef.name);

const reconcile = async (
  ports: LoopPorts,
  parts: IncidentParts & { readonly actions: Records },
  incident: Incident,
): Promise<void> => {
  const { clock, state } = ports;
  const { name } = incident.metadata;
  const { subject } = incident.spec;
  const status = incidentStatus({
    incident,
    ...parts.decisions.about(incident),
    actions: (parts.actions.get(name) ?? []).toSorted(
      (a, b) =>
        Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp) ||
        a.spec.step.attempt - b.spec.step.attempt,
    ),
    subjectGone: state.pod(subject.pod.uid) === undefined,
    nowMs: clock.wallMs(),
  });
  await writeIncident(ports, incident, status);
};

/** Writes a status if it is another, and tells when state or reason are. */
export const writeIncident = async (
  { cluster, events, log }: LoopPorts,
  incident: Incident,
  status: IncidentStatus,
): Promise<void> => {
  const { name, namespace } = incident.metadata;
  if (incident.status !== undefined && isSameStatus(incident.status, status)) return;
  const reply = await writeStatus(cluster, 'incidents', incident, status);
  if (reply.kind !== 'ok') return;
  if (incident.status?.state === status.state && incident.status.reason === status.reason) return;
  log.info('incident changed', {
    incident: name,
    reason: `${status.state} ${status.reason ?? ''}`.trim(),
    detail: status.message ?? '',
  });
  events.emit({
    type: status.state === 'Escalated' ? 'Warning' : 'Normal',
    reason: `Incident${status.state}`,
    action: 'Heal',
    note: [status.reason, status.message].filter(Boolean).join(': ').slice(0, 1024),
    regarding: {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'Incident',
      namespace,
      name,
      uid: incident.metadata.uid,
    },
  });
};
