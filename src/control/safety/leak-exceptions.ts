// SPDX-License-Identifier: Apache-2.0
/**
 * An OOM kill does not wait for a cooldown or a rollout, so an approver can make an exception, once for all present
 * pods of a workload. A limit that the policy sets itself has no exception. Pure.
 */
import { DEFAULT_BUDGET, type Limits, limitsFor } from '../../api/limits.ts';
import type { Safety } from '../../api/safety.ts';
import { isReplacement } from '../../base/domain/actions/action-traits.ts';
import {
  type ActionSummary,
  isLeakPlan,
  type Plan,
  type RestartException,
} from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { budgetUsage } from './budget-usage.ts';
import { chargedAtMs, countedRecords } from './counted-records.ts';
import type { GuardInput } from './guard.ts';

const VALID_MS = 6 * 3_600_000;
const ENDS_IT = ['Failed', 'Inconclusive', 'Undone', 'Rejected'];

/**
 * Returns whether an approval covers a pod. That ends with the first action that goes wrong or is rejected.
 * @param history the actions on its workload
 */
export const isExcepted = (
  exception: RestartException,
  history: readonly ActionSummary[],
  { createdAtMs }: { readonly createdAtMs: UnixMs },
  nowMs: UnixMs,
): boolean =>
  history.some(
    ({ exceptions, actedAtMs, createdAtMs: askedMs }) =>
      exceptions?.includes(exception) &&
      actedAtMs !== null &&
      nowMs - actedAtMs < VALID_MS &&
      createdAtMs < askedMs &&
      !history.some(
        ({ phase, reason, finishedAtMs }) =>
          ENDS_IT.includes(phase) &&
          // A rollout that goes on deletes the replacements of old pods.
          !(exception === 'Rollout' && reason === 'ReplacementLost') &&
          (finishedAtMs ?? 0) >= actedAtMs,
      ),
  );

const skipsCooldown = ({ plan, target, records, nowMs }: GuardInput): boolean => {
  if (!isLeakPlan(plan) || plan.rule || !isReplacement(plan.step.action)) return false;
  if (plan.skipsCooldown && plan.needsApproval) return true;
  if (records.kind === 'unknown' || target.kind === 'unknown' || target.value === null)
    return false;
  const own = records.value.filter(({ workloadUid }) => workloadUid === plan.target.workload.uid);
  return isExcepted('Cooldown', own, target.value, nowMs);
};

/** The limits that the guards apply to a plan. */
export const limitsInForce = (input: GuardInput, safety: Safety, disrupts: boolean): Limits => {
  const limits = limitsFor(safety, disrupts);
  if (!skipsCooldown(input)) return limits;
  const { budgets, perTarget, perAction } = limitsFor(safety, false);
  return { ...limits, budgets, perTarget, perAction };
};

/**
 * When the default cooldowns and budget allow a restart that takes a Ready pod away.
 * @param records those of the namespace
 */
export const allowedAtMs = (
  plan: Plan,
  safety: Safety,
  records: readonly ActionSummary[],
  nowMs: UnixMs,
): UnixMs => {
  const counted = countedRecords({ plan, recordName: null }, records).filter(
    ({ disrupts }) => disrupts,
  );
  const scope = { policyUid: plan.policyUid, workloadUid: plan.target.workload.uid };
  const limits = limitsFor(safety, true);
  const pauseMs = (field: 'perTarget' | 'perAction', applies: boolean): number =>
    applies && safety.cooldown[field] === undefined ? durationMs(limits[field].value) : 0;
  const endMs = (record: ActionSummary): UnixMs =>
    (chargedAtMs(record, nowMs) ?? -Infinity) +
    Math.max(
      pauseMs('perTarget', record.workloadUid === scope.workloadUid),
      pauseMs(
        'perAction',
        record.policyUid === scope.policyUid && record.action === plan.step.action,
      ),
    );
  const budgetMs = safety.budgets
    ? null
    : budgetUsage(DEFAULT_BUDGET, counted, scope, nowMs).resetsAtMs;
  return counted.reduce((ms, record) => Math.max(ms, endMs(record)), budgetMs ?? nowMs);
};
