// SPDX-License-Identifier: Apache-2.0
/**
 * The part of the protocol around each write: announce it, send it, and handle the response.
 *
 * To "announce" a write is to store its `sentAt` in the HealingAction ("the record") before the call. To "probe" is to
 * read the object, to see whether the write took effect. The "due" write is the one to send next.
 *
 * A crash leaves either no announcement and certainly no effect, or
 * an announcement with an unknown outcome, which a probe resolves. Whenever a write is known not to be done, the
 * record returns to its waiting phase, so Executing always means that an outcome is unknown.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { ApiReply, ApiRequest } from '../../../../base/domain/cluster/cluster.ts';
import { refusalCause, refusalText } from '../../../../base/domain/cluster/refusal-cause.ts';
import { backoffMs } from '../../../../base/domain/runtime/backoff.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { isFailedTest } from '../../../change/dry-run.ts';
import { type Intent, NEW_OBJECT, type ProbeResult } from '../action.ts';
import { canUndo, type DueWrite, doneTimes, dueIntent } from './record.ts';
import {
  announceStep,
  attemptsOf,
  type ClockReading,
  callApi,
  completeStep,
  finish,
  type IfNotDone,
  iso,
  type ProtocolState,
  type ProtocolTransition,
  retryLater,
  since,
  type TerminalStatus,
  truncate,
  writeStatus,
} from './state.ts';

type RefusedReply = Extract<ApiReply, { kind: 'refused' }>;
type WriteAttempt = ReturnType<typeof attemptsOf>[number];
type Probe = Extract<ProtocolState['awaiting'], { for: 'probe' }>;

/** `httpStatus` of an attempt that certainly never reached the server. */
const NOT_SENT = 0;
/** `httpStatus` of a JSON patch whose `test` failed. */
const FAILED_TEST = 422;
/** `httpStatus` of a write to an object that has changed since it was read. */
const CONFLICT = 409;
const NOT_FOUND = 404;
const UNAUTHORIZED = 401;
const TOO_MANY_REQUESTS = 429;
/** Up to this many attempts, a conflict is retried without a pause. */
const IMMEDIATE_ATTEMPTS = 2;
/** Backoff between two attempts in ms, doubled each time up to the maximum. */
const BACKOFF = { firstMs: 5_000, maxMs: 60_000 };
/** After the first write, a conflict is retried this often with only a short pause. */
const BURST = { attempts: 10, pauseMs: 250 } as const;

const causeOf = ({
  httpStatus = NOT_SENT,
  note = '',
}: WriteAttempt): ReturnType<typeof refusalCause> => refusalCause(httpStatus, note);

/** Returns whether an attempt may have taken effect: there was no response, or an ambiguous one. */
const isInDoubt = (attempt: WriteAttempt): boolean =>
  attempt.httpStatus === undefined || (attempt.httpStatus >= 500 && causeOf(attempt) === null);

/** Returns whether the record's own attempts may be the reason why the target is gone. */
const mayHaveActed = (record: HealingAction): boolean => attemptsOf(record).some(isInDoubt);

const isUndoing = ({ record }: ProtocolState): boolean => phaseOf(record) === 'Undoing';

/** Returns whether a write is in effect. From then on, refusals no longer end the record. */
const isCommitted = ({ record }: ProtocolState): boolean => doneTimes(record).length > 0;

/** The phase in which a record waits between two attempts of its due write. */
const waitingPhaseOf = (state: ProtocolState): 'Undoing' | 'Settling' | 'Admitted' => {
  if (isUndoing(state)) return 'Undoing';
  return isCommitted(state) ? 'Settling' : 'Admitted';
};

/** Time left for the first write and its settling, in ms. */
export const timeLeftMs = (state: ProtocolState, now: ClockReading): number => {
  const { status, spec, metadata } = state.record;
  const start = status?.admittedAt ?? metadata.creationTimestamp;
  return durationMs(spec.limits.timeout) - since(state, start, now);
};

/** Returns whether the step's `timeout` has expired. */
export const isTimedOut = (state: ProtocolState, now: ClockReading): boolean =>
  timeLeftMs(state, now) <= 0;

/** Returns a factor from 0.8 to 1.2. It is an FNV-1a hash of the text, since the protocol uses no randomness. */
const jitter = (text: string): number => {
  let hash = 2_166_136_261;
  for (const character of text) {
    hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 16_777_619) >>> 0;
  }
  return 0.8 + (0.4 * hash) / 2 ** 32;
};

