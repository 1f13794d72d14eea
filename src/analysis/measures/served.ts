// SPDX-License-Identifier: Apache-2.0

import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/analysis.ts';
import type { HeardTime } from '../../base/domain/coverage.ts';
import { type ObservedRate, rateOf, type ServedRequests } from '../../base/domain/measured.ts';
import type { RequestTotals } from '../../base/domain/service-graph.ts';
import type { Use } from '../core/stores.ts';
import { CoverageStore } from '../coverage/coverage-store.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { BUCKET_MS } from '../graph/time-buckets.ts';
import type { MetricWindow } from '../metrics/metric-view.ts';
import { MetricView } from '../metrics/metric-view.ts';
import type { PodEntities } from '../metrics/pod-entities.ts';
import type { Account } from '../requests/account.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { observedRate } from '../requests/observed-rate.ts';
import { servedBy } from '../requests/read-ledger.ts';
import type { QueriedPods } from './measured.ts';
import { sentBySpans, totalsOfRoute } from './totals-by-name.ts';

const NO_REQUESTS: RequestTotals = {
  requests: 0,
  errors: 0,
  duration: { p50: null, p95: null, p99: null },
};

/** Adds the accounts of the deleted pods of the same workloads. */
const withDeleted = (accounts: readonly Account[]): readonly Account[] => [
  ...accounts,
  ...[...new Set(accounts.map(({ group }) => group))].flatMap((group) =>
    [...group.accounts].filter(({ goneMs }) => goneMs !== null),
  ),
];

/** The rate of spans counted by name, over the complete buckets in which their pods sent telemetry. */
const rateOfSpans = (
  count: (window: MetricWindow) => RequestTotals | 'unknown' | null,
  window: MetricWindow,
  heard: HeardTime | null,
): ObservedRate => {
  const windowMs = window.toMs - window.fromMs;
  if (heard === null) return rateOf(0, 0, windowMs);
  const fromMs = Math.ceil(Math.max(window.fromMs, heard.fromMs) / BUCKET_MS) * BUCKET_MS;
  const toMs = Math.floor(heard.untilMs / BUCKET_MS) * BUCKET_MS;
  const counted = toMs > fromMs ? count({ fromMs, toMs: toMs - 1 }) : 'unknown';
  if (counted === 'unknown') return rateOf(0, 0, windowMs);
  return rateOf(counted?.requests ?? 0, toMs - fromMs, windowMs);
};

/** A route has a rate only if its workload has one. Totals from metrics already include the rate. */
const ofRoute = (
  totals: RequestTotals | null,
  workload: ObservedRate,
  bySpans: () => ObservedRate,
): ServedRequests => {
  if (workload.perSecond === null) return { ...(totals ?? NO_REQUESTS), ...workload };
  if (totals === null) return { ...NO_REQUESTS, ...workload, perSecond: 0 };
  return { ...('perSecond' in totals ? workload : bySpans()), ...totals };
};

/** The `served` query: the requests that some pods served or sent, with and without the excluded pod. */
export const served = (
  query: AnalysisQuery<'served'>,
  { selected, rest }: QueriedPods,
  use: Use,
): Omit<AnalysisAnswer<'served'>, 'kind'> => {
  const [traces, coverage] = [use(GraphStore), use(CoverageStore)];
  const store = { metrics: use(MetricView), requests: use(RequestLedger) };
  const { route, to, sinceMs: fromMs, untilMs: toMs } = query;
  const podUids = selected.map(({ podUid }) => podUid);
  const window = { fromMs, toMs };
  const heard = coverage.heardTime(podUids, toMs);
  if (to !== undefined) {
    const count = (within: MetricWindow) => sentBySpans(traces, selected, within, to);
    const sent = coverage.isSending(podUids, ['traces'], toMs) ? count(window) : null;
    return {
      all: sent && { ...sent, ...rateOfSpans(count, window, heard) },
      others: null,
    };
  }
  const read = (pods: readonly PodEntities[]): ServedRequests | null => {
    const isWhole = pods === selected;
    // Telemetry from the workload does not prove that the remaining pods send any.
    const mayBeIdle = isWhole && heard !== null;
    const accounts = pods.flatMap(({ podUid }) => store.requests.find(podUid) ?? []);
    const rate = observedRate(isWhole ? withDeleted(accounts) : accounts, window, heard);
    const count = (within: MetricWindow) =>
      route === undefined
        ? servedBy(accounts, within)
        : totalsOfRoute(store, traces, { pods, route, window: within, isWhole });
    const totals = count(window);
    if (totals === 'unknown' || (totals === null && !mayBeIdle)) return null;
    if (route !== undefined) return ofRoute(totals, rate, () => rateOfSpans(count, window, heard));
    // A metric that counted requests and then stopped does not show that the workload is idle.
    if (totals === null && observedRate(accounts, window, heard).perSecond) return null;
    return { ...(totals ?? NO_REQUESTS), ...rate };
  };
  const all = read(selected);
  if (all === null || rest === null) return { all, others: null };
  // The only pod is excluded, so everything is zero.
  const nothing = { ...NO_REQUESTS, observedMs: toMs - fromMs, perSecond: 0 };
  return { all, others: rest.length === 0 ? nothing : read(rest) };
};
