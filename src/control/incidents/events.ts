// SPDX-License-Identifier: Apache-2.0
import {
  type Incident,
  type IncidentStatus,
  REQUEST_CAUSES,
  type Violation,
} from '../../api/incident.ts';
import { API_VERSION } from '../../api/scalars.ts';
import type { EventSink } from '../../base/domain/cluster/cluster.ts';
import type { EventReason } from '../../base/domain/reasons/events.ts';
import { isOpenedByTrigger } from './text/facts.ts';

type Event = Parameters<EventSink['emit']>[0];

const CAUSES: readonly EventReason[] = [
  'NetworkPartition',
  'ReplicationFailure',
  'QuorumLoss',
  ...Object.values(REQUEST_CAUSES),
];

/** Healing goes through many reasons, and each is worth an Event. */
const onIncident = (
  { metadata, status: before }: Incident | Violation,
  status: IncidentStatus,
): Event | null => {
  if (before?.state === status.state && before.reason === status.reason) return null;
  const { namespace, name, uid } = metadata;
  return {
    type: status.state === 'Escalated' ? 'Warning' : 'Normal',
    reason: `Incident${status.state}`,
    action: 'Heal',
    note: [status.reason, status.message].filter(Boolean).join(': ').slice(0, 1024),
    regarding: { apiVersion: API_VERSION, kind: 'Incident', namespace, name, uid },
  };
};

/** The workload already has an Event for each reason, so only opening and closing are added. */
const onWorkload = (
  { metadata, spec, status: before }: Violation,
  status: IncidentStatus,
): Event | null => {
  if (before?.state === status.state) return null;
  const cause = CAUSES.find((each) => each === status.cause?.type) ?? 'InvariantViolated';
  return {
    type: status.state === 'Open' ? 'Warning' : 'Normal',
    reason: status.state === 'Open' ? cause : `Incident${status.state}`,
    action: 'Watch',
    note: (status.message ?? '').slice(0, 1024),
    regarding: { ...spec.subject.workload, namespace: metadata.namespace },
  };
};

/** Returns the Event for a new status; `null`: the change is too small for one. */
export const eventFor = (incident: Incident | Violation, status: IncidentStatus): Event | null =>
  isOpenedByTrigger(incident) || 'objectRef' in incident.spec
    ? onIncident(incident, status)
    : onWorkload(incident, status);
