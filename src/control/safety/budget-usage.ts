// SPDX-License-Identifier: Apache-2.0

import type { Budget, Safety } from '../../api/safety.ts';
import type { ActionSummary } from '../../base/domain/actions/healing.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import { PASS, type Verdict } from '../../base/domain/actions/verdict.ts';
import { endText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { chargedAtMs, isPending } from './counted-records.ts';

/** How far a budget is used. */
export interface BudgetUsage {
  readonly name: string;
  readonly used: number;
  readonly max: number;
  /**
   * When the next action fits again; `null` when one fits now, or when that depends on an action
   * that is still to be taken, or when `max` is 0 and none ever fits.
   */
  readonly resetsAtMs: UnixMs | null;
}

/** Whose use is counted. */
export interface BudgetScope {
  readonly policyUid: string;
  readonly workloadUid: string;
}

/**
 * Returns whether a record is charged to a budget. Scope Namespace counts every policy, so does
 * Workload: what one policy did to a workload another may not do again.
 */
const isCharged = (budget: Budget, record: ActionSummary | Charge, scope: BudgetScope): boolean => {
  const parts = [record, ...('atMs' in record ? [] : (record.together ?? []))];
  switch (budget.scope) {
    case 'Policy':
      return parts.some(({ policyUid }) => policyUid === scope.policyUid);
    case 'Workload':
      return parts.some(({ workloadUid }) => workloadUid === scope.workloadUid);
    case 'Namespace':
      return true;
  }
};

/**
 * Counts what is charged to a budget at `nowMs`: records that acted inside the window, and those that
 * may act at any moment. A hold counts once, when it begins.
 * @param records those of the namespace that the plan is checked against, without the plan's own
 */
export const budgetUsage = (
  budget: Budget,
  records: readonly (ActionSummary | Charge)[],
  scope: BudgetScope,
  nowMs: UnixMs,
): BudgetUsage => {
  const windowMs = durationMs(budget.window);
  const charged = records
    .filter((record) => isCharged(budget, record, scope))
    .map((record) =>
      'atMs' in record
        ? { pending: false, atMs: record.atMs }
        : { pending: isPending(record), atMs: chargedAtMs(record, nowMs) },
    )
    .filter((each): each is { pending: boolean; atMs: number } => each.atMs !== null)
    .filter(({ atMs }) => nowMs - atMs < windowMs)
    .toSorted((a, b) => Number(a.pending) - Number(b.pending) || a.atMs - b.atMs);
  const used = charged.length;
  // The next action fits when `used - max + 1` of the charged ones have left the window.
  const last = used >= budget.max && budget.max > 0 ? charged[used - budget.max] : undefined;
  const resetsAtMs = last === undefined || last.pending ? null : last.atMs + windowMs;
  return { name: budget.name, used, max: budget.max, resetsAtMs };
};

/** Refuses when one of the budgets is used up. */
export const exhaustedBudget = (
  budgets: readonly Budget[],
  records: readonly (ActionSummary | Charge)[],
  scope: BudgetScope,
  nowMs: UnixMs,
): Verdict => {
  for (const budget of budgets) {
    const { used, max, resetsAtMs } = budgetUsage(budget, records, scope, nowMs);
    if (used < max) continue;
    const againInMs = resetsAtMs === null ? undefined : resetsAtMs - nowMs;
    const resets = resetsAtMs === null ? '' : `; available again at ${endText(resetsAtMs)}`;
    const message = `budget ${budget.name} (scope ${budget.scope}) has used ${used} of ${max} within ${budget.window}${resets}`;
    return { kind: 'Refuse', reason: 'BudgetExhausted', message, againInMs };
  }
  return PASS;
};

/**
 * Counts the use of a budget for the status of a policy: of scope Workload, the workload that has
 * used most of it.
 */
export const highestBudgetUsage = (
  budget: Budget,
  records: readonly (ActionSummary | Charge)[],
  policyUid: string,
  nowMs: UnixMs,
): BudgetUsage => {
  const workloads =
    budget.scope === 'Workload' ? new Set(records.map((record) => record.workloadUid)) : [];
  return [...workloads]
    .map((workloadUid) => budgetUsage(budget, records, { policyUid, workloadUid }, nowMs))
    .reduce(
      (most, each) => (each.used > most.used ? each : most),
      budgetUsage(budget, records, { policyUid, workloadUid: '' }, nowMs),
    );
};

/** The holds that budgets count: the default budget counts only what takes a ready replica away. */
export const countedHolds = (
  { budgets }: Safety,
  isLive: boolean,
  holds: readonly Charge[] = [],
): readonly Charge[] => (isLive && budgets !== undefined ? holds : []);
