// SPDX-License-Identifier: Apache-2.0
import {
  HEARTBEAT_MS,
  type MemberState,
  type QuorumGroup,
  type QuorumGroupStatus,
} from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isReplicated, memberChangeText } from '../../control/incidents/text/replication.ts';
import { inWords } from '../../control/incidents/text/words.ts';
import type { ApprovalRow } from '../model/approvals.ts';
import type { Badge, Health } from '../model/parts.ts';
import type { QuorumMatrix, QuorumRow } from '../model/quorum.ts';
import { msOf } from './parts.ts';
import { isTurning, linkOf, progressOf, TURNING } from './quorum-state.ts';

const SHOWN_CHANGES = 20;

const MEMBER_HEALTH: Readonly<Record<MemberState, Health>> = {
  Serving: 'ok',
  Waiting: 'warning',
  Leaderless: 'critical',
  Dead: 'critical',
  Silent: 'unknown',
};

const PROGRESS_HEALTH: Readonly<Record<ReturnType<typeof progressOf>['state'], Health>> = {
  Primary: 'ok',
  CaughtUp: 'ok',
  Lagging: 'warning',
  Busy: 'warning',
  Replaced: 'critical',
  Cut: 'critical',
  Stuck: 'critical',
  Disconnected: 'critical',
  Unknown: 'unknown',
};

const OUTCOME_HEALTH: Readonly<Record<string, Health>> = {
  Done: 'ok',
  Returned: 'ok',
  Undone: 'ok',
  Pending: 'warning',
  Withdrawn: 'warning',
  Running: 'warning',
  Asked: 'warning',
  NotDone: 'critical',
};

const outcomeBadge = (text: string): Badge => ({ health: OUTCOME_HEALTH[text] ?? 'neutral', text });

const replicationOf = (member: QuorumGroupStatus['members'][number]) => {
  const { state, ...rest } = progressOf(member);
  return { ...rest, state: { health: PROGRESS_HEALTH[state], text: inWords(state) } };
};

/** Who reaches whom. @param isCurrent false: advice is left out, because it could lose data in another state */
export const quorumMatrix = (
  { leader, members, manualSteps }: Pick<QuorumGroupStatus, 'leader' | 'members' | 'manualSteps'>,
  isCurrent: boolean,
): QuorumMatrix => ({
  ...(isCurrent && manualSteps && { manualSteps }),
  leader: leader ?? null,
  members: members.map((member) => ({
    name: member.name,
    state: { health: MEMBER_HEALTH[member.state], text: member.state },
    note: member.note ?? '',
    links: members.map(({ name }) => linkOf(member, name)),
    ...(isReplicated({ members }) && { replication: replicationOf(member) }),
  })),
});

const verdictOf = (status: QuorumGroupStatus, isCurrent: boolean): Badge => {
  const { verdict: text, conditions = [] } = status;
  if (!isCurrent) return { health: 'unknown', text: `${text} (out of date)` };
  if (text === 'Healthy') return { health: isTurning(status) ? 'warning' : 'ok', text };
  if (text === 'Lagging' || text === 'CannotFailOver') return { health: 'warning', text };
  const isBlind = conditions.some((each) => each.type === 'Ready' && each.status === 'Unknown');
  return { health: isBlind ? 'unknown' : 'critical', text };
};

const changesOf = ({
  moves,
  steered = [],
  memberChanges = [],
  members,
}: QuorumGroupStatus): QuorumRow['changes'] =>
  [
    ...moves.map((move) => ({
      change: move,
      kind: 'transfer' as const,
      what: `${isReplicated({ members }) ? 'handover' : 'leader transfer'} from ${move.from} to ${move.to}`,
    })),
    ...steered.map((each) => ({
      change: each,
      kind: 'withdrawal' as const,
      what: `withdrawal of ${each.member} from client traffic`,
    })),
    ...memberChanges.map((each) => ({
      change: each,
      kind: 'member' as const,
      what: memberChangeText(each),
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
  const { members, ...matrix } = quorumMatrix(status, isCurrent);
  const outdated = (badge: Badge): Badge => ({ ...badge, health: 'unknown' });
  return {
    namespace,
    name,
    ...matrix,
    ...(status.dataRisks && { dataRisks: status.dataRisks }),
    members: isCurrent
      ? members
      : members.map(({ replication, ...each }) => ({
          ...each,
          state: outdated(each.state),
          ...(replication && {
            replication: { ...replication, state: outdated(replication.state) },
          }),
        })),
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
