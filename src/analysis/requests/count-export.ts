// SPDX-License-Identifier: Apache-2.0
/** Counts one export of the request histograms of one process. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { masses } from '../histograms/distribution.ts';
import { Tally } from '../histograms/tally.ts';
import type { Account } from './account.ts';
import { hasFailed, kindOfPoint, type Measured, type ReadPoint, readPoint } from './definition.ts';
import { type MetricCounts, SAME_EXPORT_MS } from './metric-counts.ts';
import { Durations, KEPT_MS } from './request-counts.ts';
import type { CountedExport } from './sources.ts';
import { MAX_AGE_MS } from './traffic/traffic.ts';

/** With a smaller share of failures, a pod has served well whether or not they were probes. */
const NEGLIGIBLE_SHARE = 0.02;

const meanMs = ({ distribution: { count, sum } }: Measured): number => (1_000 * (sum ?? 0)) / count;

/**
 * Many SDKs give a new series, such as the first 500, the start time of the process. If the process has exported
 * before, the series really began after that export.
 */
const startOf = (point: Measured, previousMs: UnixMs | null): UnixMs | null => {
  const { fromMs, timeMs, isDelta } = point;
  if (previousMs !== null) return Math.max(previousMs, fromMs ?? previousMs);
  if (fromMs !== null && timeMs - fromMs <= MAX_AGE_MS) return fromMs;
  return isDelta === true ? timeMs : null;
};

/** A duration in ms for each bucket. The last, often unbounded above 10 s, gets the remainder of the sum. */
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

/** Updates all routes before any is classified, because each depends on the others. */
const learn = (account: Account, store: MetricCounts, points: readonly ReadPoint[]): void => {
  const { routes } = account.group;
  const counted = points.filter(({ point }) => point.distribution.count > 0);
  for (const read of counted.sort((a, b) => meanMs(a.point) - meanMs(b.point))) {
    const route = routes.of(read.route);
    if (read.outcome === 'failure' || read.isUpgraded) continue;
    if (kindOfPoint(read, route, store) === 'probe') continue;
    for (const [ms, count] of durationsOf(read.point)) route.observe(ms, count, read.method);
  }
};

const addUp = (
  account: Account,
  store: MetricCounts,
  points: readonly ReadPoint[],
  durations: Durations,
) => {
  const sum = { tally: new Tally(), streams: 0, maybeProbes: 0 };
  for (const read of points) {
    const kind = kindOfPoint(read, account.group.routes.of(read.route), store);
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

/** Counts the failures that health checks explain, because the pod was not Ready yet during a part of the export. */
const failedProbes = (
  account: Account,
  points: readonly ReadPoint[],
  { fromMs, toMs }: Pick<CountedExport, 'fromMs' | 'toMs'>,
): number => {
  // Kubernetes rounds times down to seconds.
  const readyMs = account.isStarting ? toMs : (account.firstReadyMs ?? -Infinity) + 1_000;
  const startingMs = Math.min(readyMs, toMs) - fromMs;
  if (startingMs < 0) return 0;
  const failures = points
    .filter(({ mayBeFailedProbes }) => mayBeFailedProbes)
    .reduce((sum, { point }) => sum + point.distribution.count, 0);
  // Load balancers and `exec` probes send health checks too, at a rate that the pod does not show.
  return failures <= account.mostProbes(startingMs) + startingMs / 1_000 + 2 ? failures : 0;
};

/** What a proxy reports for the pods is counted by its route. */
const addResponses = (
  account: Account,
  store: MetricCounts,
  points: readonly ReadPoint[],
  { fromMs, toMs }: Pick<CountedExport, 'fromMs' | 'toMs'>,
): void => {
  if (store.isOfProxy || store.isShare) return;
  const { group } = account;
  for (const read of points) {
    const { status, route, point } = read;
    if (status < 100 || kindOfPoint(read, group.routes.of(route), store) === 'probe') continue;
    const responses = group.responsesOf(`metrics ${store.via ?? ''}`, toMs);
    if (store.isEmpty) responses?.noteNewSender({ fromMs, toMs });
    responses?.add({ status, count: point.distribution.count, fromMs, toMs });
  }
};

/** What one process exported at one time. */
interface ProcessExport {
  readonly process: string;
  /** Empty: the process counted nothing. */
  readonly points: readonly MetricPoint[];
  /** Times of this export and the previous one, by the sender's clock; `null`: this is the first. */
  readonly stampMs: UnixMs;
  readonly previousMs: UnixMs | null;
}

/** Adds an export to `store`. @returns `null`: the export does not describe a recent interval */
export const countExport = (
  account: Account,
  store: MetricCounts,
  { process, points, previousMs, stampMs }: ProcessExport,
  nowMs: UnixMs,
): CountedExport | null => {
  const usable = points
    .flatMap((point) => readPoint(point, account) ?? [])
    .filter(({ point }) => startOf(point, previousMs) !== null);
  if (previousMs === null) {
    // A first export counts in full or not at all: its new series alone might all be errors.
    if (usable.length < Math.max(1, points.length)) store.skippedMs = stampMs;
    if (Math.abs(stampMs - store.skippedMs) <= SAME_EXPORT_MS) return null;
  } else if (usable.length === 0 && points.length > 0) return null;
  const startMs = usable.reduce(
    (ms, { point }) => Math.min(ms, startOf(point, previousMs) ?? ms),
    usable.length > 0 ? stampMs : (previousMs ?? stampMs),
  );
  const toMs = store.clock.correct(stampMs, nowMs);
  const fromMs = toMs - (stampMs - startMs);
  if (!(nowMs - toMs < KEPT_MS)) return null;
  const lengthMs = Math.max(toMs - fromMs, store.intervalMs);
  const suspects = usable
    .filter(({ mayBeProbes }) => mayBeProbes)
    .map(({ route, point }) => [route, point.distribution.count] as const);
  store.noteSuspects(process, suspects, { lengthMs, mostProbes: account.mostProbes(lengthMs) + 2 });
  const excused = failedProbes(account, usable, { fromMs, toMs });
  store.hasFailedProbes = excused > 0;
  learn(account, store, usable);
  addResponses(account, store, usable, { fromMs, toMs });
  const stepMs = account.group.durationsMs(nowMs);
  const share = store.isShare && usable[0]?.point.distribution;
  const durations = share ? new Durations(fromMs, toMs) : store.durationsAt(toMs, stepMs);
  const { tally, streams, maybeProbes } = addUp(account, store, usable, durations);
  // Probes that the metric cannot distinguish from work must not look like requests that spans missed.
  const doubtful = Math.min(maybeProbes, account.mostProbes(toMs - fromMs));
  const { calls: requests, errors } = tally;
  const counts = { requests, samples: requests - doubtful, errors, streams, reports: 1 };
  store.hasStatus ||= usable.some(({ outcome }) => outcome !== 'unknown');
  store.add(fromMs, toMs, counts);
  if (share) store.addShare(share, durations, stepMs);
  // The excused failures may have been real, so the rest must not show that a release began well.
  const compared = excused > NEGLIGIBLE_SHARE * requests + errors ? new Tally() : tally;
  return { fromMs, toMs, stampMs, counts, tally: compared, isOfProxy: store.isOfProxy };
};
