// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident for each ReplicaHold that waits for approval, since notifications are about Incidents. It is resolved
 * when the request is decided or the ReplicaHold is gone. Each name derives from the previous one, so a crash creates
 * no duplicate.
 */

import { REQUEST_CAUSES, type Violation } from '../../api/incident.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import { isAwaitingDecision } from '../../api/replica-hold.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { IncidentReport } from '../incidents/status.ts';
import { IncidentWriter } from '../incidents/writer.ts';
import type { ScalingPorts } from './ports.ts';

const CAUSE = REQUEST_CAUSES.hold;

const keyOf = (namespace: string, hold: string, policyUid: string, workloadUid: string): string =>
  [namespace, hold, policyUid, workloadUid].join();

const holdKeyOf = ({ metadata, spec }: Violation): string =>
  'holdRef' in spec
    ? keyOf(metadata.namespace, spec.holdRef.name, spec.policyRef.uid, spec.subject.workload.uid)
    : '';

const isOpen = ({ status }: Violation): boolean => status?.state !== 'Resolved';

const reportOn = ({ metadata }: Violation, hold: ReplicaHold | undefined): IncidentReport => {
  const base = {
    openedAt: metadata.creationTimestamp,
    cause: { type: CAUSE, summary: 'Homeostat changes the replicas only with approved settings.' },
  };
  if (hold !== undefined && isAwaitingDecision(hold)) {
    const request = hold.status?.phase === 'AwaitingApproval' && { message: hold.status.message };
    return { ...base, ...request, state: 'Open', reason: 'AwaitingApproval' };
  }
  const ended = { ...base, state: 'Resolved' } as const;
  if (hold === undefined)
    return { ...ended, reason: 'SubjectGone', message: 'the ReplicaHold was deleted' };
  const { decision, approver } = hold.status?.approval ?? {};
  const message =
    decision === undefined
      ? 'no approval is needed any more'
      : `${approver} ${decision === 'Approve' ? 'approved' : 'rejected'} the settings`;
  return { ...ended, reason: 'SignalCleared', message };
};

/** Keeps one Incident open for each pending request of a ReplicaHold. */
export class HoldIncidents {
  readonly #ports: ScalingPorts;
  readonly #incidents: IncidentWriter;

  constructor(ports: ScalingPorts) {
    this.#ports = ports;
    this.#incidents = new IncidentWriter(ports);
  }

  /** Lists the work that opens, updates and resolves them. */
  tasks(): readonly Task[] {
    const { state } = this.#ports;
    const own = state
      .violations()
      .filter(({ spec }) => 'holdRef' in spec)
      .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
    const incidents = Map.groupBy(own, holdKeyOf);
    const holds = new Map(
      state.holds().map((hold) => {
        const { metadata, spec } = hold;
        return [
          keyOf(metadata.namespace, metadata.name, spec.policyRef.uid, spec.workload.uid),
          hold,
        ];
      }),
    );
    const updates = own.filter(isOpen).map((incident) => {
      const report = reportOn(incident, holds.get(holdKeyOf(incident)));
      const run = () => this.#incidents.report(incident, report);
      return { namespace: incident.metadata.namespace, run };
    });
    const creations = [...holds].flatMap(([key, hold]) => {
      const earlier = incidents.get(key) ?? [];
      if (hold.status?.phase !== 'AwaitingApproval' || earlier.some(isOpen)) return [];
      const run = () => this.#incidents.open({ kind: 'hold', hold, previous: earlier.at(-1) });
      return [{ namespace: hold.metadata.namespace, run }];
    });
    return [...updates, ...creations];
  }
}
