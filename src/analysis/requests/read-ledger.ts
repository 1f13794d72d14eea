// SPDX-License-Identifier: Apache-2.0
/** Sums the request counts of several pods. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestTotals } from '../../base/domain/telemetry/service-graph.ts';
import { Tally } from '../histograms/tally.ts';
import type { Account, AccountGroup } from './account.ts';
import { type Counts, noCounts, type RequestCounts } from './request-counts.ts';
import type { RequestSources } from './sources.ts';
import type { Basis } from './span-completeness.ts';
import { SLICE_MS } from './traffic/slices.ts';

const COUNTED_MS = 300_000;
/** Share of the pods whose requests may be missing from a step; far less than any change of load that matters. */
const UNCOUNTED_SHARE = 0.25;
/** A pod whose spans are sampled may serve this long without sending one. */
const SPARSE_MS = 60_000;

/** The requests that ended in one step of {@link SLICE_MS}. */
export interface CountedStep {
  readonly fromMs: UnixMs;
  readonly requests: number;
  /** Those actually reported, before adjusting for sampling. */
  readonly samples: number;
  /** When this changes, consumers must discard what they learned from earlier counts; see {@link Basis}. */
  readonly basis: string;
}

/** How one pod's requests, or its messages, are counted. */
interface PodCounter {
  /** The time range that the pod has reported on. */
  readonly firstMs: UnixMs;
  readonly untilMs: UnixMs;
  /** The source that counts a step; `null`: the pod served then, but no source has all its requests. */
  storeAt(fromMs: UnixMs): RequestCounts | null;
}

const counterOf = (
  account: Account,
  sources: RequestSources,
  basis: Basis,
  nowMs: UnixMs,
): PodCounter => {
  const { spans, lastMetric } = sources;
  const metric = basis === 'sampled' ? null : sources.metric(nowMs);
  const isSampled = basis !== 'sampled' && sources.areSpansSampled;
  const store = isSampled ? (metric ?? spans) : sources.counting(nowMs);
  const completeMs = metric?.settledMs(nowMs) ?? 0;
  const reportedMs = store === metric ? completeMs : nowMs - account.clock.delayMs(nowMs, SLICE_MS);
  const isRunning = account.goneMs === null;
  const byMetric = (fromMs: UnixMs): RequestCounts | null => {
    const toMs = fromMs + SLICE_MS;
    if (lastMetric !== null && lastMetric.sum(fromMs, toMs).reports > 0) return lastMetric;
    const isTraced = spans.firstMs < toMs && fromMs <= spans.lastMs + (isRunning ? SPARSE_MS : 0);
    // The first export covered too long a time to be used.
    const wasSkipped = metric !== null && toMs <= metric.firstMs && metric.skippedMs > 0;
    if (isTraced) return isSampled ? null : spans;
    return wasSkipped && toMs > account.facts.podCreatedAtMs ? null : spans;
  };
  return {
    firstMs: Math.min(spans.firstMs, lastMetric?.firstMs ?? spans.firstMs),
    untilMs: isRunning && !store.isEmpty ? reportedMs : nowMs,
    storeAt: (fromMs) => {
      if (isSampled || store === metric || spans.isEmpty) return byMetric(fromMs);
      // When spans stop, only a metric can show whether the requests stopped too.
      return (fromMs > store.lastMs && fromMs + SLICE_MS <= completeMs ? metric : null) ?? store;
    },
  };
};

export const countersOf = (accounts: Iterable<Account>, nowMs: UnixMs): readonly PodCounter[] =>
  [...accounts].flatMap((account) =>
    [...account.sources].map(([family, each]) =>
      counterOf(account, each, account.group.precedents[family].basis(nowMs), nowMs),
    ),
  );

/** The time up to which all pods have reported. */
export const reportedUntilMs = (counters: readonly PodCounter[], nowMs: UnixMs): UnixMs =>
  counters.reduce((ms, each) => Math.min(ms, each.untilMs), nowMs);

/** Sums one step, which is incomplete if the requests of too many pods are missing. */
export const countStep = (
  counters: readonly PodCounter[],
  fromMs: UnixMs,
): Counts & { readonly isComplete: boolean } => {
  const sum = noCounts();
  let [counted, uncounted] = [0, 0];
  for (const counter of counters) {
    const [store, before] = [counter.storeAt(fromMs), sum.reports];
    if (store === null) uncounted += 1;
    else if (store.sum(fromMs, fromMs + SLICE_MS, sum).reports > before) counted += 1;
  }
  return Object.assign(sum, { isComplete: uncounted <= UNCOUNTED_SHARE * (counted + uncounted) });
};

/**
 * The fully reported steps, omitting those that no pod or too few pods reported on. Requests count by their end time:
 * by arrival time, a sender that catches up would look like a surge.
 */
export const countedSteps = (group: AccountGroup, nowMs: UnixMs): readonly CountedStep[] => {
  const { requests, messages } = group.precedents;
  const basis = `${requests.basis(nowMs)}/${messages.basis(nowMs)}`;
  const counters = countersOf(group.accounts, nowMs);
  const untilMs = reportedUntilMs(counters, nowMs);
  const steps: CountedStep[] = [];
  const firstMs = Math.ceil((nowMs - COUNTED_MS + 1) / SLICE_MS) * SLICE_MS;
  for (let fromMs = firstMs; fromMs + SLICE_MS <= untilMs; fromMs += SLICE_MS) {
    const step = countStep(counters, fromMs);
    if (step.reports > 0 && step.isComplete)
      steps.push({ fromMs, requests: step.requests, samples: step.samples, basis });
  }
  return steps;
};

/** Sums the rates of the last exports. A deleted pod counts while its metric is fresh: its successor has none yet. */
export const measuredPerSecond = ({ accounts }: AccountGroup, nowMs: UnixMs): number =>
  [...accounts]
    .flatMap(({ sources }) => [...sources.values()].flatMap((each) => each.metric(nowMs) ?? []))
    .reduce((sum, store) => {
      const toMs = Math.floor(store.completeMs / SLICE_MS) * SLICE_MS;
      const lengthMs = Math.max(1, Math.floor(store.intervalMs / SLICE_MS)) * SLICE_MS;
      return sum + (1_000 * store.sum(toMs - lengthMs, toMs).requests) / lengthMs;
    }, 0);

/** The source in use of each pod's requests, and of its messages. */
export const countingStores = (
  accounts: readonly Account[],
  nowMs: UnixMs,
): readonly RequestCounts[] =>
  accounts.flatMap(({ sources }) => [...sources.values()].map((each) => each.counting(nowMs)));

/** The requests that some pods served in a time range; `null`: no source reported on it. */
export const servedBy = (
  accounts: readonly Account[],
  { fromMs, toMs }: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
): RequestTotals | null => {
  const stores = countingStores(accounts, toMs);
  const sum = noCounts();
  for (const store of stores) store.sum(fromMs, toMs + 1, sum);
  if (sum.reports === 0) return null;
  const work = Tally.of(
    stores.flatMap((store) => store.durations(fromMs, toMs + 1).map((each) => each.work)),
  );
  const requests = Math.round(sum.requests);
  const hasStatus = requests === 0 || stores.some((store) => store.hasStatus);
  return {
    requests,
    errors: hasStatus ? Math.min(requests, Math.round(sum.errors)) : null,
    duration: work.durations(),
  };
};
