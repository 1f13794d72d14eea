// SPDX-License-Identifier: Apache-2.0
/**
 * The strategy contract: a strategy turns diagnoses into proposed plans, and the guards decide whether they
 * may be carried out. It is pure: the same input gives the same plans.
 *
 * A new strategy is one file below `strategies/`, one test, one line in `strategies/index.ts`.
 */

import type { HealingPolicy, Mode } from '../../api/healing-policy.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import type { ActionSummary, Diagnosis, Plan } from '../../base/domain/healing.ts';
import type { IncidentReason } from '../../base/domain/reasons/status.ts';

/** The last refusal of the fix for a container run. */
export interface Blocker {
  readonly reason: IncidentReason;
  /** Remaining duration in ms; Infinity if unknown. */
  readonly leftMs: number;
}

/** Everything that a strategy may read. */
export interface StrategyInput {
  readonly nowMs: UnixMs;
  readonly policy: HealingPolicy;
  /** The mode in force, see `effectiveMode`: Observe proposes nothing. */
  readonly mode: Mode;
  /** Open diagnoses of the policy. */
  readonly diagnoses: readonly Diagnosis[];
  /** HealingActions of their workloads. Defaults to none. */
  readonly records?: readonly ActionSummary[];
  /** By the evidence of the diagnosis. Defaults to none. */
  readonly blockers?: ReadonlyMap<Evidence, Blocker | null>;
  /** Returns whether a plan will need approval even in mode Auto. Defaults to none. */
  readonly willNeedApproval?: (plan: Plan) => boolean;
}

/** One strategy, as registered. */
export interface Strategy<Id extends string = string> {
  readonly id: Id;
  /** One line for the docs: when it proposes what. */
  readonly title: string;
  /** Most urgent plan first. */
  plan(input: StrategyInput): readonly Plan[];
}
