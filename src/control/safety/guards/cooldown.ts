// SPDX-License-Identifier: Apache-2.0

import { type ActionSummary, isDisruptive } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { endText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { chargedAtMs, countedRecords, isDisturbing, isPending } from '../counted-records.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { limitsInForce } from '../leak-exceptions.ts';
import { policyText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/** Time since the last effect of any of the records, in ms; Infinity when there was none. */
const sinceLastMs = (records: readonly ActionSummary[], nowMs: UnixMs): number => {
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const record of records) lastMs = Math.max(lastMs, chargedAtMs(record, nowMs) ?? lastMs);
  return nowMs - lastMs;
};

const refuse = (message: string, againInMs?: number): Verdict => ({
  kind: 'Refuse',
  reason: 'Cooldown',
  message,
  againInMs,
});

const factsOf = ({ policy, records, predicted }: GuardInput) => ({ policy, records, predicted });

/**
 * Refuses while the workload is disturbed, and too soon after the last action on it, or of the same kind
 * by the policy.
 */
export const cooldown: Guard<'cooldown'> = {
  id: 'cooldown',
  title:
    'Is the workload free of running actions, and have the cooldowns per workload and per action passed?',
  check: (input) =>
    withFacts(factsOf(input), ({ policy, records, predicted }) => {
      const { plan, nowMs } = input;
      const { perTarget, perAction } = limitsInForce(
        input,
        policy.spec.safety,
        isDisruptive(predicted),
      );
      const relevant = countedRecords(input, records);
      const workload = workloadText(plan.target.workload);
      const onWorkload = relevant.filter(
        ({ workloadUid }) => workloadUid === plan.target.workload.uid,
      );
      // Whatever the cooldown: two that are admitted together would each count on the other's replica.
      const running = onWorkload.find(isDisturbing);
      if (running !== undefined) {
        return refuse(
          `an action on ${workload} is in progress, and only one at a time is allowed on a workload: waiting for HealingAction ${running.name}`,
        );
      }
      const rows = [
        {
          field: 'perTarget',
          limit: perTarget,
          what: `the last action on ${workload}`,
          records: onWorkload,
        },
        {
          field: 'perAction',
          limit: perAction,
          what: `the last ${plan.step.action} by ${policyText(policy)}`,
          records: relevant.filter(
            ({ policyUid, action }) =>
              policyUid === policy.metadata.uid && action === plan.step.action,
          ),
        },
      ];
      for (const row of rows) {
        const { value, counts } = row.limit;
        const counted = row.records.filter(counts);
        const agoMs = sinceLastMs(counted, nowMs);
        if (agoMs < durationMs(value)) {
          const limit = `\`spec.safety.cooldown.${row.field}\` is ${value}`;
          const leftMs = durationMs(value) - agoMs;
          return refuse(
            counted.some(isPending)
              ? `${row.what} is about to be taken, ${limit}`
              : `${limit}, which after ${row.what} lasts until ${endText(nowMs + leftMs)}`,
            leftMs,
          );
        }
      }
      return PASS;
    }),
};
