// SPDX-License-Identifier: Apache-2.0
/** Derives the conditions of a HealingAction from the rest of its status. There is one function for each type. */

import type { HealingAction, Phase } from '../../../../api/healing-action.ts';
import type { Condition } from '../../../../api/scalars.ts';
import type { ConditionReason } from '../../../../base/domain/reasons/status.ts';
import { isOpen, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { doneTimes } from './record.ts';

type Status = Condition['status'];

interface DerivedCondition {
  readonly type: 'Approved' | 'Admitted' | 'Executed' | 'Verified' | 'Ready';
  readonly status: Status;
  readonly reason: ConditionReason;
  /** The transition time, taken from the record; `undefined` means its creation. */
  readonly since: string | undefined;
}

const approved = ({ status }: HealingAction, phase: Phase): DerivedCondition => {
  const type = 'Approved';
  if (status?.admittedAt !== undefined) {
    // This condition exists only in mode Approve, where a record is admitted only after its approval.
    return { type, status: 'True', reason: 'ApprovedByPerson', since: status.admittedAt };
  }
  const isOver = status?.finishedAt !== undefined;
  if (!isOver) return { type, status: 'Unknown', reason: 'Pending', since: undefined };
  return { type, status: 'False', reason: status?.reason ?? phase, since: status?.finishedAt };
};

const admitted = ({ status }: HealingAction, phase: Phase): DerivedCondition => {
  const type = 'Admitted';
  if (status?.admittedAt !== undefined) {
    return { type, status: 'True', reason: 'GuardsPassed', since: status.admittedAt };
  }
  if (phase === 'Planned' || phase === 'AwaitingApproval') {
    return { type, status: 'Unknown', reason: 'Pending', since: undefined };
  }
  return { type, status: 'False', reason: status?.reason ?? phase, since: status?.finishedAt };
};

const executed = (record: HealingAction, phase: Phase): DerivedCondition => {
  const type = 'Executed';
  const { status } = record;
  const done = doneTimes(record);
  if (done.length > 0 && done.length >= record.spec.intents.length) {
    return { type, status: 'True', reason: 'EffectKnown', since: done.at(-1) };
  }
  if (!isOpen(record)) {
    return { type, status: 'False', reason: status?.reason ?? phase, since: status?.finishedAt };
  }
  if (phase !== 'Executing') {
    return { type, status: 'Unknown', reason: 'Pending', since: undefined };
  }
  const since = status?.steps?.at(-1)?.sentAt;
  return { type, status: 'Unknown', reason: 'EffectInDoubt', since };
};

/** The status of the condition `Verified` for each phase that can be the result of a verification. */
const VERIFIED: Readonly<Record<string, Status>> = {
  Succeeded: 'True',
  Failed: 'False',
  Inconclusive: 'Unknown',
};

const verified = ({ status }: HealingAction, phase: Phase): DerivedCondition => {
  const type = 'Verified';
  // A record can also fail before it has acted. That is no result of a verification, so the condition stays Pending.
  const outcome = status?.actedAt === undefined ? undefined : VERIFIED[phase];
  if (outcome !== undefined) {
    return { type, status: outcome, reason: status?.reason ?? phase, since: status?.finishedAt };
  }
  if (phase === 'Verifying') {
    const since = status?.verification?.startedAt;
    return { type, status: 'Unknown', reason: 'Verifying', since };
  }
  return { type, status: 'Unknown', reason: 'Pending', since: undefined };
};

const ready = (record: HealingAction, phase: Phase): DerivedCondition => {
  const type = 'Ready';
  const { status } = record;
  if (isOpen(record)) return { type, status: 'Unknown', reason: phase, since: undefined };
  const endedWell = phase === 'Succeeded' || phase === 'Simulated';
  const reason = status?.reason ?? phase;
  return { type, status: endedWell ? 'True' : 'False', reason, since: status?.finishedAt };
};

/**
 * Derives every condition of a record from its phase and its own times; reads no clock, so the same
 * record always has the same conditions. `Ready` is True when the record ended well, False when it
 * ended otherwise, and Unknown while it is open.
 */
export const conditionsFor = (record: HealingAction): readonly Condition[] => {
  const phase = phaseOf(record);
  const finishedAt = record.status?.finishedAt;
  const approval = record.spec.mode === 'Approve' ? [approved] : [];
  return [...approval, admitted, executed, verified, ready].map((derive) => {
    const { type, status, reason, since } = derive(record, phase);
    // The record's message explains its end, so only the conditions that changed at that moment repeat it.
    const changedAtEnd = since !== undefined && since === finishedAt;
    return {
      type,
      status,
      reason,
      message: changedAtEnd ? (record.status?.message ?? '') : '',
      lastTransitionTime: since ?? record.metadata.creationTimestamp,
      observedGeneration: record.metadata.generation,
    };
  });
};
