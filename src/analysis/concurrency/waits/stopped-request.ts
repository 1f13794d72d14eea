// SPDX-License-Identifier: Apache-2.0
/** Requests that finished some steps and then stopped: what they hold, and what they would do next. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import type { TakenStep, UsualStep, UsualSteps } from './usual-steps.ts';

export interface StoppedRequest {
  readonly traceId: string;
  readonly last: UsualStep;
  /** The steps that usually follow, narrowed to the request's route if its server span has arrived. */
  readonly next: readonly UsualStep[];
  /** When its last step ended. */
  readonly stoppedMs: UnixMs;
  /** The statements whose locks it may still hold. */
  readonly locks: readonly UsualStep[];
  readonly isInTransaction: boolean;
}

const endsTransaction = ({ step }: TakenStep): boolean =>
  step.kind === 'database' && (step.form.effect === 'commit' || step.form.effect === 'rollback');

/** `null` if the request has no steps. */
export const stoppedOf = (
  { traceId, route, isInTransaction, kind }: ObservedRequest,
  taken: readonly TakenStep[],
  { routes, showsTransactions }: UsualSteps,
): StoppedRequest | null => {
  const last = taken.at(-1);
  if (last === undefined) return null;
  const mayHoldLocks = isInTransaction || (kind === 'unknown' && !showsTransactions);
  const open = mayHoldLocks ? taken.slice(taken.findLastIndex(endsTransaction) + 1) : [];
  const locks = open.filter(({ step, usual }) => usual.effect === 'lock' && !step.failed);
  return {
    traceId,
    isInTransaction,
    last: last.usual,
    stoppedMs: last.step.endMs,
    next: [...(routes.get(route)?.next.get(last.usual) ?? last.usual.next)],
    locks: [...new Set(locks.map(({ usual }) => usual))],
  };
};