/** The backoff before the next attempt, with jitter so that records do not all retry at once. */
const retryPauseMs = (record: HealingAction): number => {
  const attempts = attemptsOf(record).length;
  const base = backoffMs(BACKOFF, attempts);
  return Math.round(base * jitter(`${record.metadata.uid}/${attempts}`));
};

/**
 * Starts undoing the writes if all of them can be undone, and otherwise ends the record.
 * @param replacementRan the containers of a new pod have started, but it did not become Ready
 */
export const finishOrUndo = (
  state: ProtocolState,
  ending: TerminalStatus,
  now: ClockReading,
  replacementRan = false,
): ProtocolTransition => {
  if (!canUndo(state.record)) return finish(state, ending, now);
  const { reason, message } = ending;
  return writeStatus(state, now, {
    phase: 'Undoing',
    reason,
    message,
    ...(replacementRan && { replacementRan }),
  });
};

/** Records the attempt before it is sent. */
export const announce = (state: ProtocolState, now: ClockReading): ProtocolTransition => {
  const sentAt = iso(now.wallMs);
  const note = `resourceVersion ${state.pass?.resourceVersion ?? ''}`;
  const steps = announceStep(state.record, sentAt, note);
  const phase = isUndoing(state) ? 'Undoing' : 'Executing';
  return writeStatus(state, now, { phase, steps }, sentAt);
};

/**
 * Announces an unplanned write that the effect needs in order to settle. Its preconditions come from a fresh
 * observation, so the object is not read again.
 */
export const announceExtra = (
  state: ProtocolState,
  extraIntent: Intent,
  now: ClockReading,
): ProtocolTransition => {
  const { record } = state;
  const { verb, path, preconditions } = extraIntent;
  const sentAt = iso(now.wallMs);
  const change = { phase: 'Executing', extraIntent } as const;
  const withExtraIntent = { ...record, status: { ...record.status, ...change } };
  const steps = announceStep(withExtraIntent, sentAt, `${verb} ${path}, uid ${preconditions.uid}`);
  const pass = { ...preconditions, atMs: now.monoMs };
  return writeStatus({ ...state, pass }, now, { ...change, steps }, sentAt);
};

const requestOf = (
  { record: { spec }, action, pass }: ProtocolState,
  { intent }: DueWrite,
  resourceVersion: string = intent.preconditions.resourceVersion,
): ApiRequest => {
  const { namespace, name } = spec.target;
  const preconditions = { uid: intent.preconditions.uid, resourceVersion };
  const target = { namespace, name, workload: spec.workload, suspension: spec.suspension };
  return action.request(intent, target, { preconditions, dryRun: false, object: pass?.object });
};

/** Sends the write for the version that was evaluated, and clears `pass` so that it is sent only once. */
export const sendEffect = (state: ProtocolState): ProtocolTransition => {
  const { record, pass } = state;
  const due = dueIntent(record);
  if (due === null || pass === null) return startProbe(state, AFTER_UNKNOWN_OUTCOME);
  const request = requestOf(state, due, pass.resourceVersion);
  return callApi({ ...state, pass: null, announced: null }, { for: 'effect' }, request);
};

/** After a crash or a lost response: retry the write if the probe finds it not done. */
export const AFTER_UNKNOWN_OUTCOME: Omit<Probe, 'for'> = {
  isOurs: true,
  ifNotDone: { kind: 'again', httpStatus: null, note: 'probe: not done' },
};

/** Reads the object that the due write changes. */
const readDueObject = (
  state: ProtocolState,
  awaiting: ProtocolState['awaiting'],
): ProtocolTransition => {
  const due = dueIntent(state.record);
  // The operator never leaves a record without a due write here, so another client has edited it. Wait for a
  // correction.
  if (due === null) return retryLater(state);
  const { group, version, resource, namespace, body, ...write } = requestOf(state, due);
  // A create has the name of its object only in the body.
  const name = write.name ?? textAt(body, 'metadata', 'name');
  const place = { ...(namespace && { namespace }), ...(name && { name }) };
  const request: ApiRequest = { verb: 'get', group, version, resource, ...place };
  return callApi({ ...state, announced: null }, awaiting, request);
};

/** Reads the object of the due write, to find out whether the write took effect. */
export const startProbe = (state: ProtocolState, probe: Omit<Probe, 'for'>): ProtocolTransition =>
  readDueObject(state, { for: 'probe', ...probe });

/** Reads the object of a later write before announcing it, since no guard evaluation supplies its version. */
export const readPreconditions = (state: ProtocolState): ProtocolTransition =>
  readDueObject({ ...state, pass: null }, { for: 'preconditions' });

