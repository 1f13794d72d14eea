// SPDX-License-Identifier: Apache-2.0
/**
 * The part of the protocol that runs a trial, which tries a remedy on one pod before the others get it.
 * trial/stages.ts decides each move, and this file turns it into a request. All of that happens in the phase Settling.
 */

import type { Verdict } from '../../../../base/domain/actions/verdict.ts';
import type { AnalysisAnswer } from '../../../../base/domain/messages/analysis.ts';
import { nextMove } from '../trial/stages.ts';
import { announceExtra } from './effect.ts';
import {
  type Awaiting,
  type ClockReading,
  finish,
  iso,
  type ProtocolState,
  type ProtocolTransition,
  since,
  waitFor,
  writeStatus,
} from './state.ts';

/** Time between two checks in ms; a pod change triggers one earlier. */
const CHECK_EVERY_MS = 5_000;

/** The response to the trial's last request, if it made one. */
interface TrialResponse {
  /** The response to a query; `null` if the analysis was unavailable. */
  readonly answer?: AnalysisAnswer | null;
  /** The guards' verdict on the next pod. */
  readonly admission?: Verdict;
}

/** Asks the trial for its next move, and returns the request that carries it out. */
export const continueTrial = (
  state: ProtocolState,
  awaiting: Extract<Awaiting, { for: 'trial' }>,
  now: ClockReading,
  { answer, admission }: TrialResponse = {},
): ProtocolTransition => {
  const { record } = state;
  // An unavailable analysis (`null`) counts as no requests. If nothing was queried (`undefined`), `requests` is left
  // out below, so that the trial can still ask for them.
  const requests = answer?.kind === 'compared-requests' ? answer : { steps: [], resolutionMs: 0 };
  const move = nextMove(awaiting.remedy, {
    ...awaiting.input,
    watchedMs: now.monoMs - state.begunAtMs,
    ...(answer !== undefined && { requests }),
    ...(admission && { admission }),
  });
  switch (move.kind) {
    case 'wait':
      return waitFor(state, CHECK_EVERY_MS, 'pods');
    case 'query':
      return { state: { ...state, awaiting }, request: move };
    case 'admit':
      return { state: { ...state, awaiting }, request: { kind: 'decide', nextPod: move.pod } };
    case 'write': {
      // After a refused write, `nextAttemptAt` is in the future, so the time since then is negative.
      const waitMs = -since(state, record.status?.nextAttemptAt, now);
      return waitMs > 0 ? waitFor(state, waitMs, 'pods') : announceExtra(state, move.intent, now);
    }
    case 'record':
      return writeStatus(state, now, { phase: 'Settling', trial: move.trial });
    case 'verify': {
      const verification = { startedAt: iso(now.wallMs), samples: 0 };
      return writeStatus(state, now, { phase: 'Verifying', trial: move.trial, verification });
    }
    case 'end':
      return finish(state, move.ending, now);
  }
};
