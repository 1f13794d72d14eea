// SPDX-License-Identifier: Apache-2.0
/**
 * The part of the protocol that waits for approval. Nothing is changed or reserved meanwhile, so an approved
 * record is evaluated again as if it were new. An approval stays valid until the deadline while refusals are
 * transient, such as a cooldown; any other refusal ends the record.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { type BlockReason, PASS, type Verdict } from '../../../../base/domain/actions/verdict.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { pluginCommand, requestOf } from '../../../../kubernetes/objects/approval-request.ts';
import {
  actedOn,
  actionIdOf,
  isDoubtedRestart,
  isTrial,
  undoesDeploy,
} from '../../../../kubernetes/objects/healing-action.ts';
import type { ApprovalDecision } from '../../../change/approval/decision.ts';
import { type ApprovalState, approvalState } from '../../../change/approval/state.ts';
import type { GuardDecision } from '../executor-ports.ts';
import { block } from './effect.ts';
import {
  type ClockReading,
  finish,
  iso,
  type ProtocolState,
  type ProtocolTransition,
  since,
  waitFor,
  writeStatus,
} from './state.ts';

/** Time between two evaluations in ms; a new approval triggers one earlier. */
const POLL_EVERY_MS = 60_000;
/** The shorter time that applies once the record is approved, or while something must be installed before approval is possible. */
const RETRY_EVERY_MS = 10_000;
/** Minimum time between two reads of the approvals, in ms. */
const MIN_POLL_INTERVAL_MS = 1_000;

/** The schema's limit for `status.approval.problem`. */
const MAX_PROBLEM = 2048;

/** Refusals that go away by themselves; every other one ends the wait. */
export const TRANSIENT_REASONS: ReadonlySet<string> = new Set<BlockReason>([
  'NotLeader',
  'OutsideWindow',
  'StaleData',
  'NotCorroborated',
  'StormActive',
  'MinHealthy',
  'BreakerOpen',
  'Cooldown',
  'BudgetExhausted',
  'TargetBusy',
  'PDBBlocked',
  'FactMissing',
]);

/** For a leak these are transient too: the leak outlasts them, so ending its request would only create another. */
const TRANSIENT_FOR_LEAKS: ReadonlySet<BlockReason> = new Set<BlockReason>([
  'WarmingUp',
  'Inhibited',
  'InvariantViolated',
  'InvariantUnknown',
]);

/**
 * An estimated time in the status is written again only when it is off by more than `share` of the time left, and by
 * more than `leastMs`. That happens at most once in `everyMs`, because the estimate changes with every sample.
 */
const CORRECTION = { share: 0.1, leastMs: 15_000, everyMs: 30_000 } as const;

const isTransient = ({ spec }: HealingAction, reason: BlockReason): boolean =>
  TRANSIENT_REASONS.has(reason) ||
  (spec.cause.type === 'MemoryLeak' && TRANSIENT_FOR_LEAKS.has(reason));

/** By when to decide, or until when the approved action is blocked. */
type WaitTimes = Readonly<Record<'decideByMs' | 'blockedUntilMs', UnixMs | null>>;

type WaitInput = GuardDecision & { readonly answer: ApprovalDecision };

const timeoutMs = ({ spec }: HealingAction): number => durationMs(spec.limits.approval ?? '0s');

const deadlineOf = (record: HealingAction): string =>
  iso(Date.parse(record.metadata.creationTimestamp) + timeoutMs(record));

const approvalPrompt = (record: HealingAction): string => {
  const why = record.spec.approvalReason?.concat('; ') ?? '';
  const command = pluginCommand(requestOf('healingaction', record));
  return `${why}to approve ${actionIdOf(record)} of ${actedOn(record).name}: ${command}`;
};

/** Time until the approval request expires, in ms. */
const leftMs = (state: ProtocolState, now: ClockReading): number =>
  timeoutMs(state.record) - since(state, state.record.metadata.creationTimestamp, now);

/**
 * Evidence that makes approval unnecessary, such as telemetry that a new leader lacked, usually comes this soon after
 * the request. The same span before `decideBy` counts as close to the OOM kill.
 */
const EARLY_MS = 300_000;
const VERDICT = { everyMs: 3_000, usualMs: 90_000, longestMs: 900_000 } as const;

/** Returns whether the reason to ask may soon go away, so that the guards should run more often. */
const mayBecomeAutomatic = (state: ProtocolState, now: ClockReading): boolean => {
  const { spec, status, metadata } = state.record;
  const isEarly = since(state, metadata.creationTimestamp, now) < EARLY_MS;
  // A request to skip a cooldown is not needed if the cooldown ends, which may be just before the OOM kill. Without
  // `decideBy` the difference is NaN, and the kill does not count as near.
  const isKillNear = Date.parse(status?.decideBy ?? '') - now.wallMs < EARLY_MS;
  const asksForException = spec.exceptions !== undefined;
  if (asksForException && isKillNear) return true;
  return isDoubtedRestart(state.record) || (spec.approvalReason !== undefined && isEarly);
};

