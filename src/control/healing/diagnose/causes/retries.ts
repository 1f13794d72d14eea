// SPDX-License-Identifier: Apache-2.0
/**
 * Clients retry what fails, so a failing call can look like an overload. This step of pass.ts lets the leads decide
 * such a fault. It reads logs, so it changes only the reported cause.
 */

import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import type { Fault, RankedFault } from '../model.ts';
import { originOf } from './error-meanings.ts';
import { LEAD_PROBABILITY, leadsOf } from './leads.ts';
import type { DecisionFacts } from './open-reason.ts';
import { clientOf, withFirst } from './surroundings.ts';

/** More requests cause these by themselves. */
const LOAD_ERRORS: readonly ErrorClass[] = ['PoolExhausted', 'TooManyConnections', 'RateLimited'];

const isNewCallError = (error: ErrorClue): boolean => {
  const origin = originOf(error);
  if (origin !== 'Call' && origin !== 'Server') return false;
  return !error.perMinute.before && !error.classes.some((each) => LOAD_ERRORS.includes(each));
};

/**
 * Withdraws an overload if the workload logs a new error about a call. While more requests succeed than before, the
 * overload stays: the calls work, and only some of them time out under the load.
 */
export const doubtOverload = (fault: Fault, { around }: DecisionFacts): RankedFault | null => {
  const { disturbance } = fault;
  const client = clientOf(fault);
  if (disturbance?.check !== 'Overload' || !disturbance.overload?.servesFewer) return disturbance;
  const error = client && around && leadsOf(fault, client, around, false).own;
  if (!error || !isNewCallError(error)) return disturbance;
  const { check: _, ...unchecked } = disturbance;
  const [{ signs }] = disturbance.suspects;
  // The first sign claims the overload.
  const suspect = { kind: 'Silent', probability: LEAD_PROBABILITY, signs: signs.slice(1) } as const;
  const doubt = 'it gets more requests than before, which may be retries or an overload';
  return { ...withFirst(unchecked, suspect), doubt };
};