/**
 * Returns the record to its waiting phase. The first write is retried after the guards pass again. A later write
 * is retried until it is done, and the status reports why it failed.
 */
const retryWrite = (
  state: ProtocolState,
  now: ClockReading,
  result: { readonly httpStatus: number | null; readonly note: string; readonly waitMs: number },
): ProtocolTransition => {
  const phase = waitingPhaseOf(state);
  const hasMessage = phase === 'Settling' && result.httpStatus !== null;
  return writeStatus(state, now, {
    phase,
    ...(hasMessage ? { message: `retrying: ${result.note}` } : {}),
    steps: completeStep(state.record, now, result),
    ...(result.waitMs > 0 ? { nextAttemptAt: iso(now.wallMs + result.waitMs) } : {}),
  });
};

/**
 * Records that the due write is done. An intent adds its time to `doneAt`, and an undo removes the last time. The last
 * undo ends the record. An unplanned write (`extraIntent`) is not counted in `doneAt`.
 */
const onDone = (
  state: ProtocolState,
  now: ClockReading,
  result: { readonly httpStatus: number | null; readonly note: string },
): ProtocolTransition => {
  const { record } = state;
  const steps = completeStep(record, now, result);
  if (record.status?.extraIntent !== undefined)
    return writeStatus(state, now, { phase: 'Settling', steps });
  const doneBefore = doneTimes(record);
  if (!isUndoing(state)) {
    const at = iso(now.wallMs);
    const actedAt = record.status?.actedAt ?? at;
    return writeStatus(state, now, {
      phase: 'Settling',
      steps,
      actedAt,
      doneAt: [...doneBefore, at],
    });
  }
  const doneAt = doneBefore.slice(0, -1);
  // A final undo intent reverses no single write, and is sent once `doneAt` is empty. With one, the undo is complete
  // only if `doneAt` was empty before this write.
  const hasFinalUndo = record.spec.undo?.some(({ seq }) => seq === record.spec.intents.length);
  const hasMoreToUndo = hasFinalUndo ? doneBefore.length > 0 : doneAt.length > 0;
  if (hasMoreToUndo) return writeStatus(state, now, { phase: 'Undoing', steps, doneAt });
  const { reason = 'Timeout', message = '' } = record.status ?? {};
  const ending = { phase: 'Undone', reason, message: `undone: ${message}` } as const;
  return finish(state, ending, now, { steps, doneAt });
};

/** Ends the record, and stores the result of its last attempt. */
const failWith = (
  state: ProtocolState,
  now: ClockReading,
  ending: TerminalStatus & { readonly httpStatus: number },
): ProtocolTransition => {
  const { httpStatus, ...rest } = ending;
  const steps = completeStep(state.record, now, { httpStatus, note: rest.message });
  return finish(state, rest, now, { steps });
};

/** Decides whether a write that the API server refused is probed, retried, or ends the record. */
const onRefusedEffect = (
  state: ProtocolState,
  reply: RefusedReply,
  now: ClockReading,
): ProtocolTransition => {
  const { status: httpStatus } = reply;
  const cause = refusalCause(httpStatus, reply.message);
  const message = refusalText(httpStatus, reply.message);
  const note = truncate(`${httpStatus} ${reply.reason} ${message}`);
  // An unexplained server error may have come after the write took effect.
  if (httpStatus >= 500 && cause === null) {
    return startProbe(state, { isOurs: true, ifNotDone: { kind: 'again', httpStatus, note } });
  }
  const due = dueIntent(state.record);
  const hasTargetChanged =
    [NOT_FOUND, CONFLICT].includes(httpStatus) ||
    (due && isFailedTest(reply, requestOf(state, due)));
  if (hasTargetChanged) {
    // This attempt certainly did not change the target, so only an earlier one of ours can have.
    const isOurs = attemptsOf(state.record).slice(0, -1).some(isInDoubt);
    return startProbe(state, { isOurs, ifNotDone: { kind: 'again', httpStatus, note } });
  }
  // If two PodDisruptionBudgets select the pod, retry once: the guards run before the retry, and can end the record
  // with the names of both. If they do not, the second refusal ends it below.
  const isFirstTwoBudgets =
    cause === 'twoBudgets' && !attemptsOf(state.record).some((step) => causeOf(step) === cause);
  const isTransient =
    httpStatus === TOO_MANY_REQUESTS || httpStatus === UNAUTHORIZED || cause === 'budget';
  if (isTransient || isFirstTwoBudgets || isCommitted(state)) {
    const waitMs = Math.max(reply.retryAfterMs ?? 0, retryPauseMs(state.record));
    return retryWrite(state, now, { httpStatus, note, waitMs });
  }
  const failed = { phase: 'Failed', message, httpStatus } as const;
  if (cause === 'rbac') return failWith(state, now, { ...failed, reason: 'RBACDenied' });
  if (cause === 'twoBudgets') return failWith(state, now, { ...failed, reason: 'PDBBlocked' });
  return failWith(state, now, { ...failed, reason: 'Refused', message: note });
};

