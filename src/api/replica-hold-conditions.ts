// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import { awaitingApproval, type ConditionResult, conditionFor } from './conditions.ts';
import type { ReplicaHold, ReplicaHoldStatus } from './replica-hold.ts';
import type { Condition } from './scalars.ts';

/** Returns whether the replicas follow the demand. A workload that its autoscaler keeps at zero has no demand to know. */
export const isScaling = ({ phase, reason, demand }: ReplicaHoldStatus): boolean =>
  phase !== 'Blocked' &&
  phase !== 'AwaitingApproval' &&
  (demand !== undefined || ['Idle', 'Triggered', 'NotTriggered'].includes(reason));

const ready = (status: ReplicaHoldStatus): ConditionResult =>
  isScaling(status)
    ? { type: 'Ready', holds: true, reason: 'AtWork', message: '' }
    : { type: 'Ready', holds: false, reason: status.reason, message: status.message };

const holding = ({ held }: ReplicaHoldStatus): ConditionResult =>
  held === undefined
    ? { type: 'Holding', holds: false, reason: 'NothingHeld', message: '' }
    : {
        type: 'Holding',
        holds: true,
        reason: 'ValueHeld',
        message: `Set to ${held.value}; it was ${held.before}.`,
      };

/** Derives the conditions for the next status of a ReplicaHold. @param stored supplies generation and transition times */
export const holdConditions = (
  stored: Pick<ReplicaHold, 'metadata' | 'status'>,
  status: ReplicaHoldStatus,
  nowMs: UnixMs,
): Condition[] =>
  [ready(status), holding(status), awaitingApproval(status)].map((each) =>
    conditionFor(stored, each, nowMs),
  );
