// SPDX-License-Identifier: Apache-2.0
/**
 * The part of the protocol after a write: wait until its effect has settled, continue with the next write, and
 * after the last one verify the result. The action defines what settled and verified mean.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { ApiReply } from '../../../../base/domain/cluster/cluster.ts';
import type { AnalysisAnswer } from '../../../../base/domain/messages/analysis.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { isStopgapRecord, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import type { SettleInput, SettleResult, VerifyResponse, VerifyResult } from '../action.ts';
import { proveImage } from '../images/proof.ts';
import { overdueText, podWaitOf } from '../shared/pod-start.ts';
import {
  announceExtra,
  finishOrUndo,
  isTimedOut,
  REDEPLOYED,
  readPreconditions,
  timeLeftMs,
} from './effect.ts';
import { doneTimes } from './record.ts';
import {
  type ClockReading,
  callApi,
  finish,
  iso,
  type ProtocolState,
  type ProtocolTransition,
  retryLater,
  since,
  waitFor,
  writeStatus,
} from './state.ts';
import { continueTrial } from './trial.ts';

/** Time between two observations of the pods in ms; a pod change triggers one earlier. */
const OBSERVE_EVERY_MS = 2_000;
/** The longest time between two observations, used once settling takes longer than it should. */
const OBSERVE_LATE_MS = 15_000;
/** Time between two checks of whether a new image works. */
const PROVE_EVERY_MS = 5_000;

type Answers = Readonly<Record<string, VerifyResponse>>;

/** Requests an observation, to check whether the effect has settled. */
export const observe = (state: ProtocolState): ProtocolTransition => ({
  state: { ...state, awaiting: { for: 'observation' } },
  request: { kind: 'observe' },
});

/** Waits until a refused write may be sent again, but no longer than `atMostMs`; `null`: it may be now. */
const waitForAttempt = (
  state: ProtocolState,
  now: ClockReading,
  atMostMs: number = Number.POSITIVE_INFINITY,
): ProtocolTransition | null => {
  // While `nextAttemptAt` is in the future, the time since then is negative.
  const waitMs = -since(state, state.record.status?.nextAttemptAt, now);
  return waitMs > 0 ? waitFor(state, Math.min(waitMs, atMostMs), 'time') : null;
};

/** Waits until the first write may be sent again, or until `timeout` expires; `null`: it may be sent now. */
export const waitForFirst = (state: ProtocolState, now: ClockReading): ProtocolTransition | null =>
  waitForAttempt(state, now, timeLeftMs(state, now));

/** Sends the next write after the first, or the next undo. */
const sendNext = (state: ProtocolState, now: ClockReading): ProtocolTransition =>
  waitForAttempt(state, now) ?? readPreconditions(state);

type Waiting = Extract<SettleResult, { kind: 'waiting' }>;

const reportWait = (state: ProtocolState, { reason, what }: Waiting, now: ClockReading) =>
  reason && state.record.status?.message !== what
    ? writeStatus(state, now, { phase: 'Settling', reason, message: what })
    : null;

