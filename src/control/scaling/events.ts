// SPDX-License-Identifier: Apache-2.0

import { changeText, type ReplicaHoldStatus } from '../../api/replica-hold.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { EventReason } from '../../base/domain/reasons/events.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { HELM_CONFLICT } from '../../kubernetes/objects/helm-fields.ts';
import type { ScalingPorts } from './ports.ts';

/** Logs a new change or a new reason for being blocked, and emits an Event on the workload. */
export const emitScalingEvents = (
  { events, log }: Pick<ScalingPorts, 'events' | 'log'>,
  regarding: WorkloadRef,
  before: ReplicaHoldStatus,
  { changes, owner = '', phase, reason, message, undo, approval }: ReplicaHoldStatus,
): void => {
  const emit = (type: 'Normal' | 'Warning', eventReason: EventReason, note: string): void => {
    log.info('the scaling of a workload has changed', {
      entity: `${regarding.namespace}/${regarding.name}`,
      reason: eventReason,
      detail: note,
    });
    events.emit({
      type,
      reason: eventReason,
      action: 'autoscale',
      note: note.slice(0, 1024),
      regarding,
    });
  };
  const change = changes?.at(-1);
  if (change !== undefined && !isSameStatus(change, before.changes?.at(-1))) {
    // The Event and the log outlast the ReplicaHold and the operator.
    const command = undo === undefined ? '' : `; ${HELM_CONFLICT}. To undo it: ${undo}`;
    emit('Normal', 'ScalingDecided', `${changeText(change, owner)}: ${change.because}${command}`);
  }
  const isStopped = phase === 'Blocked' || phase === 'AwaitingApproval';
  const isNewRequest = approval?.request !== before.approval?.request;
  if (isStopped && (phase !== before.phase || reason !== before.reason || isNewRequest)) {
    emit('Warning', 'ScalingBlocked', `${reason}: ${message}`);
  }
};
