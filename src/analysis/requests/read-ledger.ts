// SPDX-License-Identifier: Apache-2.0
/** Adds up what the books of some pods say. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { RequestTotals } from '../../base/domain/service-graph.ts';
import { Tally } from '../histograms/tally.ts';
import type { Account, Group } from './account.ts';
import type { Basis } from './precedent.ts';
import { type Book, type Counts, noCounts } from './request-counts.ts';
import type { Sources } from './sources.ts';
import { SLICE_MS } from './traffic/slices.ts';

const COUNTED_MS = 300_000;
/** Share of the pods whose requests may be missing from a step: far less than any change of load that matters. */
const UNCOUNTED_SHARE = 0.25;
/** A pod with sampled spans may serve for this long without one. */
const SPARSE_MS = 60_000;

/** The requests that ended in one step of {@link SLICE_MS}. */
export interface CountedStep {
  readonly fromMs: UnixMs;
  readonly requests: number;
  /** Those of them that were seen. */
  readonly samples: number;
  /** When it changes, a reader must forget what it has learned from earlier counts; see {@link Basis}. */
  readonly basis: string;
}

/** How the requests of one pod, or its messages, are counted. */
interface Counter {
  /** The time from which, and up to which, it has reported. */
  readonly firstMs: UnixMs;
  readonly untilMs: UnixMs;
  /** Returns the book that counts a step; `null`: the pod served then, and no book has all its requests. */
  bookAt(fromMs: UnixMs): Book | null;
}

const counterOf = (account: Account, sources: Sources, basis: Basis, nowMs: UnixMs): Counter => {
  const { spans, lastMetric } = sources;
  const metric = basis === 'sampled' ? null : sources.metric(nowMs);
  const isSampled = basis !== 'sampled' && sources.areSpansSampled;
  const book = isSampled ? (metric ?? spans) : sources.counting(nowMs);
  const completeMs = metric?.settledMs(nowMs) ?? 0;
  const reportedMs = book === metric ? completeMs : nowMs - account.clock.delayMs(nowMs, SLICE_MS);
  const isRunning = account.goneMs === null;
  const byMetric = (fromMs: UnixMs): Book | null => {
    const toMs = fromMs + SLICE_MS;
    if (lastMetric !== null && lastMetric.sum(fromMs, toMs).reports > 0) return lastMetric;
    const isTraced = spans.firstMs < toMs && fromMs <= spans.lastMs + (isRunning ? SPARSE_MS : 0);
    // Its first export counted from too long ago to be of use.
    const wasSkipped = metric !== null && toMs <= metric.firstMs && metric.skippedMs > 0;
    if (isTraced) return isSampled ? null : spans;
    return wasSkipped && toMs > account.facts.podCreatedAtMs ? null : spans;
  };
  return {
    firstMs: Math.min(spans.firstMs, lastMetric?.firstMs ?? spans.firstMs),
    untilMs: isRunning && !book.isEmpty ? reportedMs : nowMs,
    bookAt: (fromMs) => {
      if (isSampled || book === metric || spans.isEmpty) return byMetric(fromMs);
      // When spans end, only a metric can say whether the requests did.
      return (fromMs > book.lastMs && fromMs + SLICE_MS <= completeMs ? metric : null) ?? book;
    },
  };
};

/** Returns how each of some pods is counted. */
export const countersOf = (accounts: Iterable<Account>, nowMs: UnixMs): readonly Counter[] =>
  [...accounts].flatMap((account) =>
    [...account.sources].map(([family, each]) =>
      counterOf(account, each, account.group.precedents[family].basis(nowMs), nowMs),
    ),
  );

/** The time up to which all have reported. */
export const reportedUntilMs = (counters: readonly Counter[], nowMs: UnixMs): UnixMs =>
  counters.reduce((ms, each) => Math.min(ms, each.untilMs), nowMs);

/** Adds up one step. It is not complete if the requests of too many pods are missing. */
export const countStep = (
  counters: readonly Counter[],
  fromMs: UnixMs,
): Counts & { readonly isComplete: boolean } => {
  const sum = noCounts();
  let [counted, uncounted] = [0, 0];
  for (const counter of counters) {
    const [book, before] = [counter.bookAt(fromMs), sum.reports];
    if (book === null) uncounted += 1;
    else if (book.sum(fromMs, fromMs + SLICE_MS, sum).reports > before) counted += 1;
  }
  return Object.assign(sum, { isComplete: uncounted <= UNCOUNTED_SHARE * (counted + uncounted) });
};

/**
 * Returns the steps that are fully reported, without those that nothing reported on, or too few pods. Requests count by
 * when they ended: by when they arrive, a sender that catches up would be a surge.
 */
export const countedSteps = (group: Group, nowMs: UnixMs): readonly CountedStep[] => {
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

/** Adds up the rates of the last exports. A deleted pod counts while its metric is fresh: its successor has none yet. */
export const measuredPerSecond = ({ accounts }: Group, nowMs: UnixMs): number =>
  [...accounts]
    .flatMap(({ sources }) => [...sources.values()].flatMap((each) => each.metric(nowMs) ?? []))
    .reduce((sum, book) => {
      const toMs = Math.floor(book.completeMs / SLICE_MS) * SLICE_MS;
      const lengthMs = Math.max(1, Math.floor(book.intervalMs / SLICE_MS)) * SLICE_MS;
      return sum + (1_000 * book.sum(toMs - lengthMs, toMs).requests) / lengthMs;
    }, 0);

/** Returns what some pods served in a time; `null`: nothing reported on it. */
export const servedBy = (
  accounts: readonly Account[],
  { fromMs, toMs }: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
): RequestTotals | null => {
  const books = accounts.flatMap(({ sources }) =>
    [...sources.values()].map((each) => each.counting(toMs)),
  );
  const sum = noCounts();
  for (const book of books) book.sum(fromMs, toMs + 1, sum);
  if (sum.reports === 0) return null;
  const work = Tally.of(
    books.flatMap((book) => book.durations(fromMs, toMs + 1).map((each) => each.work)),
  );
  const requests = Math.round(sum.requests);
  const hasStatus = requests === 0 || books.some((book) => book.hasStatus);
  return {
    requests,
    errors: hasStatus ? Math.min(requests, Math.round(sum.errors)) : null,
    duration: work.durations(),
  };
};
