// SPDX-License-Identifier: Apache-2.0
/** Adds up what the books of some pods say. */
import type { UnixMs } from '../../domain/clock.ts';
import type { ServedRequests } from '../../domain/healing.ts';
import { SLICE_MS } from '../workloads/slices.ts';
import { Tally } from '../workloads/tally.ts';
import type { Account } from './account.ts';
import { noCounts } from './book.ts';
import { MetricBook } from './metric-book.ts';

const COUNTED_MS = 300_000;

/** The requests that ended in one step of {@link SLICE_MS}. */
export interface CountedStep {
  readonly fromMs: UnixMs;
  readonly requests: number;
  /** Those of them that were seen. */
  readonly samples: number;
}

/**
 * Returns the steps that are fully reported, without those that nothing reported on. Requests count by when they
 * ended: by when they arrive, a sender that catches up would be a surge.
 */
export const countedSteps = (
  accounts: readonly Account[],
  nowMs: UnixMs,
): readonly CountedStep[] => {
  let untilMs = nowMs;
  const all = accounts.flatMap((account) =>
    [...account.sources.values()].map((sources) => {
      const [book, metric] = [sources.counting(nowMs), sources.metric(nowMs)];
      const spansMs = nowMs - account.clock.delayMs(nowMs, SLICE_MS);
      const isComing = account.goneMs === null && !book.isEmpty;
      if (isComing)
        untilMs = Math.min(untilMs, book instanceof MetricBook ? book.settledMs(nowMs) : spansMs);
      return { book, metric, completeMs: metric?.settledMs(nowMs) ?? 0 };
    }),
  );
  const steps: CountedStep[] = [];
  const firstMs = Math.ceil((nowMs - COUNTED_MS + 1) / SLICE_MS) * SLICE_MS;
  for (let fromMs = firstMs; fromMs + SLICE_MS <= untilMs; fromMs += SLICE_MS) {
    const sum = noCounts();
    for (const { book, metric, completeMs } of all) {
      // When spans end, only a metric can say whether the requests did.
      const isAfterSpans = fromMs > book.lastMs && fromMs + SLICE_MS <= completeMs;
      ((isAfterSpans ? metric : null) ?? book).sum(fromMs, fromMs + SLICE_MS, sum);
    }
    if (sum.reports > 0) steps.push({ fromMs, requests: sum.requests, samples: sum.samples });
  }
  return steps;
};

/** Returns what some pods served in a time; `null`: nothing reported on it. */
export const servedBy = (
  accounts: readonly Account[],
  { fromMs, toMs }: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
): ServedRequests | null => {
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
    duration: { p50: work.estimateMs(0.5), p95: work.estimateMs(0.95), p99: work.estimateMs(0.99) },
  };
};
