// SPDX-License-Identifier: Apache-2.0

import { isDisruptive } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { endText } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { breakerState } from '../breaker-state.ts';
import { countedRecords } from '../counted-records.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { nameList, policyText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const factsOf = ({ policy, records, predicted }: GuardInput) => ({ policy, records, predicted });

const refuse = (message: string, againInMs?: number): Verdict => ({
  kind: 'Refuse',
  reason: 'BreakerOpen',
  message,
  againInMs,
});

/**
 * Refuses after too many actions of the policy that did not help. One that takes no ready replica away is held
 * back only by those of its kind on its own workload: what did not help there does no harm elsewhere.
 */
export const breaker: Guard<'breaker'> = {
  id: 'breaker',
  title: "Is the policy's circuit breaker closed, or does it allow a trial action?",
  check: (input) =>
    withFacts(factsOf(input), ({ policy, records, predicted }) => {
      const { failures, window, openFor } = policy.spec.safety.breaker;
      const { workload } = input.plan.target;
      const { action } = input.plan.step;
      const disrupts = isDisruptive(predicted);
      const own = countedRecords(input, records).filter(
        (record) =>
          record.policyUid === policy.metadata.uid &&
          (disrupts
            ? record.disrupts
            : record.workloadUid === workload.uid && record.action === action),
      );
      const name = policyText(policy);
      const subject = disrupts ? name : `${name} (${action} of ${workloadText(workload)})`;
      const limits = { failures, windowMs: durationMs(window), openForMs: durationMs(openFor) };
      const breaker = breakerState(own, limits, input.nowMs);
      if (breaker.reopensAtMs !== null) {
        return refuse(
          `${breaker.failures} actions of ${subject} failed or were inconclusive within ${window}, \`spec.safety.breaker.failures\` is ${failures}; a trial action is allowed at ${endText(breaker.reopensAtMs)}`,
          breaker.reopensAtMs - input.nowMs,
        );
      }
      if (!breaker.awaiting) return PASS;
      const waiting = `waiting for HealingAction ${nameList(own.filter(({ open }) => open).map((record) => record.name))}`;
      return refuse(
        breaker.state === 'HalfOpen'
          ? `the circuit breaker is half open, and its trial action is not verified yet: ${waiting}`
          : `${breaker.failures} actions of ${subject} failed or were inconclusive within ${window} and ${breaker.unproven} are not verified yet, \`spec.safety.breaker.failures\` is ${failures}: ${waiting}`,
      );
    }),
};
