// SPDX-License-Identifier: Apache-2.0
import { limitsFor } from '../../api/limits.ts';
import { humanDuration } from '../../domain/duration.ts';
import { isDisruptive } from '../../domain/healing.ts';
import { PASS, type Verdict } from '../../domain/verdict.ts';
import { budgetUsage, countedHolds } from '../budget-usage.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { isDisturbing, judgingRecords } from '../judging-records.ts';
import { policyText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const refuse = (message: string, againInMs?: number): Verdict => ({
  kind: 'Refuse',
  reason: 'BudgetExhausted',
  message,
  againInMs,
});

const factsOf = ({ policy, records, predicted }: GuardInput) => ({ policy, records, predicted });

/** Refuses when the policy acts on enough workloads now, or any budget is used up. */
export const budget: Guard<'budget'> = {
  id: 'budget',
  title: 'Is there room in every budget, and below the number of actions at a time?',
  check: (input) =>
    withFacts(factsOf(input), ({ policy, records, predicted }) => {
      const { maxConcurrent, budgets } = limitsFor(policy.spec.safety, isDisruptive(predicted));
      const { uid: policyUid } = policy.metadata;
      const judging = judgingRecords(input, records);
      const underWay = judging.filter(
        (record) =>
          record.policyUid === policyUid && isDisturbing(record) && maxConcurrent.counts(record),
      );
      if (underWay.length >= maxConcurrent.value) {
        return refuse(
          `${underWay.length} actions of ${policyText(policy)} are under way, \`spec.safety.maxConcurrent\` is ${maxConcurrent.value}`,
        );
      }
      const holds = countedHolds(policy.spec.safety, input.plan.live, input.holds);
      const charged = [...judging.filter(budgets.counts), ...holds];
      const scope = { policyUid, workloadUid: input.plan.target.workload.uid };
      for (const limit of budgets.value) {
        const { used, max, resetsAtMs } = budgetUsage(limit, charged, scope, input.nowMs);
        if (used >= max) {
          const againInMs = resetsAtMs === null ? undefined : resetsAtMs - input.nowMs;
          const resets =
            againInMs === undefined ? '' : `; room again in ${humanDuration(againInMs)}`;
          return refuse(
            `budget ${limit.name} (scope ${limit.scope}) has used ${used} of ${max} within ${limit.window}${resets}`,
            againInMs,
          );
        }
      }
      return PASS;
    }),
};
