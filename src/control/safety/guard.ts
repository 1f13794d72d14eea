// SPDX-License-Identifier: Apache-2.0
/**
 * The guard contract: one check of a proposed change, over one snapshot of facts.
 *
 * A guard is pure and total: no I/O, no clock, no exception. It passes, refuses with a reason and a message that names
 * the object and the limit, or names the fact that is missing. A missing fact does not pass.
 */

import type { Verdict } from '../../base/domain/actions/verdict.ts';
import type { ChangeFacts } from './change-facts.ts';
import type { GatheredFacts } from './gathered-facts.ts';

/** The facts of a change to a pod that is based on a diagnosis: they suffice for every guard. */
export interface GuardInput extends GatheredFacts, Pick<ChangeFacts, 'dryRun'> {}

/** One guard, as registered. `Facts` says what an action must gather for the guard to apply to it. */
export interface Guard<Id extends string = string, Facts = GuardInput> {
  readonly id: Id;
  /** What it checks, as a question for the reference. */
  readonly title: string;
  readonly check: (facts: Facts) => Verdict;
}
