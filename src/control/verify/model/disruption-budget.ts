// SPDX-License-Identifier: Apache-2.0
/**
 * Model of a PodDisruptionBudget. The other workloads that it selects have all their replicas Ready.
 *
 * Source: kubernetes, pkg/controller/disruption (`getExpectedPodCount`, `updatePdbStatus`).
 */
import { at, countAt } from '../../../kubernetes/objects/raw-json.ts';
import { healthyFloor } from '../../safety/healthy-floor.ts';
import type { Inventory } from '../inventory.ts';

type Budget = Inventory['budgets'][number];

/** The pods that a budget counts, and those that it requires. */
export interface BudgetStatus {
  readonly healthy: number;
  readonly required: number;
  /** Evictions that the API server would allow. */
  readonly allowed: number;
}

const amountAt = ({ raw }: Budget, field: string): string | null => {
  const value = at(raw, 'spec', field);
  return /^[0-9]+%?$/.test(String(value)) ? String(value) : null;
};

/** Computes the status of a budget for a workload with so many replicas, of which so many pods are Ready. */
export const budgetStatus = (budget: Budget, replicas: number, ready: number): BudgetStatus => {
  const others = budget.others.reduce(
    (sum, { raw }) => sum + countAt(raw, 1, 'spec', 'replicas'),
    0,
  );
  const [expected, healthy] = [replicas + others, ready + others];
  const [min, max] = [amountAt(budget, 'minAvailable'), amountAt(budget, 'maxUnavailable')];
  // With neither field the controller expects no pods, and then allows no eviction.
  if (min === null && max === null) return { healthy, required: 0, allowed: 0 };
  const required =
    max === null
      ? healthyFloor(min as string, expected)
      : Math.max(0, expected - healthyFloor(max, expected));
  return { healthy, required, allowed: Math.max(0, healthy - required) };
};

/** Counts the evictions that all budgets together allow. The API server evicts no pod that has two. */
export const evictionsAllowed = (
  { budgets }: Inventory,
  replicas: number,
  ready: number,
): number => {
  const [budget, second] = budgets;
  if (budget === undefined) return Number.POSITIVE_INFINITY;
  return second === undefined ? budgetStatus(budget, replicas, ready).allowed : 0;
};
