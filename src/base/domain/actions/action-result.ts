// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the result of a finished HealingAction. An action can pass its verification and still get no credit, because
 * the recovery did not follow the action, or is only partial. Such an action is called uncredited.
 */
import type { ActionSummary } from './healing.ts';

interface Result {
  readonly phase: string;
  readonly reason?: string | null | undefined;
}

export const isUncredited = ({ phase, reason }: Result): boolean =>
  phase === 'Inconclusive' && (reason === 'SignalCleared' || reason === 'PartlyRecovered');

/**
 * Returns the phase that decides what a policy may do next. An uncredited action counts as a success here, because
 * credit is only an estimate for users and must not stop a policy.
 */
export const verifiedPhase = (result: Result): string =>
  isUncredited(result) ? 'Succeeded' : result.phase;

/** Returns whether the action's trial showed an improvement, and the action did not end as ineffective. */
export const hasHelped = ({ trial, reason }: ActionSummary): boolean =>
  trial?.verdict === 'Better' && reason !== 'Ineffective';
