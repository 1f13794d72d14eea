// SPDX-License-Identifier: Apache-2.0
/**
 * The verdict that ends each step of the ladder: things are better, the same, or worse. This file has the comparisons
 * of responses and of Ready pods that the steps share, and says how each verdict ends a HealingAction. A step that
 * could not be measured has no verdict, and ends as `Inconclusive`. Leaks and deadlocks have their own measures.
 */

import type { ComparedStep, Outcomes } from '../../../../base/domain/actions/trial.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { evidenceOfChange } from '../../../../theory/inference/shift.ts';

export type StepVerdict = 'Better' | 'Same' | 'Worse';

/** `Same` and `Worse` both lead to the next rung. `Worse` is taken back first, by the action that has caused it. */
export const endedAs = (verdict: StepVerdict, message: string) =>
  verdict === 'Better'
    ? ({ kind: 'end', phase: 'Succeeded', reason: 'Effective', message } as const)
    : ({ kind: 'end', phase: 'Failed', reason: 'Ineffective', message } as const);

/**
 * Compares the Ready pods before a step and now. A loss counts only if the step's own pods fail, since a rollout takes
 * pods away for a while.
 */
export const byReadyPods = (before: number, now: number, doNewPodsFail: boolean): StepVerdict => {
  if (now > before) return 'Better';
  return now < before && doNewPodsFail ? 'Worse' : 'Same';
};

/**
 * Thresholds for the G-test, as natural logarithms of the likelihood ratio ("nats"). `clear` is three standard errors.
 * Over all checks of one trial, chance reaches `proof` about once in a thousand trials.
 */
export const EVIDENCE = { slight: 1, hint: 3.5, clear: 4.5, proof: 7 } as const;

export type RequestSteps = readonly ComparedStep[];
/** Who served a request. `unassigned`: the telemetry does not say which pod. */
type Side = 'trial' | 'others' | 'unassigned';

export const sumOf = (steps: RequestSteps, ...sides: readonly Side[]): Outcomes =>
  steps
    .flatMap((step) => sides.map((side) => step[side]))
    .reduce((a, b) => ({ total: a.total + b.total, bad: a.bad + b.bad }), { total: 0, bad: 0 });

export const allOf = (steps: RequestSteps): Outcomes =>
  sumOf(steps, 'trial', 'others', 'unassigned');

/** Adds up the requests of the steps that lie within a period. */
export const allWithin = (steps: RequestSteps, fromMs: UnixMs, toMs: UnixMs): Outcomes =>
  allOf(steps.filter((each) => each.fromMs >= fromMs && each.toMs <= toMs));

/** The fraction of requests that failed or were slow. NaN without requests, so that no comparison holds. */
export const share = ({ total, bad }: Outcomes): number => bad / total;

/** Whether the first share is below `factor` times the second, by more than chance. */
export const isBelow = (low: Outcomes, high: Outcomes, factor: number, nats: number): boolean =>
  share(low) < factor * share(high) &&
  evidenceOfChange({ count: low.total, odd: low.bad }, { count: high.total, odd: high.bad }) >=
    nats;

export const WINDOW_MS = {
  /** The time before the first write that is compared. */
  before: 30_000,
  /** The shortest time that is observed afterwards. */
  least: 20_000,
  /** A rise after this time is another fault. */
  most: 180_000,
} as const;
/** The least rise in the share of failed requests that counts as worse. */
const MIN_RISE = 0.1;
const MIN_REQUESTS = 10;

const isWorse = (before: Outcomes, after: Outcomes): boolean =>
  Math.min(before.total, after.total) >= MIN_REQUESTS &&
  share(after) - share(before) >= MIN_RISE &&
  isBelow(before, after, 1, EVIDENCE.clear);

/**
 * Compares the failed requests before a step (`actedMs`) and since it took effect (`effectiveMs`). Returns both sums if
 * the share has risen at once and stayed up, which is the verdict `Worse`.
 */
export const lastingRise = (steps: RequestSteps, actedMs: UnixMs, effectiveMs: UnixMs) => {
  const halfWindowMs = WINDOW_MS.least / 2;
  const untilMs = Math.max(effectiveMs, ...steps.map(({ toMs }) => toMs));
  const before = allWithin(steps, actedMs - WINDOW_MS.before, actedMs);
  const after = allWithin(steps, effectiveMs, untilMs);
  // After a quick step, `before` includes good requests from before the fault, which makes any later share look like
  // a rise. So the share must also be higher than in the last seconds before the step.
  const justBefore = allWithin(steps, actedMs - halfWindowMs, actedMs);
  if (justBefore.total >= MIN_REQUESTS && share(after) - share(justBefore) < MIN_RISE)
    return undefined;
  // If no request failed right after the step, the later failures have another cause.
  const justAfter = allWithin(steps, effectiveMs, effectiveMs + halfWindowMs);
  if (justAfter.total >= MIN_REQUESTS && justAfter.bad === 0) return undefined;
  // The share must be higher both at the start and at the end of the time since. That excludes a rise that came only
  // after a recovery, and one that has passed.
  const isSteady = [effectiveMs, untilMs - halfWindowMs].every(
    (ms) => share(allWithin(steps, ms, ms + WINDOW_MS.least)) > share(before),
  );
  const isLongEnough = untilMs - effectiveMs >= WINDOW_MS.least;
  return isLongEnough && isSteady && isWorse(before, after) ? { before, after } : undefined;
};