/** Handles the response to a write. */
export const onEffect = (
  state: ProtocolState,
  reply: ApiReply,
  now: ClockReading,
): ProtocolTransition => {
  switch (reply.kind) {
    case 'ok':
      return onDone(state, now, { httpStatus: reply.status, note: 'done' });
    case 'refused':
      return onRefusedEffect(state, reply, now);
    case 'unknown':
      return startProbe(state, AFTER_UNKNOWN_OUTCOME);
    case 'notSent': {
      const note = truncate(`not sent: ${reply.message}`);
      const waitMs = retryPauseMs(state.record);
      return retryWrite(state, now, { httpStatus: NOT_SENT, note, waitMs });
    }
  }
};

/** Determines from a read whether the due write is done. Nothing needs undoing on a deleted object. */
const probeResultOf = (state: ProtocolState, reply: ApiReply): ProbeResult => {
  const due = dueIntent(state.record);
  const isGone = reply.kind === 'refused' && reply.status === NOT_FOUND;
  if (due === null || (reply.kind !== 'ok' && !isGone)) return 'unknown';
  const object = reply.kind === 'ok' ? reply.body : null;
  const isSameObject = textAt(object, 'metadata', 'uid') === due.intent.preconditions.uid;
  if (due.isUndo && (isGone || !isSameObject)) return 'done';
  return state.action.probe(due.intent, object);
};

/**
 * Delay before a retry after a conflict; `null` means the usual backoff. A later write races with the short burst
 * of status updates that the first write causes.
 */
const afterConflictMs = (state: ProtocolState, attempts: number): number | null => {
  if (attempts <= IMMEDIATE_ATTEMPTS) return 0;
  return isCommitted(state) && attempts <= BURST.attempts ? BURST.pauseMs : null;
};

/** Retries the write or ends the record, after a probe has shown that the write had no effect. */
const onNotDone = (
  state: ProtocolState,
  ifNotDone: IfNotDone,
  now: ClockReading,
): ProtocolTransition => {
  if (ifNotDone.kind === 'end') return finish(state, ifNotDone.ending, now);
  const { httpStatus, note } = ifNotDone;
  const attempts = attemptsOf(state.record).length;
  // One failed `test` may only be an outdated resourceVersion. On a retry, it shows that a new plan is needed.
  if (httpStatus === FAILED_TEST && attempts > 1 && !isCommitted(state)) {
    const message = `the target changed after the request was planned: ${note}`;
    return failWith(state, now, { phase: 'Blocked', reason: 'TargetChanged', message, httpStatus });
  }
  // A first attempt that got no response (`httpStatus` is null) is retried at once. Everything else backs off.
  const waitMs = attempts > 1 || httpStatus !== null ? retryPauseMs(state.record) : 0;
  const conflictMs = httpStatus === CONFLICT ? afterConflictMs(state, attempts) : null;
  return retryWrite(state, now, { httpStatus, note, waitMs: conflictMs ?? waitMs });
};

/** The ending of an interrupted create, as of a Job, which must not run twice. */
const NOT_REPEATED: TerminalStatus = {
  phase: 'Inconclusive',
  reason: 'FactMissing',
  message:
    'the request was interrupted, and what it creates does not exist. It may have run and been deleted, so it is not created again: check that, and run it yourself if not',
};

/** Handles the response to a probe. While the outcome stays unknown, the probe is repeated. */
export const onProbe = (
  state: ProtocolState,
  reply: ApiReply,
  context: { readonly probe: Probe; readonly now: ClockReading },
): ProtocolTransition => {
  const { probe, now } = context;
  const { ifNotDone } = probe;
  switch (probeResultOf(state, reply)) {
    case 'unknown':
      return retryLater(state);
    case 'conflict':
    case 'redeployed':
    case 'notDone':
      // The object may have been created and deleted again, so its absence does not prove that nothing ran.
      if (probe.isOurs && state.action.creates) return finish(state, NOT_REPEATED, now);
      return onNotDone({ ...state, failures: 0 }, ifNotDone, now);
    case 'done': {
      const httpStatus = ifNotDone.kind === 'again' ? ifNotDone.httpStatus : null;
      // The change is there. If another client made it instead of our first write, the action has not acted and is
      // blocked. For a later write it does not matter who made it.
      if (probe.isOurs || isCommitted(state))
        return onDone(state, now, { httpStatus, note: 'probe: done' });
      return failWith(state, now, {
        phase: 'Blocked',
        reason: 'TargetChanged',
        message: 'the target was deleted or replaced by another client',
        httpStatus: httpStatus ?? NOT_SENT,
      });
    }
  }
};

