// SPDX-License-Identifier: Apache-2.0
/** Rules that the actions without a HealingAction have in common. */

import type { Fact } from '../../base/domain/actions/fact.ts';
import type { PredictedState } from '../../base/domain/actions/healing.ts';
import { exhaustedBudget } from './budget-usage.ts';
import type { ChangeFacts } from './change-facts.ts';
import { isDisturbing } from './counted-records.ts';
import { evaluateInvariants } from './evaluate-invariants.ts';
import type { InvariantInputs } from './gathered-facts.ts';
import { type Refusal, refusalOf } from './guard-table.ts';
import { invariantVerdict } from './guards/invariants.ts';
import { workloadText } from './object-names.ts';
import { withFacts } from './required-facts.ts';
import type { StepBudget } from './step-budget.ts';

/** Refuses when a budget that the policy sets is used up. The default budget only counts what evicts pods. */
export const explicitBudgets = (facts: ChangeFacts): Refusal | null => {
  const { policy, records, charges = [], plan, nowMs } = facts;
  return refusalOf(
    withFacts({ policy, records }, (known) =>
      exhaustedBudget(
        known.policy.spec.safety.budgets ?? [],
        [...known.records.filter(({ live }) => live), ...charges],
        { policyUid: plan.policyUid, workloadUid: plan.target.workload.uid },
        nowMs,
      ),
    ),
  );
};

/** Refuses while a HealingAction changes the workload. */
export const runningHealingAction = ({ records, plan }: ChangeFacts): Refusal | null => {
  if (records.kind === 'unknown') return { reason: 'FactMissing', message: records.missing };
  const running = records.value.find(
    (each) => each.live && each.workloadUid === plan.target.workload.uid && isDisturbing(each),
  );
  return running === undefined
    ? null
    : { reason: 'TargetBusy', message: `HealingAction ${running.name} is in progress` };
};

/** Lists what the InvariantSpecs have against a sequence of states, of which the first is the present one. */
export const invariantRefusals = (
  { plan }: ChangeFacts,
  invariantInputs: Fact<InvariantInputs>,
  states: readonly PredictedState[],
  steps?: StepBudget,
): readonly Refusal[] =>
  invariantInputs.kind === 'unknown'
    ? [{ reason: 'FactMissing', message: invariantInputs.missing }]
    : evaluateInvariants(invariantInputs.value, states, steps).flatMap(
        (each) => refusalOf(invariantVerdict(each, workloadText(plan.target.workload))) ?? [],
      );

/** Refuses with the given reason when the API server did not accept the dry run. */
export const dryRunRefusedAs =
  <Reason extends string>(reason: Reason) =>
  ({ dryRun }: ChangeFacts): Refusal<Reason | 'FactMissing'> | null => {
    if (dryRun === null) return null;
    if (dryRun.kind === 'unknown') return { reason: 'FactMissing', message: dryRun.missing };
    const { value } = dryRun;
    return value.kind === 'accepted'
      ? null
      : { reason, message: `the API server refused the dry run: ${value.message}` };
  };