/**
 * Returns the time between two evaluations of an unanswered request. A rollback that only lacks its verdict holds up
 * the automatic one. That verdict is usually due within `VERDICT.usualMs`, but may await `startupGrace`.
 */
const pollEveryMs = (state: ProtocolState, now: ClockReading): number => {
  const { spec, metadata } = state.record;
  const ageMs = since(state, metadata.creationTimestamp, now);
  const awaitsVerdict =
    restoresTemplate(actionIdOf(state.record)) &&
    spec.approvalCase?.reasons.join() === 'NoContrast';
  if (awaitsVerdict && ageMs < VERDICT.usualMs) return VERDICT.everyMs;
  const mayChange = mayBecomeAutomatic(state, now) || (awaitsVerdict && ageMs < VERDICT.longestMs);
  return mayChange ? RETRY_EVERY_MS : POLL_EVERY_MS;
};

/**
 * Returns how much longer the guards pause after the request was reported; 0 or less means that they run now. Only a
 * revert or a trial pauses. Its guards read many objects, and a quick approval would have to wait for those reads.
 */
const guardPauseMs = (state: ProtocolState, now: ClockReading): number => {
  const { record, waitReportedAtMs } = state;
  if (waitReportedAtMs === null || !(undoesDeploy(record) || isTrial(record))) return 0;
  return Math.min(waitReportedAtMs + RETRY_EVERY_MS - now.monoMs, leftMs(state, now));
};

/**
 * Returns whether the record is a new revert that has not requested approval yet. Such a record requests it without
 * running the guards first: they have just passed, and run again after the approval.
 */
const isJustPlanned = (state: ProtocolState, now: ClockReading): boolean => {
  const { status, metadata } = state.record;
  return (
    undoesDeploy(state.record) &&
    status?.approval === undefined &&
    since(state, metadata.creationTimestamp, now) < RETRY_EVERY_MS
  );
};

const approvalStateOf = (
  state: ProtocolState,
  answer: ApprovalDecision | null,
  now: ClockReading,
): ApprovalState => approvalState({ lifetime: 'once', isOverdue: leftMs(state, now) <= 0 }, answer);

const expire = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  const message = `expired at ${deadlineOf(state.record)}: ${state.missing ?? 'no approval was given'}`;
  return finish(state, { phase: 'Expired', reason: 'NotApproved', message }, now);
};

/** Requests a read of the approvals, at most once in `MIN_POLL_INTERVAL_MS`. After the deadline it ends the record. */
export const awaitApproval = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  if (approvalStateOf(state, null, now).kind === 'overdue') return expire(state, now);
  if (state.approvalsReadAtMs !== null) {
    const pauseMs = state.approvalsReadAtMs + MIN_POLL_INTERVAL_MS - now.monoMs;
    if (pauseMs > 0) return waitFor(state, pauseMs, 'time');
  }
  return {
    state: { ...state, approvalsReadAtMs: now.monoMs, awaiting: { for: 'approvals' } },
    request: { kind: 'readApprovalDecision' },
  };
};

/**
 * Handles the approvals that were read. Unless the record is rejected or expired, the guards run again. If it is
 * approved and they pass, it is admitted in the same turn, so that two records approved at once cannot use the
 * same budget.
 */
export const onApprovalsRead = (
  state: ProtocolState,
  answer: ApprovalDecision,
  now: ClockReading,
): ProtocolTransition => {
  const { record } = state;
  const deadline = deadlineOf(record);
  const deciding = { ...state, awaiting: { for: 'approvalDecision', answer } } as const;
  const progress = approvalStateOf(state, answer, now);
  if (progress.kind === 'overdue') return expire(state, now);
  if (progress.kind === 'pending') {
    if (isJustPlanned(state, now))
      return keepAwaiting(state, { answer, verdict: PASS, target: null }, now);
    const pauseMs = guardPauseMs(state, now);
    return pauseMs > 0
      ? waitFor(state, pauseMs, 'approvals')
      : { state: deciding, request: { kind: 'decide' } };
  }
  const { name, approver, reason } = progress;
  const approval = { deadline, name, approver };
  if (progress.kind === 'rejected') {
    const message = `rejected by ${approver}${reason === '' ? '' : `: ${reason}`}`;
    return finish(state, { phase: 'Rejected', reason: 'Rejected', message }, now, { approval });
  }
  // The record is approved. The write that admits it is only built here: it goes into the request `decide`, and the
  // executor sends it if the guards pass.
  const write = writeStatus(state, now, {
    phase: 'Admitted',
    admittedAt: iso(now.wallMs),
    approval,
  });
  const admission = write.request.kind === 'kube' ? { admission: write.request.request } : {};
  return {
    state: { ...write.state, awaiting: deciding.awaiting },
    request: { kind: 'decide', ...admission },
  };
};

/** Says why an approved record is not admitted yet. If the guards passed, only the status write can have failed. */
const whyStillWaiting = (verdict: Verdict): string => {
  if (verdict.kind === 'Pass') return 'the HealingAction could not be updated';
  return verdict.kind === 'Refuse' ? verdict.message : verdict.missing;
};

