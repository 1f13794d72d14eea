// SPDX-License-Identifier: Apache-2.0
/** Enters what one process reports in one export of its request histograms. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { MetricPoint } from '../../base/domain/metrics.ts';
import { masses } from '../histograms/distribution.ts';
import { Tally } from '../histograms/tally.ts';
import type { Account } from './account.ts';
import { hasFailed, kindOfPoint, type Measured, type ReadPoint, readPoint } from './definition.ts';
import { type MetricBook, SAME_EXPORT_MS } from './metric-counts.ts';
import { type Durations, KEPT_MS } from './request-counts.ts';
import type { Export } from './sources.ts';
import { MAX_AGE_MS } from './traffic/traffic.ts';

const meanMs = ({ distribution: { count, sum } }: Measured): number => (1_000 * (sum ?? 0)) / count;

/**
 * Many SDKs give a series that is new, such as the first 500, the start of its process. That is no burst from the
 * past if the process has exported before: then it began after that export.
 */
const startOf = (point: Measured, previousMs: UnixMs | null): UnixMs | null => {
  const { fromMs, timeMs, isDelta } = point;
  if (previousMs !== null) return Math.max(previousMs, fromMs ?? previousMs);
  if (fromMs !== null && timeMs - fromMs <= MAX_AGE_MS) return fromMs;
  return isDelta === true ? timeMs : null;
};

/** The duration of each bucket in ms. The last is often open above 10 s: it has what the others leave of the sum. */
const durationsOf = (point: Measured): (readonly [ms: number, count: number])[] => {
  const { distribution } = point;
  const others = masses(distribution);
  const last = others.pop();
  if (last === undefined) return [[meanMs(point), distribution.count]];
  const left = others.reduce(
    (seconds, { high, count }) => seconds - high * count,
    distribution.sum ?? 0,
  );
  return [
    ...others.map(({ low, count }) => [1_000 * low, count] as const),
    [1_000 * Math.max(last.low, left / last.count), last.count],
  ];
};

/** All routes first: what one is depends on the others. */
const learn = (account: Account, book: MetricBook, points: readonly ReadPoint[]): void => {
  const { routes } = account.group;
  const counted = points.filter(({ point }) => point.distribution.count > 0);
  for (const read of counted.sort((a, b) => meanMs(a.point) - meanMs(b.point))) {
    const route = routes.of(read.route);
    if (read.outcome === 'failure' || read.isUpgraded) continue;
    if (kindOfPoint(read, route, book.onlyProbed) === 'probe') continue;
    for (const [ms, count] of durationsOf(read.point)) route.observe(ms, count, read.method);
  }
};

const addUp = (
  account: Account,
  book: MetricBook,
  points: readonly ReadPoint[],
  durations: Durations,
) => {
  const sum = { tally: new Tally(), streams: 0, maybeProbes: 0 };
  for (const read of points) {
    const kind = kindOfPoint(read, account.group.routes.of(read.route), book.onlyProbed);
    const { distribution } = read.point;
    if (kind === 'probe' || distribution.count === 0) continue;
    if (kind === 'work') sum.tally.addMeasured(distribution, hasFailed(read, kind));
    else sum.tally.addCounted(distribution.count, hasFailed(read, kind));
    (kind === 'work' ? durations.work : durations.streams).addMeasured(distribution, null);
    if (kind === 'stream') sum.streams += distribution.count;
    if (read.mayBeProbes) sum.maybeProbes += distribution.count;
  }
  return sum;
};

/** What one process exported at one time. */
interface Points {
  readonly process: string;
  /** None: it counted nothing. */
  readonly points: readonly MetricPoint[];
  /** The time of this export and of the one before, by the sender's clock; `null`: this is its first. */
  readonly stampMs: UnixMs;
  readonly previousMs: UnixMs | null;
}

/** Enters an export in a book. @returns `null`: it does not say what happened in any recent time */
export const enterExport = (
  account: Account,
  book: MetricBook,
  { process, points, previousMs, stampMs }: Points,
  nowMs: UnixMs,
): Export | null => {
  const usable = points
    .flatMap((point) => readPoint(point, account) ?? [])
    .filter(({ point }) => startOf(point, previousMs) !== null);
  if (previousMs === null) {
    // A first export counts whole or not at all: its young series alone may be nothing but errors.
    if (usable.length < Math.max(1, points.length)) book.skippedMs = stampMs;
    if (Math.abs(stampMs - book.skippedMs) <= SAME_EXPORT_MS) return null;
  } else if (usable.length === 0 && points.length > 0) return null;
  const startMs = usable.reduce(
    (ms, { point }) => Math.min(ms, startOf(point, previousMs) ?? ms),
    usable.length > 0 ? stampMs : (previousMs ?? stampMs),
  );
  const toMs = book.clock.correct(stampMs, nowMs);
  const fromMs = toMs - (stampMs - startMs);
  if (!(nowMs - toMs < KEPT_MS)) return null;
  const lengthMs = Math.max(toMs - fromMs, book.intervalMs);
  const suspects = usable
    .filter(({ mayBeProbes }) => mayBeProbes)
    .map(({ route, point }) => [route, point.distribution.count] as const);
  book.noteSuspects(process, suspects, { lengthMs, mostProbes: account.mostProbes(lengthMs) + 2 });
  learn(account, book, usable);
  const durations = book.durationsAt(toMs, account.group.durationsMs(nowMs));
  const { tally, streams, maybeProbes } = addUp(account, book, usable, durations);
  // Probes that the metric cannot tell from work are no requests that spans have missed.
  const doubtful = Math.min(maybeProbes, account.mostProbes(toMs - fromMs));
  const { calls: requests, errors } = tally;
  const counts = { requests, samples: requests - doubtful, errors, streams, reports: 1 };
  book.hasStatus ||= usable.some(({ outcome }) => outcome !== 'unknown');
  book.add(fromMs, toMs, counts);
  return { fromMs, toMs, stampMs, counts, tally };
};
