// SPDX-License-Identifier: Apache-2.0
/** Reads the requests of a trial pod and of the other pods of its workload, step by step. */

import type { ComparedRequests, ComparedStep, Outcomes } from '../../base/domain/actions/trial.ts';
import type { AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestLedger } from './ledger.ts';
import { MetricCounts } from './metric-counts.ts';
import { countersOf, countingStores, reportedUntilMs } from './read-ledger.ts';
import { KEPT_MS, type RequestCounts } from './request-counts.ts';
import { SLICE_MS } from './traffic/slices.ts';

/** Durations are kept in longer intervals than counts, and those of a metric at the end of their export. */
const slowShare = (store: RequestCounts, fromMs: UnixMs, slowMs: number): number =>
  store
    .durations(fromMs, Infinity)
    .toSorted((a, b) => a.toMs - b.toMs || b.fromMs - a.fromMs)[0]
    ?.work.shareAbove(slowMs) ?? 0;

const outcomesOf = (
  stores: readonly RequestCounts[],
  fromMs: UnixMs,
  slowMs?: number,
): Outcomes => {
  const sum = { total: 0, bad: 0 };
  for (const store of stores) {
    const { requests, samples, errors } = store.sum(fromMs, fromMs + SLICE_MS);
    // A source without a status does not show that a request succeeded.
    if (requests <= 0 || (slowMs === undefined && !store.hasStatus)) continue;
    const slow = slowMs === undefined ? 0 : slowShare(store, fromMs, slowMs);
    sum.total += samples;
    sum.bad += samples * Math.min(1, Math.max(slow, errors / requests));
  }
  return sum;
};

export const comparedRequests = (
  ledger: RequestLedger,
  { workloadUid, podUid, slowMs, sinceMs, nowMs }: AnalysisQuery<'compared-requests'>,
): ComparedRequests => {
  const group = ledger.groupOf(workloadUid);
  if (group === undefined) return { steps: [], resolutionMs: SLICE_MS };
  if (slowMs !== undefined) group.scaledMs = nowMs;
  const stores = countingStores([...group.accounts], nowMs);
  const own = countingStores([ledger.find(podUid) ?? []].flat(), nowMs);
  const {
    trial = [],
    others = [],
    shared = [],
  } = Object.groupBy(stores, (store) => {
    if (store instanceof MetricCounts && store.isShare) return 'shared';
    return own.includes(store) ? 'trial' : 'others';
  });
  const untilMs = reportedUntilMs(countersOf(group.accounts, nowMs), nowMs);
  const firstMs = Math.ceil(Math.max(sinceMs, nowMs - KEPT_MS) / SLICE_MS) * SLICE_MS;
  const steps: ComparedStep[] = [];
  for (let fromMs = firstMs; fromMs + SLICE_MS <= untilMs; fromMs += SLICE_MS) {
    const toMs = fromMs + SLICE_MS;
    const calls = ledger.callers.totals(workloadUid, fromMs, toMs, nowMs);
    const unanswered = calls === null ? 0 : calls.unanswered / calls.weight;
    const { total, bad } = outcomesOf(shared, fromMs, slowMs);
    // Users whose login hangs try again, and get redirects and denials. As successes, those would hide a cure.
    const declined = Math.min(
      total - bad,
      ledger.callers.find(workloadUid)?.declined(fromMs, toMs) ?? 0,
    );
    steps.push({
      fromMs,
      toMs,
      trial: outcomesOf(trial, fromMs, slowMs),
      others: outcomesOf(others, fromMs, slowMs),
      unassigned: { total: total - declined + unanswered, bad: bad + unanswered },
    });
  }
  const resolutionMs = stores.reduce(
    (ms, store) => Math.max(ms, store instanceof MetricCounts ? store.intervalMs : 0),
    slowMs === undefined ? SLICE_MS : group.durationsMs(nowMs),
  );
  return { steps, resolutionMs };
};
