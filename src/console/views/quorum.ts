// SPDX-License-Identifier: Apache-2.0
import {
  HEARTBEAT_MS,
  type MemberState,
  type QuorumGroup,
  type QuorumGroupStatus,
} from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { ApprovalRow } from '../model/approvals.ts';
import type { Badge, Health } from '../model/parts.ts';
import type { QuorumMatrix, QuorumRow } from '../model/quorum.ts';
import { msOf } from './parts.ts';
import { isTurning, linkOf, TURNING } from './quorum-state.ts';

const SHOWN_CHANGES = 20;

const MEMBER_HEALTH: Readonly<Record<MemberState, Health>> = {
  Serving: 'ok',
  Waiting: 'warning',
  Leaderless: 'critical',
  Dead: 'critical',
  Silent: 'unknown',
};

const OUTCOME_HEALTH: Readonly<Record<string, Health>> = {
  Done: 'ok',
  Returned: 'ok',
  Pending: 'warning',
  Withdrawn: 'warning',
  Running: 'warning',
  Asked: 'warning',
  NotDone: 'critical',
};

const outcomeBadge = (text: string): Badge => ({ health: OUTCOME_HEALTH[text] ?? 'neutral', text });

/** Who reaches whom. */
export const quorumMatrix = ({
  leader,
  members,
}: Pick<QuorumGroupStatus, 'leader' | 'members'>): QuorumMatrix => ({
  leader: leader ?? null,
  members: members.map((member) => ({
    name: member.name,
    state: { health: MEMBER_HEALTH[member.state], text: member.state },
    note: member.note ?? '',
    links: members.map(({ name }) => linkOf(member, name)),
  })),
});

const verdictOf = (status: QuorumGroupStatus, isCurrent: boolean): Badge => {
  const { verdict: text, conditions = [] } = status;
  if (!isCurrent) return { health: 'unknown', text: `${text} (out of date)` };
  if (text === 'Healthy') return { health: isTurning(status) ? 'warning' : 'ok', text };
  const isBlind = conditions.some((each) => each.type === 'Ready' && each.status === 'Unknown');
  return { health: isBlind ? 'unknown' : 'critical', text };
};

const changesOf = ({ moves, steered = [] }: QuorumGroupStatus): QuorumRow['changes'] =>
  [
    ...moves.map((move) => ({
      change: move,
      kind: 'transfer' as const,
      what: `leader transfer from ${move.from} to ${move.to}`,
    })),
    ...steered.map((each) => ({
      change: each,
      kind: 'withdrawal' as const,
      what: `withdrawal of ${each.member} from client traffic`,
    })),
  ]
    .map(({ change: { time, outcome, message }, ...row }) => ({
      ...row,
      atMs: Date.parse(time),
      outcome: outcomeBadge(outcome),
      message,
    }))
    .sort((a, b) => b.atMs - a.atMs)
    .slice(0, SHOWN_CHANGES);

const repairOf = (repair: Repair): QuorumRow['repair'] => ({
  what: `${repair.action} ${repair.member}`,
  state: outcomeBadge(repair.state),
  why: repair.evidence,
  message: [repair.reason, repair.message].filter(Boolean).join(': '),
  snapshotCommand: repair.done === 0 ? repair.snapshot : null,
  steps: repair.steps.map(({ text }, index) => ({ text, isDone: index < repair.done })),
});

const NOT_OBSERVED = {
  leader: null,
  members: [],
  verdict: { health: 'unknown', text: 'Not observed yet' },
  summary: 'The operator has not probed the members yet.',
  confidencePercent: 0,
  observedMs: null,
  mode: '',
  blocked: null,
  changes: [],
  repair: null,
} as const;

/** Describes one group. @param pending the approval requests of any objects */
export const quorumRow = (
  { metadata: { namespace, name, uid }, status }: QuorumGroup,
  pending: readonly ApprovalRow[],
  nowMs: UnixMs,
): QuorumRow => {
  const approval = pending.find(({ request }) => request.uid === uid) ?? null;
  if (status === undefined) return { namespace, name, approval, ...NOT_OBSERVED };
  const observedMs = msOf(status.observedAt);
  const isCurrent = observedMs !== null && nowMs - observedMs < 2 * HEARTBEAT_MS;
  const { leader, members } = quorumMatrix(status);
  return {
    namespace,
    name,
    leader,
    members: isCurrent
      ? members
      : members.map((each) => ({ ...each, state: { ...each.state, health: 'unknown' } })),
    verdict: verdictOf(status, isCurrent),
    summary: isTurning(status) ? `Healthy ${TURNING}` : status.summary,
    confidencePercent: status.confidence,
    observedMs,
    mode: status.mode,
    blocked: status.phase === 'Blocked' ? `${status.reason}: ${status.message}` : null,
    changes: changesOf(status),
    repair: status.repair ? repairOf(status.repair) : null,
    approval,
  };
};
