// SPDX-License-Identifier: Apache-2.0
import type { ActionSummary } from './healing.ts';

/** An action can pass its verification and still get no credit, because the recovery did not follow it. */

interface Result {
  readonly phase: string;
  readonly reason?: string | null | undefined;
}

export const isUncredited = ({ phase, reason }: Result): boolean =>
  phase === 'Inconclusive' && reason === 'SignalCleared';

/** The phase that decides what a policy may do next. Credit is an estimate for people, and must not stop a policy. */
export const verifiedPhase = (result: Result): string =>
  isUncredited(result) ? 'Succeeded' : result.phase;

export const hasHelped = ({ trial, reason }: ActionSummary): boolean =>
  trial?.verdict === 'Better' && reason !== 'Ineffective';