/** The ending after another deploy: to continue or to undo the writes would mix two versions. */
export const REDEPLOYED: TerminalStatus = {
  phase: 'Failed',
  reason: 'TargetChanged',
  message:
    'another deploy came before it was complete, so it stopped and left the objects to that deploy',
};

/**
 * Takes the preconditions of a later write from the object as just read, and announces the write. The write is skipped
 * if it is already in effect. If another client has changed or replaced the object, the record fails or is undone.
 */
export const onPreconditions = (
  state: ProtocolState,
  reply: ApiReply,
  now: ClockReading,
): ProtocolTransition => {
  const probed = probeResultOf(state, reply);
  if (probed === 'unknown') return retryLater(state);
  const recovered = { ...state, failures: 0 };
  if (probed === 'done') return onDone(recovered, now, { httpStatus: null, note: 'probe: done' });
  if (probed === 'redeployed') return finish(recovered, REDEPLOYED, now);
  const object = reply.kind === 'ok' ? reply.body : null;
  const uid = textAt(object, 'metadata', 'uid');
  const plannedUid = dueIntent(state.record)?.intent.preconditions.uid;
  const isReplaced = uid !== plannedUid && plannedUid !== NEW_OBJECT;
  if (probed === 'conflict' || isReplaced) {
    const how = probed === 'conflict' ? 'changed' : 'deleted or replaced';
    const message = `the object of the next request was ${how} by another client`;
    return finishOrUndo(recovered, { phase: 'Failed', reason: 'TargetChanged', message }, now);
  }
  const resourceVersion = textAt(object, 'metadata', 'resourceVersion');
  return announce({ ...recovered, pass: { uid, resourceVersion, object, atMs: now.monoMs } }, now);
};

/** Ends the record. If one of its attempts has an unknown outcome, a probe must first show that it had no effect. */
const finishUnlessActed = (
  state: ProtocolState,
  ending: TerminalStatus,
  now: ClockReading,
): ProtocolTransition => {
  if (!mayHaveActed(state.record)) return finish(state, ending, now);
  return startProbe(state, { isOurs: true, ifNotDone: { kind: 'end', ending } });
};

/** Explains a timeout by the last attempt, or by the missing fact if nothing was sent. */
const timeoutEnding = (state: ProtocolState): TerminalStatus => {
  const { timeout } = state.record.spec.limits;
  const lastAttempt = attemptsOf(state.record).at(-1);
  if (lastAttempt === undefined) {
    const message = `not decided within ${timeout}: ${state.missing ?? 'the guards did not pass'}`;
    return { phase: 'Blocked', reason: 'FactMissing', message };
  }
  const cause = causeOf(lastAttempt);
  if (cause === 'busy') {
    const message = `not done within ${timeout}: the API server was throttling requests (429)`;
    return { phase: 'Failed', reason: 'Timeout', message };
  }
  if (cause === 'budget' || cause === 'twoBudgets') {
    const message = `the PodDisruptionBudget did not allow the eviction within ${timeout}`;
    return { phase: 'Failed', reason: 'PDBBlocked', message };
  }
  const missing = state.missing === null ? '' : `: ${state.missing}`;
  return { phase: 'Failed', reason: 'Timeout', message: `not done within ${timeout}${missing}` };
};

/** Ends a record that timed out before its first write was done. */
export const giveUp = (state: ProtocolState, now: ClockReading): ProtocolTransition =>
  finishUnlessActed(state, timeoutEnding(state), now);

/** Ends an existing record as Blocked, after probing any attempt of its own whose outcome is unknown. */
export const block = (
  state: ProtocolState,
  refusal: Pick<TerminalStatus, 'reason' | 'message'>,
  now: ClockReading,
): ProtocolTransition => {
  const ending: TerminalStatus = {
    phase: 'Blocked',
    reason: refusal.reason,
    message: refusal.message,
  };
  return finishUnlessActed(state, ending, now);
};
