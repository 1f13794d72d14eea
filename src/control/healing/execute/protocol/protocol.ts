// SPDX-License-Identifier: Apache-2.0
/**
 * The protocol of a HealingAction ("the record") as a pure function: a state and a reply in, the next state and the
 * next request out. It uses no I/O, clock or randomness. driver.ts calls `begin` once, performs each request, and
 * passes the reply to `step`.
 *
 * ```
 *  Planned ──guards──► Admitted ──guards, sentAt──► Executing ──done──► Settling ──last──► Verifying
 *    │  │                │   ▲                       │   │  ▲             │   │              │
 *    │  ├─DryRun─► Simulated └──429, 409, not done───┘   │  └─next write──┘   │              ▼
 *    │  └─Approve─► AwaitingApproval ─► Admitted, Rejected, Expired, Blocked    │
 *    └──────────► Blocked ◄──┘        other pod ► Blocked └► Failed ◄─────────┘   Succeeded │ Failed │ Inconclusive
 *                                                            Undoing ◄──────┘
 *                                                             └► Undone
 * ```
 *
 * - After the first write neither a guard nor a refusal ends the record. If an effect does not
 *   settle in time, the writes are undone where possible; if it settles after all, the record continues.
 *   A verification may also have them undone. Each write is sent until it is done.
 * - What to do next follows from the record alone ({@link proceed}); the rest of the state only saves
 *   requests. A crash at any point therefore loses nothing: the next leader continues from the record.
 * - Every status write carries the record's resourceVersion and the writer's epoch, which numbers the leaders'
 *   terms. After a conflict the record is read again. If it has a higher epoch, this leader stops for good.
 * - `limits.timeout` bounds Admitted to Settling; `limits.settle` each Settling. A deadline ends something
 *   only on a fresh response from the API server: while that is unreachable, nothing is concluded.
 * - Unknown facts and a lost lease do not block a record, they make it wait, until `timeout` expires.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { ApiReply } from '../../../../base/domain/cluster/cluster.ts';
import { isOpen, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../../kubernetes/objects/parse-kinds.ts';
import type { ApprovalDecision } from '../../../change/approval/decision.ts';
import type { Action } from '../action.ts';
import type { GuardDecision } from '../executor-ports.ts';
import { awaitApproval, keepAwaiting, onApprovalsRead } from './approval.ts';
import {
  AFTER_UNKNOWN_OUTCOME,
  announce,
  block,
  giveUp,
  isTimedOut,
  onEffect,
  onPreconditions,
  onProbe,
  sendEffect,
  startProbe,
} from './effect.ts';
import { dueIntent, fenceEpochOf } from './record.ts';
import {
  type ClockReading,
  done,
  finish,
  iso,
  type ProtocolReply,
  type ProtocolState,
  type ProtocolTransition,
  readRecord,
  retryLater,
  stepsOf,
  withRecord,
  writeLater,
  writeStatus,
} from './state.ts';
import { continueTrial } from './trial.ts';
import {
  afterObservation,
  observe,
  onAnalysis,
  onObservation,
  onRead,
  settleAction,
  startCheck,
  waitForFirst,
} from './verification.ts';

/** A decision older than this many ms is not acted on, because the process may have been suspended. */
const DECISION_FRESH_MS = 10_000;

/** Starts the protocol of a record, or resumes it after a crash; there is no difference. */
export const begin = (
  record: HealingAction,
  { action, ...self }: ProtocolState['self'] & { readonly action: Action },
  now: ClockReading,
): ProtocolTransition => {
  const state: ProtocolState = {
    record,
    action,
    self,
    begunAtMs: now.monoMs,
    awaiting: { for: 'wake' },
    pass: null,
    announced: null,
    approvalsReadAtMs: null,
    waitReportedAtMs: null,
    failures: 0,
    writeFailures: 0,
    missing: null,
    anchors: {},
  };
  return takeRecord(state, record, now);
};

/**
 * Takes a newer copy of the record, and stops if it is recreated, terminal, or owned by a newer leader. Otherwise it
 * continues with `resume`. The uid is checked first, because a recreated record says nothing about ours.
 */
const takeRecord = (
  state: ProtocolState,
  record: HealingAction,
  now: ClockReading,
  resume: typeof proceed = proceed,
): ProtocolTransition => {
  const taken = withRecord(state, record, now);
  if (record.metadata.uid !== state.record.metadata.uid) return done(state, 'gone');
  if (!isOpen(record)) return done(taken, 'terminal');
  if (fenceEpochOf(record) > state.self.epoch) return done(taken, 'fenced');
  return resume(taken, now);
};

