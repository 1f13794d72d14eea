// SPDX-License-Identifier: Apache-2.0
/**
 * What a policy says of a limit holds for every action. What it leaves out goes by the cost of the action: one
 * that takes a ready replica away is rare, one that takes none is bounded by its own workload.
 */

import type { ActionSummary } from '../base/domain/actions/healing.ts';
import { durationMs } from '../base/domain/text/duration.ts';
import type { Budget, Safety } from './safety.ts';

/** A limit, and which records it counts. */
interface Counted<T> {
  readonly value: T;
  readonly counts: (record: ActionSummary) => boolean;
}

/** The limits of a policy for one plan. */
export interface Limits {
  readonly maxConcurrent: Counted<number>;
  readonly budgets: Counted<readonly Budget[]>;
  /** Durations as texts, for messages. */
  readonly perTarget: Counted<string>;
  readonly perAction: Counted<string>;
  /** `null`: as long as a life lasts many times as long as a replacement needs. */
  readonly maxInARow: number | null;
}

/** The budget of a policy that names none, for what disrupts. */
export const DEFAULT_BUDGET: Budget = {
  name: 'default',
  max: 5,
  window: '1h',
  scope: 'Namespace',
};

const DISRUPTIVE = {
  maxConcurrent: 1,
  budgets: [DEFAULT_BUDGET],
  perTarget: '10m',
  perAction: '5m',
  maxInARow: 3,
} as const;

const HARMLESS = {
  maxConcurrent: 10,
  budgets: [],
  perTarget: '0s',
  perAction: '0s',
  maxInARow: null,
} as const;

/** Gives the limits of a policy for a plan that takes a ready replica away, or takes none. */
export const limitsFor = (
  { maxConcurrent, budgets, cooldown, recurrence }: Safety,
  disrupts: boolean,
): Limits => {
  const defaults = disrupts ? DISRUPTIVE : HARMLESS;
  const counted = <T>(said: T | undefined, otherwise: T): Counted<T> =>
    said === undefined
      ? { value: otherwise, counts: (record) => record.disrupts === disrupts }
      : { value: said, counts: () => true };
  return {
    maxConcurrent: counted<number>(maxConcurrent, defaults.maxConcurrent),
    budgets: counted<readonly Budget[]>(budgets, defaults.budgets),
    perTarget: counted<string>(cooldown.perTarget, defaults.perTarget),
    perAction: counted<string>(cooldown.perAction, defaults.perAction),
    maxInARow: recurrence.max ?? defaults.maxInARow,
  };
};

/** The longest time in ms for which a policy looks back on its records. */
export const lookBackMs = (safety: Safety): number => {
  const { budgets, perTarget, perAction } = limitsFor(safety, true);
  return Math.max(
    ...budgets.value.map(({ window }) => durationMs(window)),
    ...[perTarget.value, perAction.value, safety.recurrence.window].map(durationMs),
    durationMs(safety.breaker.window) + durationMs(safety.breaker.openFor),
  );
};
