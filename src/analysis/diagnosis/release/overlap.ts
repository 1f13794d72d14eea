// SPDX-License-Identifier: Apache-2.0
/**
 * An ingress counts the requests of a Service, so while two releases serve, they count for neither. Their sum still
 * says something: the new pods can have failed only their own share of them.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { KEPT_MS } from '../../requests/request-counts.ts';
import type { ReleaseFacts } from './facts.ts';

/** The allowance for uneven balancing, for chance, and for the few requests that any rollout fails. */
const ALLOWANCE = { times: 1.2, deviations: 3, requests: 6 } as const;
/** The previous pods served too little beside the new ones for the counts to show anything. */
const BRIEF_MS = 5_000;

/** The first report that counts for the new pods, and the share of their requests that fail. */
interface FirstReport {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly share: number;
}

/** Says why the previous pods may have failed requests too while both releases served; `null`: nothing suggests it. */
export const whyPreviousMayHaveFailed = (
  facts: ReleaseFacts,
  { fromMs, toMs, share }: FirstReport,
): string | null => {
  const { history, rollout, requests, isCountedByIngress, nowMs } = facts;
  const { firstReadyMs = 0, othersServedMs = 0 } = history.arrivals.get(rollout.template) ?? {};
  if (!isCountedByIngress || othersServedMs < BRIEF_MS) return null;
  // Failures are spread over their whole report, so the range must hold all of the one in which the first pod came.
  const startMs = firstReadyMs - (toMs - fromMs);
  if (nowMs - startMs > KEPT_MS) return 'the counts from during the rollout are no longer kept';
  const totals = facts.uncounted(startMs, fromMs);
  if (totals === undefined) return null;
  const ownPart = Math.max(0, fromMs - firstReadyMs - othersServedMs) / (fromMs - startMs);
  const expected = totals.requests * (ownPart * share + (requests?.usual.errorShare ?? 0));
  const allowed =
    ALLOWANCE.times * expected + ALLOWANCE.deviations * Math.sqrt(expected) + ALLOWANCE.requests;
  return totals.errors > allowed
    ? 'more requests failed during the rollout than the new pods can have received'
    : null;
};
