// SPDX-License-Identifier: Apache-2.0
/**
 * The state of the protocol of a HealingAction ("the record") between two steps, and the messages that the protocol
 * exchanges with its driver.
 *
 * Everything that must survive a crash is in the record. The other fields of {@link ProtocolState} may be lost at
 * any time: without them, the protocol reads, probes and decides again.
 */

import {
  type HealingAction,
  type HealingActionStatus,
  OPEN_PHASES,
  type TERMINAL_PHASES,
} from '../../../../api/healing-action.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { ApiReply, ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import type { AnalysisAnswer, AnalysisQuery } from '../../../../base/domain/messages/analysis.ts';
import { backoffMs } from '../../../../base/domain/runtime/backoff.ts';
import type { MonoMs, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { RECORDS, recordPatch } from '../../../../kubernetes/objects/healing-action.ts';
import type { ApprovalDecision } from '../../../change/approval/decision.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import type { Action, ObjectPreconditions, SettleInput, VerifyResponse } from '../action.ts';
import type { GuardDecision } from '../executor-ports.ts';
import type { TrialRemedy } from '../trial/remedy.ts';
import { conditionsFor } from './conditions.ts';
import { dueIntent } from './record.ts';

/** Both clocks at one moment. Records store wall time, and durations are measured on the monotonic clock. */
export interface ClockReading {
  readonly wallMs: UnixMs;
  readonly monoMs: MonoMs;
}

/** What ends a wait besides its time. */
export type WakeOn = 'time' | 'pods' | 'approvals';

/** What the protocol wants next. */
export type ProtocolRequest =
  | { readonly kind: 'kube'; readonly request: ApiRequest }
  /**
   * Gather the facts and evaluate the guards again. If they pass, `admission` is written before any other change
   * in the namespace is admitted. With `nextPod`, they decide whether a trial goes on to that pod.
   */
  | {
      readonly kind: 'decide';
      readonly admission?: ApiRequest;
      readonly nextPod?: { readonly name: string; readonly uid: string };
    }
  /** Read the approvals of this record. */
  | { readonly kind: 'readApprovalDecision' }
  /** Read the record's workload and its pods. */
  | { readonly kind: 'observe' }
  | { readonly kind: 'query'; readonly query: AnalysisQuery }
  /** Wait this many ms, or until a pod or an approval changes. */
  | { readonly kind: 'wait'; readonly ms: number; readonly wake: WakeOn }
  | { readonly kind: 'done'; readonly end: 'terminal' | 'fenced' | 'gone' };

/** What the driver answers; the kind follows from the request. */
export type ProtocolReply =
  | { readonly kind: 'kube'; readonly reply: ApiReply }
  | { readonly kind: 'decision'; readonly decision: GuardDecision }
  | { readonly kind: 'approvals'; readonly answer: ApprovalDecision }
  | { readonly kind: 'observation'; readonly seen: Fact<SeenWorkload> }
  /** `null` if the analysis was unavailable. */
  | { readonly kind: 'answer'; readonly answer: AnalysisAnswer | null }
  | { readonly kind: 'woken' };

/** What follows when a probe finds that the effect was not done. */
export type IfNotDone =
  | { readonly kind: 'again'; readonly httpStatus: number | null; readonly note: string }
  | { readonly kind: 'end'; readonly ending: TerminalStatus };

/** A terminal phase with its reason. */
export interface TerminalStatus {
  readonly phase: (typeof TERMINAL_PHASES)[number];
  readonly reason: NonNullable<HealingActionStatus['reason']>;
  readonly message: string;
}

/** Which request the next reply belongs to. */
export type Awaiting =
  | { readonly for: 'decision' }
  /** The approvals of the record. */
  | { readonly for: 'approvals' }
  /** The guards' decision about a record that awaits approval, with the approvals that were read. */
  | { readonly for: 'approvalDecision'; readonly answer: ApprovalDecision }
  /** `sentAt` of the step that this write announces; `null`: it announces none. */
  | { readonly for: 'write'; readonly announces: string | null }
  | { readonly for: 'record' }
  | { readonly for: 'effect' }
  /** `isOurs`: if the target is gone, an attempt of this record may have been the cause. */
  | { readonly for: 'probe'; readonly isOurs: boolean; readonly ifNotDone: IfNotDone }
  /** The object of a later write. No guards run for it, so its version has to be read. */
  | { readonly for: 'preconditions' }
  | { readonly for: 'observation' }
  /** What a trial has requested after this observation. */
  | { readonly for: 'trial'; readonly remedy: TrialRemedy; readonly input: SettleInput }
  /** What the proof of a new image, or the action, has requested after this observation. */
  | { readonly for: 'image' | 'settle'; readonly input: SettleInput }
  /** A response for a verification check, and the name of its request. */
  | {
      readonly for: 'check';
      readonly as: string;
      readonly answers: Readonly<Record<string, VerifyResponse>>;
    }
  | { readonly for: 'wake' };

/** The state of one record's protocol. */
export interface ProtocolState {
  readonly record: HealingAction;
  /** The record's action. */
  readonly action: Action;
  /** This leader's epoch and identity, which every status write carries. */
  readonly self: { readonly epoch: number; readonly holder: string };
  /** When this process began to drive the record. */
  readonly begunAtMs: MonoMs;
  readonly awaiting: Awaiting;
  /** The go-ahead for the next write: the object version that the guards passed or that was just read, and when. */
  readonly pass:
    | (ObjectPreconditions & { readonly atMs: MonoMs; readonly object?: unknown })
    | null;
  /** `sentAt` of a step that this process announced and has certainly not sent yet. */
  readonly announced: string | null;
  /** When the approvals were last read; `null` if never. */
  readonly approvalsReadAtMs: MonoMs | null;
  /** When this process last reported on the wait for approval; `null` if never. */
  readonly waitReportedAtMs: MonoMs | null;
  /** Failed reads and undecided decisions in a row. */
  readonly failures: number;
  /** Failed writes of the record in a row. */
  readonly writeFailures: number;
  /** Why the record waits: the fact that the last decision lacked, or what holds back an approved record. */
  readonly missing: string | null;
  /** Maps each timestamp of the record to the monotonic clock of this process. */
  readonly anchors: Readonly<Record<string, MonoMs>>;
}

/** The result of a step: the new state and the next request. */
export interface ProtocolTransition {
  readonly state: ProtocolState;
  readonly request: ProtocolRequest;
}

/** The schema's limits for texts and lists. */
const MAX_NOTE = 1000;
const MAX_MESSAGE = 2000;
const MAX_STEPS = 48;
/** A timestamp further ahead than this many ms is assumed to come from a skewed clock. */
const MAX_AHEAD_MS = 120_000;

/** Formats a time as records store it. */
export const iso = (ms: UnixMs): string => new Date(ms).toISOString();

/** Truncates a text to the length that the schema allows. */
export const truncate = (text: string, length: number = MAX_NOTE): string => text.slice(0, length);

/**
 * Converts a timestamp of the record to the monotonic clock. It is compared with the wall clock only once, so a
 * later jump of the wall clock changes nothing.
 */
const toMonotonic = (text: string, now: ClockReading): MonoMs => {
  const ms = Date.parse(text);
  if (Number.isNaN(ms)) return now.monoMs;
  return now.monoMs + Math.min(ms - now.wallMs, MAX_AHEAD_MS);
};

/** Stores a copy of the record in the state, and converts its timestamps to the monotonic clock. */
export const withRecord = (
  state: ProtocolState,
  record: HealingAction,
  now: ClockReading,
): ProtocolState => {
  const { status, metadata } = record;
  const texts = [
    metadata.creationTimestamp,
    status?.admittedAt,
    status?.actedAt,
    status?.nextAttemptAt,
    status?.verification?.startedAt,
    ...(status?.doneAt ?? []),
  ].filter((text): text is string => text !== undefined);
  const anchors = Object.fromEntries(
    texts.map((text) => [text, state.anchors[text] ?? toMonotonic(text, now)]),
  );
  return { ...state, record, anchors };
};

/**
 * Time since a timestamp of the record in ms, by the monotonic clock; negative if it is in the future. It is 0 for a
 * timestamp that is absent, or that `withRecord` has not converted.
 */
export const since = (
  state: ProtocolState,
  text: string | undefined,
  now: ClockReading,
): number => {
  const anchor = text === undefined ? undefined : state.anchors[text];
  return anchor === undefined ? 0 : now.monoMs - anchor;
};

/** Requests a wait. */
export const waitFor = (state: ProtocolState, ms: number, wake: WakeOn): ProtocolTransition => ({
  state: { ...state, awaiting: { for: 'wake' } },
  request: { kind: 'wait', ms: Math.max(0, Math.ceil(ms)), wake },
});

/** How long to wait after so many failures in a row, in ms: 0.5 s, doubled up to 30 s. */
const pauseMs = (failures: number): number =>
  backoffMs({ firstMs: 500, maxMs: 30_000 }, failures + 1);

/** Waits longer after each failure in a row. */
export const retryLater = (state: ProtocolState): ProtocolTransition =>
  waitFor({ ...state, failures: state.failures + 1 }, pauseMs(state.failures), 'time');

/** Waits longer after each failed write in a row, or as long as the server asked for. */
export const writeLater = (
  state: ProtocolState,
  retryAfterMs: number | null = null,
): ProtocolTransition =>
  waitFor(state, Math.max(retryAfterMs ?? 0, pauseMs(state.writeFailures)), 'time');

/** Requests a call to the API server. */
export const callApi = (
  state: ProtocolState,
  awaiting: Awaiting,
  request: ApiRequest,
): ProtocolTransition => ({
  state: { ...state, awaiting },
  request: { kind: 'kube', request },
});

/** Ends the drive. */
export const done = (
  state: ProtocolState,
  end: 'terminal' | 'fenced' | 'gone',
): ProtocolTransition => ({
  state,
  request: { kind: 'done', end },
});

/** Reads the record again: after a conflict, or when it is not known whether a write arrived. */
export const readRecord = (state: ProtocolState): ProtocolTransition => {
  const { name, namespace } = state.record.metadata;
  const request: ApiRequest = { verb: 'get', ...RECORDS, namespace, name };
  return callApi({ ...state, announced: null }, { for: 'record' }, request);
};

/**
 * Builds the status patch of a record. It is guarded by the resourceVersion, so a concurrent writer wins. Each
 * patch has the writer's epoch and the conditions of the new phase. Unless `change` sets them, it clears:
 * - `nextAttemptAt` and `decideBy`;
 * - `reason` and `message`, in every open phase except Undoing;
 * - `extraIntent`, except in Executing, where its outcome is still unknown.
 */
export const statusPatch = (
  record: HealingAction,
  self: ProtocolState['self'],
  change: Partial<HealingActionStatus> & Pick<HealingActionStatus, 'phase'>,
): ApiRequest => {
  const {
    nextAttemptAt: _nextAttemptAt,
    decideBy: _decideBy,
    conditions: _conditions,
    extraIntent,
    ...kept
  } = record.status ?? { phase: 'Planned' };
  const { reason, message, ...keptWithoutReason } = kept;
  // Undoing keeps the reason and the message, because they become those of the phase Undone.
  const clearsReason =
    change.phase !== 'Undoing' && OPEN_PHASES.some((phase) => phase === change.phase);
  const status: HealingActionStatus = {
    ...(clearsReason ? keptWithoutReason : kept),
    ...(extraIntent !== undefined && change.phase === 'Executing' && { extraIntent }),
    ...change,
    fence: self,
    observedGeneration: record.metadata.generation,
    ...(change.message === undefined ? {} : { message: truncate(change.message, MAX_MESSAGE) }),
  };
  // A merge patch keeps the fields that it omits, and deletes those that are null. So every stored field is set to null
  // first, and `status` then puts back the ones that stay.
  const cleared = Object.fromEntries(Object.keys(record.status ?? {}).map((name) => [name, null]));
  return recordPatch(record, {
    ...cleared,
    ...status,
    ...(change.approval && {
      // Nested objects are merged too, so these fields are deleted unless the change sets them.
      approval: {
        problem: null,
        leaderToMove: null,
        blockedUntil: null,
        // The plugin may withdraw an approval that still waits.
        ...(change.phase === 'AwaitingApproval' && { approvedBy: null }),
        ...change.approval,
      },
    }),
    conditions: conditionsFor({ ...record, status }),
  });
};

/**
 * Writes the record's status with {@link statusPatch}. Its timestamps are converted to the monotonic clock now,
 * because the wall clock may be changed before the response arrives.
 * @param announces `sentAt` of the attempt that this write announces
 */
export const writeStatus = (
  state: ProtocolState,
  now: ClockReading,
  change: Partial<HealingActionStatus> & Pick<HealingActionStatus, 'phase'>,
  announces: string | null = null,
): ProtocolTransition => {
  const { nextAttemptAt } = change;
  const anchors = {
    ...state.anchors,
    ...(nextAttemptAt === undefined ? {} : { [nextAttemptAt]: toMonotonic(nextAttemptAt, now) }),
    [iso(now.wallMs)]: now.monoMs,
  };
  return callApi(
    { ...state, anchors, announced: null },
    { for: 'write', announces },
    statusPatch(state.record, state.self, change),
  );
};

/** Ends the record. */
export const finish = (
  state: ProtocolState,
  ending: TerminalStatus,
  now: ClockReading,
  change: Partial<HealingActionStatus> = {},
): ProtocolTransition => {
  const { phase, reason, message } = ending;
  return writeStatus(state, now, {
    ...change,
    phase,
    reason,
    message,
    finishedAt: iso(now.wallMs),
  });
};

type Steps = NonNullable<HealingActionStatus['steps']>;

/** All attempts so far. */
export const stepsOf = (record: HealingAction): Steps => record.status?.steps ?? [];

/** The attempts so far of the write that is due. */
export const attemptsOf = (record: HealingAction): Steps => {
  const due = dueIntent(record);
  return stepsOf(record).filter(
    ({ seq, undo = false }) => seq === due?.intent.seq && undo === due.isUndo,
  );
};

/** Adds an attempt of the due write. Beyond the limit, the first and the newest attempts are kept. */
export const announceStep = (record: HealingAction, sentAt: string, note: string): Steps => {
  const steps = stepsOf(record);
  const due = dueIntent(record);
  // The negative index takes the newest `MAX_STEPS - 2`, which leaves room for the first and for the new attempt.
  const kept =
    steps.length < MAX_STEPS ? steps : [...steps.slice(0, 1), ...steps.slice(2 - MAX_STEPS)];
  const undo = due?.isUndo === true ? { undo: true } : {};
  return [...kept, { seq: due?.intent.seq ?? 0, ...undo, sentAt, note: truncate(note) }];
};

/** Returns the steps with the result added to the latest attempt; unchanged if there is none, or it has a result. */
export const completeStep = (
  record: HealingAction,
  now: ClockReading,
  result: { readonly httpStatus: number | null; readonly note: string },
): Steps => {
  const steps = stepsOf(record);
  const last = steps.at(-1);
  if (last === undefined || last.observedAt !== undefined) return steps;
  const completed = {
    ...last,
    observedAt: iso(now.wallMs),
    ...(result.httpStatus === null ? {} : { httpStatus: result.httpStatus }),
    note: truncate(`${last.note ?? ''}; ${result.note}`),
  };
  return [...steps.slice(0, -1), completed];
};