/** Returns whether the guards passed, or the object was read, recently enough to write now. */
const isPassFresh = ({ pass }: ProtocolState, now: ClockReading): boolean =>
  pass !== null && now.monoMs - pass.atMs <= DECISION_FRESH_MS;

const evaluateGuards = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  if (isTimedOut(state, now)) return giveUp(state, now);
  return {
    state: { ...state, pass: null, awaiting: { for: 'decision' } },
    request: { kind: 'decide' },
  };
};

// The next four functions each continue a record in the phase of the same name.
const planned = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  if (state.record.spec.mode === 'DryRun') {
    const { missingPermission } = state.record.spec;
    const message =
      missingPermission === undefined
        ? 'the dry run was accepted; nothing was changed'
        : `the guards passed; nothing was changed. Approve and Auto will need a permission: ${missingPermission}`;
    return finish(state, { phase: 'Simulated', reason: 'DryRunPassed', message }, now);
  }
  if (state.record.spec.mode === 'Approve') return awaitApproval(state, now);
  if (!isPassFresh(state, now)) return evaluateGuards(state, now);
  return writeStatus(state, now, { phase: 'Admitted', admittedAt: iso(now.wallMs) });
};

const admitted = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  if (isTimedOut(state, now)) return giveUp(state, now);
  const wait = waitForFirst(state, now);
  if (wait !== null) return wait;
  return isPassFresh(state, now) ? announce(state, now) : evaluateGuards(state, now);
};

/** Sends a write only if this process has just announced it. Otherwise it may have been sent, so it is probed. */
const executing = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  const last = stepsOf(state.record).at(-1);
  const isAnnounced = last !== undefined && last.sentAt === state.announced;
  return isAnnounced && isPassFresh(state, now)
    ? sendEffect(state)
    : startProbe(state, AFTER_UNKNOWN_OUTCOME);
};

/**
 * An undo write keeps the phase Undoing, so only its step shows that it was announced and has no result yet. It is then
 * handled as in Executing. Otherwise the workload is observed before the next undo.
 */
const undoing = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  const last = stepsOf(state.record).at(-1);
  const isInDoubt = last?.undo === true && last.observedAt === undefined;
  return isInDoubt ? executing(state, now) : observe(state);
};

/** Derives what to do next from the record. */
const proceed = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  switch (phaseOf(state.record)) {
    case 'Planned':
      return planned(state, now);
    case 'AwaitingApproval':
      return awaitApproval(state, now);
    case 'Admitted':
      return admitted(state, now);
    case 'Executing':
      return executing(state, now);
    case 'Settling':
      return observe(state);
    case 'Verifying':
      return startCheck(state, now);
    case 'Undoing':
      return undoing(state, now);
    case 'Succeeded':
    case 'Failed':
    case 'Inconclusive':
    case 'Undone':
    case 'Blocked':
    case 'Rejected':
    case 'Expired':
    case 'Simulated':
      return done(state, 'terminal');
  }
};

/** Handles the guards' decision before the first write. */
const onDecision = (
  state: ProtocolState,
  decision: GuardDecision,
  now: ClockReading,
): ProtocolTransition => {
  const { verdict, target } = decision;
  switch (verdict.kind) {
    case 'Pass': {
      const missing = 'the target was not read';
      if (target === null) return retryLater({ ...state, missing });
      if (target.uid !== dueIntent(state.record)?.intent.preconditions.uid) {
        const message = 'the target was replaced by another object with the same name';
        return block(state, { reason: 'TargetChanged', message }, now);
      }
      const pass = { ...target, atMs: now.monoMs };
      return proceed({ ...state, pass, failures: 0, missing: null }, now);
    }
    case 'Refuse':
      // A lost lease says nothing against the action, so the record is not blocked. The holder of the lease continues
      // it.
      if (verdict.reason === 'NotLeader') return retryLater({ ...state, missing: verdict.message });
      return block(state, verdict, now);
    case 'Unknown':
      return retryLater({ ...state, missing: verdict.missing });
  }
};

