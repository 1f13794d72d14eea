// SPDX-License-Identifier: Apache-2.0

import type { QuorumVerdict } from '../base/domain/reasons/controllers.ts';
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import { awaitingApproval, type ConditionResult, conditionFor } from './conditions.ts';
import type { QuorumGroup, QuorumGroupStatus } from './quorum-group.ts';
import type { Condition } from './scalars.ts';

/** What each verdict proves; `null`: nothing, as when the operator cannot see the whole group. */
const PROVES: Readonly<Record<QuorumVerdict, Record<'Ready' | 'Available', boolean | null>>> = {
  Healthy: { Ready: true, Available: true },
  Crashed: { Ready: false, Available: true },
  Isolated: { Ready: false, Available: true },
  Partial: { Ready: false, Available: true },
  Asymmetric: { Ready: false, Available: true },
  NoMajority: { Ready: false, Available: false },
  Stalled: { Ready: false, Available: false },
  TwoPrimaries: { Ready: false, Available: true },
  NoPrimary: { Ready: false, Available: false },
  WritesRefused: { Ready: false, Available: false },
  DataLost: { Ready: false, Available: true },
  NotReplicating: { Ready: false, Available: true },
  Lagging: { Ready: false, Available: true },
  CannotFailOver: { Ready: false, Available: true },
  ObserverPartition: { Ready: null, Available: true },
  ObserverSuspect: { Ready: null, Available: null },
  MinorityView: { Ready: null, Available: null },
  Unknown: { Ready: null, Available: null },
};

const health = ({ verdict, summary }: QuorumGroupStatus): ConditionResult[] =>
  Object.entries(PROVES[verdict]).map(([type, holds]) => ({
    type,
    holds,
    reason: verdict,
    message: summary,
  }));

const ABILITY = {
  True: { holds: true, reason: 'NoObstacleSeen' },
  False: { holds: false, reason: 'Prevented' },
  Unknown: { holds: null, reason: 'NotObserved' },
} as const;

const abilities = ({ writable, failoverReady }: QuorumGroupStatus): ConditionResult[] =>
  Object.entries({ Writable: writable, FailoverReady: failoverReady }).flatMap(([type, seen]) =>
    seen === undefined ? [] : { type, ...ABILITY[seen.status], message: seen.message },
  );

const progressing = ({ phase }: QuorumGroupStatus): ConditionResult =>
  phase === 'Moving' || phase === 'Repairing'
    ? { type: 'Progressing', holds: true, reason: phase, message: '' }
    : { type: 'Progressing', holds: false, reason: 'NothingInProgress', message: '' };

const blocked = ({ phase, reason, message = '' }: QuorumGroupStatus): ConditionResult =>
  phase === 'Blocked'
    ? { type: 'Blocked', holds: true, reason: reason ?? phase, message }
    : { type: 'Blocked', holds: false, reason: 'NothingRefused', message: '' };

/** Derives the conditions for the next status of a QuorumGroup. @param stored supplies generation and transition times */
export const groupConditions = (
  stored: Pick<QuorumGroup, 'metadata' | 'status'>,
  status: QuorumGroupStatus,
  nowMs: UnixMs,
): Condition[] =>
  [
    ...health(status),
    progressing(status),
    blocked(status),
    awaitingApproval(status),
    ...abilities(status),
  ].map((each) => conditionFor(stored, each, nowMs));