/** Builds the status message: why an approved record waits, or else how to approve it and what is in the way. */
const messageFor = (record: HealingAction, answer: ApprovalDecision, verdict: Verdict): string => {
  if (answer.kind === 'approved') {
    return `approved by ${answer.approver}, waiting: ${whyStillWaiting(verdict)}`;
  }
  if (answer.kind === 'rejected' || answer.problem === '') return approvalPrompt(record);
  return answer.canBeApproved ? `${answer.problem}; ${approvalPrompt(record)}` : answer.problem;
};

/** Returns whether the status has this message already. Numbers are ignored, so that a countdown causes no writes. */
const isAlreadyReported = (record: HealingAction, message: string): boolean =>
  record.status?.message?.replaceAll(/\d+/g, '') === message.replaceAll(/\d+/g, '');

/** Returns whether a stored time differs too much from the current estimate, or only one of the two exists. */
const isOff = (stored: string | undefined, ms: UnixMs | null, now: ClockReading): boolean => {
  if (stored === undefined || ms === null) return (stored === undefined) !== (ms === null);
  const toleranceMs = Math.max(CORRECTION.leastMs, CORRECTION.share * (ms - now.wallMs));
  return Math.abs(Date.parse(stored) - ms) > toleranceMs;
};

/** The times for the status: an approved request may be blocked until a time, and a pending one may be urgent. */
const timesOf = (
  { record }: ProtocolState,
  { answer, verdict, decideByMs = null }: WaitInput,
  now: ClockReading,
): WaitTimes => {
  if (answer.kind === 'approved') {
    const againInMs = verdict.kind === 'Refuse' ? verdict.againInMs : undefined;
    return {
      decideByMs: null,
      blockedUntilMs: againInMs === undefined ? null : now.wallMs + againInMs,
    };
  }
  // If the request expires first, its deadline is the time that matters, so `decideBy` is left out.
  const isBeforeExpiry = decideByMs !== null && decideByMs < Date.parse(deadlineOf(record));
  return { decideByMs: isBeforeExpiry ? decideByMs : null, blockedUntilMs: null };
};

const needsCorrection = (
  { record: { status }, waitReportedAtMs }: ProtocolState,
  { decideByMs, blockedUntilMs }: WaitTimes,
  now: ClockReading,
): boolean =>
  (waitReportedAtMs === null || now.monoMs - waitReportedAtMs >= CORRECTION.everyMs) &&
  (isOff(status?.decideBy, decideByMs, now) ||
    isOff(status?.approval?.blockedUntil, blockedUntilMs, now));

const reportWait = (
  state: ProtocolState,
  report: WaitTimes & {
    readonly message: string;
    readonly problem: string;
    readonly leaderToMove: string | undefined;
    readonly approvedBy: string | undefined;
  },
  now: ClockReading,
): ProtocolTransition => {
  const { message, problem, leaderToMove, approvedBy, decideByMs, blockedUntilMs } = report;
  const approval = {
    deadline: deadlineOf(state.record),
    ...(problem !== '' && { problem: problem.slice(0, MAX_PROBLEM) }),
    ...(leaderToMove && { leaderToMove }),
    ...(approvedBy && { approvedBy }),
    ...(blockedUntilMs !== null && { blockedUntil: iso(blockedUntilMs) }),
  };
  return writeStatus({ ...state, waitReportedAtMs: now.monoMs }, now, {
    phase: 'AwaitingApproval',
    approval,
    message,
    ...(decideByMs !== null && { decideBy: iso(decideByMs) }),
  });
};

/** Keeps waiting and reports why, or ends the record if the refusal is permanent. */
export const keepAwaiting = (
  state: ProtocolState,
  input: WaitInput,
  now: ClockReading,
): ProtocolTransition => {
  const { record } = state;
  const { answer, verdict } = input;
  if (verdict.kind === 'Refuse' && !isTransient(record, verdict.reason))
    return block(state, verdict, now);
  const message = messageFor(record, answer, verdict);
  const isApproved = answer.kind === 'approved';
  // `missing` remembers why an approved record waits. It becomes the message if the record expires.
  const next = { ...state, missing: isApproved ? message : null };
  const leaderToMove = isApproved && verdict.kind === 'Refuse' ? verdict.leaderToMove : undefined;
  // `leaderToMove` names the leader of a quorum group that is in the way.
  const isLeaderToMoveNew = leaderToMove !== record.status?.approval?.leaderToMove;
  const times = timesOf(state, input, now);
  if (
    !isAlreadyReported(record, message) ||
    isLeaderToMoveNew ||
    needsCorrection(state, times, now)
  ) {
    const problem = answer.kind === 'nothing' ? answer.problem : message;
    const approvedBy = isApproved ? answer.approver : undefined;
    return reportWait(next, { ...times, message, problem, leaderToMove, approvedBy }, now);
  }
  // The status is up to date. Poll slowly if only an approver can change anything, since an approval ends the wait.
  const isAsking = answer.kind === 'nothing' && answer.canBeApproved;
  const everyMs = isAsking ? pollEveryMs(state, now) : RETRY_EVERY_MS;
  return waitFor(next, Math.min(everyMs, leftMs(state, now)), 'approvals');
};