/** Handles the response to a write of the record's status. */
const onWritten = (
  state: ProtocolState,
  reply: ApiReply,
  context: { readonly announces: string | null; readonly now: ClockReading },
): ProtocolTransition => {
  const { announces, now } = context;
  const failed = { ...state, writeFailures: state.writeFailures + 1 };
  switch (reply.kind) {
    case 'ok': {
      const record = parseHealingAction(reply.body);
      if (record === null) return readRecord(failed);
      return takeRecord({ ...state, announced: announces, writeFailures: 0 }, record, now);
    }
    case 'unknown':
      return readRecord(failed);
    case 'notSent':
      return writeLater(failed);
    case 'refused': {
      const { status } = reply;
      // After a conflict (409), a deletion (404) or a server error, our copy of the record may be outdated.
      const mayHaveChanged = status === 409 || status === 404 || status >= 500;
      return mayHaveChanged ? readRecord(failed) : writeLater(failed, reply.retryAfterMs);
    }
  }
};

/**
 * Handles the guards' decision about a record that awaits approval. If it was approved and they passed, the executor
 * has already sent the write that admits it, and `admission` is the response.
 */
const onApprovalDecision = (
  state: ProtocolState,
  decision: GuardDecision,
  { answer, now }: { readonly answer: ApprovalDecision; readonly now: ClockReading },
): ProtocolTransition => {
  const { target, admission } = decision;
  if (admission === undefined) return keepAwaiting(state, { ...decision, answer }, now);
  const isSameTarget = target?.uid === dueIntent(state.record)?.intent.preconditions.uid;
  // If the target was replaced or not read, keep no `pass`. The guards then run once more and report what has changed.
  const pass = target !== null && isSameTarget ? { ...target, atMs: now.monoMs } : null;
  return onWritten({ ...state, pass, missing: null }, admission, { announces: null, now });
};

/** Handles the record as it was read again, after a status write that failed or whose outcome is unknown. */
const onRecord = (state: ProtocolState, reply: ApiReply, now: ClockReading): ProtocolTransition => {
  if (reply.kind === 'refused' && reply.status === 404) return done(state, 'gone');
  const record = reply.kind === 'ok' ? parseHealingAction(reply.body) : null;
  if (record === null) return retryLater(state);
  // The first conflict is retried at once; repeated write failures back off.
  const resume = state.writeFailures > 1 ? (taken: ProtocolState) => writeLater(taken) : proceed;
  return takeRecord({ ...state, failures: 0 }, record, now, resume);
};

const onKube = (state: ProtocolState, reply: ApiReply, now: ClockReading): ProtocolTransition => {
  const { awaiting } = state;
  switch (awaiting.for) {
    case 'write':
      return onWritten(state, reply, { announces: awaiting.announces, now });
    case 'record':
      return onRecord(state, reply, now);
    case 'effect':
      return onEffect(state, reply, now);
    case 'probe':
      return onProbe(state, reply, { probe: awaiting, now });
    case 'preconditions':
      return onPreconditions(state, reply, now);
    case 'check':
      return onRead(state, reply, { ...awaiting, now });
    default:
      return proceed(state, now);
  }
};

const onAnswer = (
  state: ProtocolState,
  { answer }: Extract<ProtocolReply, { kind: 'answer' }>,
  now: ClockReading,
): ProtocolTransition => {
  const { awaiting } = state;
  switch (awaiting.for) {
    case 'image':
      return afterObservation(state, awaiting.input, now, answer);
    case 'settle':
      return settleAction(state, { ...awaiting.input, answer }, now);
    case 'trial':
      return continueTrial(state, awaiting, now, { answer });
    case 'check':
      return onAnalysis(state, answer, { ...awaiting, now });
    default:
      return proceed(state, now);
  }
};

/**
 * Takes one reply and returns the next request. A reply of an unexpected kind is ignored, and the record alone
 * decides how to continue.
 */
export const step = (
  state: ProtocolState,
  reply: ProtocolReply,
  now: ClockReading,
): ProtocolTransition => {
  switch (reply.kind) {
    case 'kube':
      return onKube(state, reply.reply, now);
    case 'decision':
      if (state.awaiting.for === 'trial')
        return continueTrial(state, state.awaiting, now, { admission: reply.decision.verdict });
      if (state.awaiting.for === 'approvalDecision') {
        return onApprovalDecision(state, reply.decision, { answer: state.awaiting.answer, now });
      }
      return state.awaiting.for === 'decision'
        ? onDecision(state, reply.decision, now)
        : proceed(state, now);
    case 'approvals':
      return state.awaiting.for === 'approvals'
        ? onApprovalsRead(state, reply.answer, now)
        : proceed(state, now);
    case 'observation':
      return onObservation(state, reply.seen, now);
    case 'answer':
      return onAnswer(state, reply, now);
    case 'woken':
      return proceed(state, now);
  }
};
