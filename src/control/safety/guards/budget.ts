// SPDX-License-Identifier: Apache-2.0
import { isDisruptive } from '../../../base/domain/actions/healing.ts';
import { countedHolds, exhaustedBudget } from '../budget-usage.ts';
import { countedRecords, isDisturbing } from '../counted-records.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { limitsInForce } from '../leak-exceptions.ts';
import { nameList, policyText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const factsOf = ({ policy, records, predicted }: GuardInput) => ({ policy, records, predicted });

/** Refuses when the policy acts on enough workloads now, or any budget is used up. */
export const budget: Guard<'budget'> = {
  id: 'budget',
  title: 'Does the action fit within every budget and the limit on concurrent actions?',
  check: (input) =>
    withFacts(factsOf(input), ({ policy, records, predicted }) => {
      const { maxConcurrent, budgets } = limitsInForce(
        input,
        policy.spec.safety,
        isDisruptive(predicted),
      );
      const { uid: policyUid } = policy.metadata;
      const relevant = countedRecords(input, records);
      const running = relevant.filter(
        (record) =>
          record.policyUid === policyUid && isDisturbing(record) && maxConcurrent.counts(record),
      );
      if (running.length >= maxConcurrent.value) {
        const message = `${running.length} actions of ${policyText(policy)} are in progress, \`spec.safety.maxConcurrent\` is ${maxConcurrent.value}: waiting for HealingAction ${nameList(running.map(({ name }) => name))}`;
        return { kind: 'Refuse', reason: 'BudgetExhausted', message };
      }
      const holds = countedHolds(policy.spec.safety, input.plan.live, input.charges);
      const charged = [...relevant.filter(budgets.counts), ...holds];
      const scope = { policyUid, workloadUid: input.plan.target.workload.uid };
      return exhaustedBudget(budgets.value, charged, scope, input.nowMs);
    }),
};