/** Keeps waiting for an effect, sends the write that unblocks it, or gives up when its time is over. */
const notSettled = (
  state: ProtocolState,
  { what, keepWaiting = false, unblock, isUrgent, againInMs = Infinity }: Waiting,
  seen: SeenWorkload,
  now: ClockReading,
): ProtocolTransition => {
  const { record } = state;
  const { settle, timeout } = record.spec.limits;
  const done = doneTimes(record);
  const settlingMs = since(state, done.at(-1), now);
  // `timeout` cuts only the first write short. A later write gets its whole `settle` time.
  const isFirstTimedOut = done.length === 1 && isTimedOut(state, now);
  const settleMs = isFirstTimedOut ? 0 : durationMs(settle);
  // New pods that are still starting extend that time, unless the wait is urgent or the action only gains time. An
  // empty list of pods gives no extension.
  const waitsForPods = !isUrgent && !isStopgapRecord(record);
  const { untilMs, obstacle, hasRun } = podWaitOf(record, waitsForPods ? seen : { pods: [] });
  // Without a completed write the difference is NaN, which counts as 0.
  const podStartMs = untilMs - Date.parse(done.at(-1) ?? '') || 0;
  const leftMs = Math.max(settleMs, podStartMs) - settlingMs;
  const isLate = leftMs <= 0;
  const maySend = since(state, record.status?.nextAttemptAt, now) >= 0;
  // The write that unblocks the effect comes before any wait, but is not sent once the action is about to give up.
  if (unblock !== undefined && maySend && (keepWaiting || !isLate))
    return announceExtra(state, unblock, now);
  // Back off, so that many slow starts do not crowd out the requests of the next decision.
  const everyMs = Math.min(OBSERVE_LATE_MS, Math.max(OBSERVE_EVERY_MS, settlingMs));
  if (keepWaiting)
    return waitFor(state, Math.min(againInMs, isLate ? OBSERVE_LATE_MS : everyMs), 'pods');
  if (!isLate) return waitFor(state, Math.min(everyMs, leftMs), 'pods');

  // The time is over: report the most specific reason. If something keeps a new pod from starting, the action was never
  // put to the test, so it is Inconclusive rather than Failed.
  if (obstacle !== null) {
    const message = overdueText(obstacle);
    return finishOrUndo(state, { phase: 'Inconclusive', reason: 'SettleTimeout', message }, now);
  }
  if (settlingMs >= durationMs(settle)) {
    const message = `${what} after ${settle}`;
    return finishOrUndo(state, { phase: 'Failed', reason: 'SettleTimeout', message }, now, hasRun);
  }
  const message = `${what} when \`timeout\` (${timeout}) expired`;
  return finishOrUndo(state, { phase: 'Failed', reason: 'Timeout', message }, now);
};

/** Continues the undo, unless the effect has settled after all or undoing would be harmful now. */
const continueUndo = (
  state: ProtocolState,
  progress: SettleResult,
  now: ClockReading,
): ProtocolTransition => {
  if (progress.kind === 'settled') return writeStatus(state, now, { phase: 'Settling' });
  const keepWaiting = progress.kind === 'waiting' && progress.keepWaiting === true;
  return keepWaiting ? waitFor(state, OBSERVE_LATE_MS, 'pods') : sendNext(state, now);
};

/** Handles an observation of the workload while an effect settles, or before it is undone. */
export const onObservation = (
  state: ProtocolState,
  seen: Fact<SeenWorkload>,
  now: ClockReading,
): ProtocolTransition => {
  if (seen.kind === 'unknown') return retryLater(state);
  const recovered = { ...state, failures: 0 };
  if (seen.value.isRedeployed) return finish(recovered, REDEPLOYED, now);
  const { record } = state;
  const input = { nowMs: now.wallMs, record, done: doneTimes(record).length, ...seen.value };
  return afterObservation(recovered, input, now);
};

/** `undefined`: no query was sent yet. `null`: the analysis gave no usable response. */
const comparedRequestsIn = (answer: AnalysisAnswer | null | undefined) => {
  if (answer === undefined) return undefined;
  return answer?.kind === 'compared-requests' ? answer : null;
};

/**
 * Checks any new image of a replaced pod first. The action continues only when that check has nothing to do.
 * @param answer the response to the check's query, when it is called again for the same observation
 */
export const afterObservation = (
  state: ProtocolState,
  input: SettleInput,
  now: ClockReading,
  answer?: AnalysisAnswer | null,
): ProtocolTransition => {
  const watchedMs = now.monoMs - state.begunAtMs;
  const move = proveImage({ ...input, requests: comparedRequestsIn(answer), watchedMs });
  if (move === null) return settleAction(state, input, now);
  if (move.kind === 'wait') return waitFor(state, PROVE_EVERY_MS, 'pods');
  return move.kind === 'query'
    ? { state: { ...state, awaiting: { for: 'image', input } }, request: move }
    : writeStatus(state, now, { phase: 'Settling', newImage: move.newImage });
};

