// SPDX-License-Identifier: Apache-2.0
/** The rate of requests, over the part of a window in which they were observed. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type HeardTime, LISTEN_MS } from '../../base/domain/telemetry/coverage.ts';
import { type ObservedRate, rateOf } from '../../base/domain/telemetry/measured.ts';
import type { Account } from './account.ts';
import { countersOf, countStep, reportedUntilMs } from './read-ledger.ts';
import { SLICE_MS } from './traffic/slices.ts';

/** Share of the serving pods whose metrics may have a gap. */
const MISSING_SHARE = 0.1;

/** True when too many of the pods serving in a step have a gap in their metrics, and no spans to fill it. */
const hasGaps = (accounts: readonly Account[], fromMs: UnixMs): boolean => {
  const serving = accounts.filter(
    ({ facts: { podReady, podCreatedAtMs, readyAfterMs = 0 }, goneMs }) =>
      podReady && fromMs >= podCreatedAtMs + readyAfterMs && fromMs < (goneMs ?? Infinity),
  );
  const missing = serving.filter(({ sources }) =>
    [...sources.values()].some(
      ({ spans, lastMetric }) =>
        spans.isEmpty && lastMetric?.sum(fromMs, fromMs + SLICE_MS).reports === 0,
    ),
  );
  return missing.length > MISSING_SHARE * serving.length;
};

/**
 * The window ends at the time up to which all pods have reported, and reaches back to the last interruption. A step
 * without a report counts as idle if other telemetry arrived then.
 * @param accounts must include deleted pods, or a rollout would look like a drop
 */
export const observedRate = (
  accounts: readonly Account[],
  window: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
  heard: HeardTime | null,
): ObservedRate => {
  const windowMs = window.toMs - window.fromMs;
  const mayBeSample = accounts.some(({ sources }) =>
    [...sources.values()].some((each) => each.awaitsComparison(window.toMs)),
  );
  if (heard === null || mayBeSample) return rateOf(0, 0, windowMs);
  const counters = countersOf(accounts, window.toMs);
  const untilMs = Math.floor(reportedUntilMs(counters, heard.untilMs) / SLICE_MS) * SLICE_MS;
  // Until the first report, silence may only mean that the first usable export is still to come.
  const firstMs = Math.min(heard.fromMs + LISTEN_MS, ...counters.map((each) => each.firstMs));
  const sinceMs = Math.max(firstMs, untilMs - windowMs);
  let [requests, observedMs] = [0, 0];
  for (let fromMs = untilMs - SLICE_MS; fromMs >= sinceMs; fromMs -= SLICE_MS) {
    const step = countStep(counters, fromMs);
    if (step.reports === 0 && fromMs < heard.fromMs) break;
    if (!step.isComplete || hasGaps(accounts, fromMs)) continue;
    requests += step.requests;
    observedMs += SLICE_MS;
  }
  return rateOf(requests, observedMs, windowMs);
};
