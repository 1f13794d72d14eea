// SPDX-License-Identifier: Apache-2.0

import type { AnalysisAnswer, AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { HeardTime } from '../../base/domain/telemetry/coverage.ts';
import {
  type ObservedRate,
  rateOf,
  type ServedRequests,
} from '../../base/domain/telemetry/measured.ts';
import type { RequestTotals } from '../../base/domain/telemetry/service-graph.ts';
import { PodDirectory } from '../core/pod-directory.ts';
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
import { MAX_AGE_MS } from '../requests/traffic/traffic.ts';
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

/** Whether calls have failed lately. Then a workload that sends no telemetry is known to be down. */
export const failsCallers = (ledger: RequestLedger, workloadUid: string, nowMs: UnixMs): boolean =>
  (ledger.callers.totals(workloadUid, nowMs - MAX_AGE_MS, nowMs + 1, nowMs)?.unanswered ?? 0) > 0;

const workloadOf = (pods: readonly PodEntities[], use: Use): string | undefined =>
  pods
    .map(({ podUid }) => use(PodDirectory).containersOf(podUid)[0]?.ref.workload?.uid)
    .find(Boolean);

/** Adds the requests that only the callers of the pods' workload have reported as failed. */
const withCallers = (
  own: ServedRequests | null,
  pods: readonly PodEntities[],
  { fromMs, toMs }: MetricWindow,
  use: Use,
): ServedRequests | null => {
  const [ledger, uid] = [use(RequestLedger), workloadOf(pods, use)];
  const all = ledger.callers.totals(uid ?? '', fromMs, toMs + 1, toMs);
  if (uid === undefined || all === null || own?.errors === null) return own;
  if (own === null && !failsCallers(ledger, uid, toMs)) return null;
  // The totals include deleted pods, which `own` does not.
  const requests = Math.max(
    0,
    Math.round((own?.requests ?? 0) + all.requests - all.served.requests),
  );
  const errors = Math.max(0, Math.round((own?.errors ?? 0) + all.errors - all.served.errors));
  const base = own ?? { ...NO_REQUESTS, ...rateOf(0, 0, toMs - fromMs) };
  return { ...base, requests: Math.max(requests, errors), errors };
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
  const uid = workloadOf(selected, use) ?? '';
  // A proxy does not know the routes of an application.
  if (route !== undefined && store.requests.isCountedByProxy(uid))
    return { all: null, others: null };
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
  const own = read(selected);
  const countsCallers = query.withCallers === 'always' || (query.withCallers && own !== null);
  const all = countsCallers && route === undefined ? withCallers(own, selected, window, use) : own;
  if (all === null || rest === null) return { all, others: null };
  // The only pod is excluded, so everything is zero.
  const nothing = { ...NO_REQUESTS, observedMs: toMs - fromMs, perSecond: 0 };
  return { all, others: rest.length === 0 ? nothing : read(rest) };
};
