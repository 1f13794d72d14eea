// SPDX-License-Identifier: Apache-2.0

import { limitsFor } from '../../../api/limits.ts';
import { changesWorkload } from '../../../base/domain/actions/action-traits.ts';
import {
  type ActionSummary,
  isDisruptive,
  isLeakPlan,
  type Plan,
} from '../../../base/domain/actions/healing.ts';
import { PASS } from '../../../base/domain/actions/verdict.ts';
import { DEADLOCK } from '../../../base/domain/evidence/deadlock.ts';
import { durationMs, humanDuration } from '../../../base/domain/text/duration.ts';
import { countedRecords, stopgapOn } from '../counted-records.ts';
import type { Guard, GuardInput } from '../guard.ts';
import { planAncestor } from '../lineage.ts';
import { podText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/**
 * A replacement is worthwhile if the pod lasts this many times as long as replacing it takes. A leaking pod that is not
 * replaced is killed instead, and starts just as slowly, so it only has to last long enough to be observed in between.
 */
const minLifeOf = (plan: Plan): number => (isLeakPlan(plan) ? 3 : 10);

/** How long the replacement took, in ms; infinite if it was never seen Ready. */
const replacementMs = ({ actedAtMs, replacedAtMs }: ActionSummary): number =>
  actedAtMs === null || replacedAtMs === null
    ? Number.POSITIVE_INFINITY
    : Math.max(1_000, replacedAtMs - actedAtMs);

/** Says why the next restart would be one too many; `null`: it would not. */
const excess = (
  ancestor: ActionSummary,
  lifeMs: number,
  limits: { readonly maxInARow: number | null; readonly window: string; readonly minLife: number },
): string | null => {
  const generation = ancestor.lineageGeneration + 1;
  const { maxInARow, window, minLife } = limits;
  if (maxInARow !== null) {
    return generation > maxInARow
      ? `after ${generation - 1} replacements within ${window}: this would be number ${generation} in a row, \`spec.safety.recurrence.max\` is ${maxInARow}`
      : null;
  }
  const neededMs = replacementMs(ancestor);
  return lifeMs >= minLife * neededMs
    ? null
    : `after ${humanDuration(lifeMs)}, and its last replacement took ${Number.isFinite(neededMs) ? humanDuration(neededMs) : 'an unknown time'}: replacing a pod helps only if it lasts at least ${minLife} times as long`;
};

/**
 * Finds a restart for a deadlock that did not help while the target was there, whichever Incident it belongs to. A
 * failed restart of one pod does not rule out replacing a whole call cycle.
 */
const failedDeadlockRestart = (
  input: GuardInput,
  records: readonly ActionSummary[],
  sinceMs: number,
): ActionSummary | undefined => {
  const { diagnosis, step, target, together } = input.plan;
  if (diagnosis.cause !== DEADLOCK) return undefined;
  return countedRecords(input, records).find(
    (record) =>
      record.cause === DEADLOCK &&
      record.action === step.action &&
      record.workloadUid === target.workload.uid &&
      record.reason === 'Ineffective' &&
      (record.finishedAtMs ?? 0) >= sinceMs &&
      (together === undefined || record.together !== undefined),
  );
};

/** Refuses what keeps coming back too soon: acting again hides the fault instead of curing it. */
export const recurrence: Guard<'recurrence'> = {
  id: 'recurrence',
  title:
    'If the problem has recurred: is it within the limit of consecutive actions, or did the last replacement last long enough?',
  check: (input) => {
    const { policy, target, records, predicted } = input;
    return withFacts({ policy, target, records, predicted }, (known) => {
      const { plan, nowMs } = input;
      if (known.target === null) return { kind: 'Unknown', missing: podText(plan.target.pod) };
      const before = stopgapOn(plan.target, countedRecords(input, known.records));
      if (before !== undefined) {
        const message = `container ${plan.target.container} of ${podText(plan.target.pod)} has already had its one ${before.action}, see HealingAction ${before.name}`;
        return { kind: 'Refuse', reason: 'NotResizable', message };
      }
      const { safety } = known.policy.spec;
      const sinceMs = Math.max(
        known.target.createdAtMs,
        nowMs - durationMs(safety.recurrence.window),
      );
      const failed = failedDeadlockRestart(input, known.records, sinceMs);
      if (failed !== undefined) {
        const message = `a ${failed.action} has already failed to end the deadlock of ${workloadText(plan.target.workload)}, see HealingAction ${failed.name}`;
        return { kind: 'Refuse', reason: 'Recurrence', message };
      }
      const read = { policy: known.policy, target: known.target, records: known.records };
      const ancestor = planAncestor(input, read);
      if (ancestor === null) return PASS;
      // Pods of a bad release are always young: rollbacks are counted.
      const { maxInARow } = limitsFor(
        safety,
        isDisruptive(known.predicted) || changesWorkload(plan.step.action),
      );
      const limits = { maxInARow, window: safety.recurrence.window, minLife: minLifeOf(plan) };
      const lifeMs = nowMs - known.target.createdAtMs;
      const found = excess(ancestor, lifeMs, limits);
      if (found === null) return PASS;
      const message = `container ${plan.target.container} of ${workloadText(plan.target.workload)} came back with ${plan.diagnosis.cause} ${found}`;
      // An escalation is final, so a leaking pod that will be old enough before its OOM kill only waits.
      const againInMs = limits.minLife * replacementMs(ancestor) - lifeMs;
      const leftMs = plan.diagnosis.evidence.measures['ttoMedianTimeToOomMs'] ?? 0;
      return maxInARow === null && againInMs < leftMs
        ? { kind: 'Refuse', reason: 'Cooldown', message, againInMs }
        : { kind: 'Refuse', reason: 'Recurrence', message };
    });
  },
};