/** Asks the action whether its last write has settled, and then waits, writes again, verifies or ends. */
export const settleAction = (
  state: ProtocolState,
  input: SettleInput,
  now: ClockReading,
): ProtocolTransition => {
  const { record, done } = input;
  const progress = state.action.settle(input);
  if (progress.kind === 'query')
    return { state: { ...state, awaiting: { for: 'settle', input } }, request: progress };
  if (progress.kind === 'trial')
    return continueTrial(state, { for: 'trial', remedy: progress.remedy, input }, now);
  // This comes before the other results: a record that is being undone must not time out or start its undo again.
  if (phaseOf(record) === 'Undoing') return continueUndo(state, progress, now);
  if (progress.kind === 'waiting')
    return reportWait(state, progress, now) ?? notSettled(state, progress, input, now);
  if (progress.kind === 'ended')
    return finish(state, progress, now, progress.job && { job: progress.job });
  if (progress.kind === 'obsolete') {
    const { reason = 'TargetChanged', what: message } = progress;
    return finishOrUndo(state, { phase: 'Failed', reason, message }, now);
  }
  // The latest write has settled: send the next, or verify if there is none.
  if (done < record.spec.intents.length) return sendNext(state, now);
  const { replacement, job } = progress;
  return writeStatus(state, now, {
    phase: 'Verifying',
    ...(replacement === undefined ? {} : { replacement }),
    ...(job && { job }),
    verification: { startedAt: iso(now.wallMs), samples: 0 },
  });
};

/** Begins a check of the verification. */
export const startCheck = (state: ProtocolState, now: ClockReading): ProtocolTransition =>
  check(state, {}, now);

/** Handles the object that a check requested. A failed read is retried, and decides nothing. */
export const onRead = (
  state: ProtocolState,
  reply: ApiReply,
  context: { readonly as: string; readonly answers: Answers; readonly now: ClockReading },
): ProtocolTransition => {
  const isGone = reply.kind === 'refused' && reply.status === 404;
  if (reply.kind !== 'ok' && !isGone) return retryLater(state);
  const object = reply.kind === 'ok' ? reply.body : null;
  const answers = { ...context.answers, [context.as]: { kind: 'object', object } as const };
  return check({ ...state, failures: 0 }, answers, context.now);
};

/** Handles the analysis's response to a check. */
export const onAnalysis = (
  state: ProtocolState,
  answer: AnalysisAnswer | null,
  context: { readonly as: string; readonly answers: Answers; readonly now: ClockReading },
): ProtocolTransition => {
  const answers = { ...context.answers, [context.as]: answer ?? ({ kind: 'none' } as const) };
  return check(state, answers, context.now);
};

const VERDICTS = {
  Succeeded: 'Effective',
  Failed: 'Ineffective',
  Inconclusive: 'Inconclusive',
} as const;

const startedAt = ({ status }: HealingAction, now: ClockReading): string =>
  status?.verification?.startedAt ?? iso(now.wallMs);

const endVerification = (
  state: ProtocolState,
  result: Extract<VerifyResult, { kind: 'end' }>,
  now: ClockReading,
): ProtocolTransition => {
  const { phase, reason, message, measurements } = result;
  if (result.undoes) return finishOrUndo(state, { phase, reason, message }, now);
  const verification = {
    samples: 0,
    ...measurements,
    startedAt: startedAt(state.record, now),
    verdict: VERDICTS[phase],
  };
  return finish(state, { phase, reason, message }, now, { verification });
};

/** Runs the action's verification on the data so far, and requests more, waits or ends accordingly. */
const check = (state: ProtocolState, answers: Answers, now: ClockReading): ProtocolTransition => {
  const { record, action } = state;
  const { verify } = record.spec.limits;
  const elapsedMs = since(state, record.status?.verification?.startedAt, now);
  const watchedMs = now.monoMs - state.begunAtMs;
  const delayMs = durationMs(verify.initialDelay);
  const windowMs = delayMs + durationMs(verify.window);
  const times = { elapsedMs, watchedMs, windowMs, nowMs: now.wallMs };
  const result = action.verify({ record, answers, ...times });
  switch (result.kind) {
    case 'ask': {
      const awaiting = { for: 'check', as: result.as, answers } as const;
      const { question } = result;
      return question.kind === 'read'
        ? callApi(state, awaiting, question.request)
        : { state: { ...state, awaiting }, request: question };
    }
    case 'end':
      return endVerification(state, result, now);
    case 'continue': {
      if (elapsedMs < delayMs) return waitFor(state, delayMs - elapsedMs, 'time');
      // A new leader has not watched the earlier part of the window, so the window starts again for it.
      const leftMs = windowMs - Math.min(elapsedMs, watchedMs);
      const intervalMs = durationMs(verify.interval);
      return waitFor(state, leftMs > 0 ? Math.min(intervalMs, leftMs) : intervalMs, 'time');
    }
  }
};
