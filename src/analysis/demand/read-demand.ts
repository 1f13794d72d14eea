// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the demand on a workload from the request ledger. A forecast cannot wait until spans and metrics have been
 * compared, so this takes the newest data of each and uses the higher rate, unless sampling explains the difference.
 */

import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import {
  DEMAND_STEP_MS,
  type DemandFigure,
  type DemandQuestion,
} from '../../base/domain/actions/scaling.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { REQUEST_GROUPS, UNATTRIBUTED_TEXT } from '../../base/domain/evidence/sources.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { Tally } from '../histograms/tally.ts';
import type { PodEntities } from '../metrics/pod-entities.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { PolledStore } from '../polled/polled-store.ts';
import { type Account, MAX_DELAY_MS } from '../requests/account.ts';
import { RequestLedger } from '../requests/ledger.ts';
import type { MetricCounts } from '../requests/metric-counts.ts';
import { KEPT_MS, noCounts, type RequestCounts } from '../requests/request-counts.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { SeriesSources } from '../triggers/series-sources.ts';
import { QueueStore } from './queue-store.ts';
import { troubledCallee } from './troubled-callee.ts';

/** After this long without a span, an idle service cannot be distinguished from a broken pipeline. */
const SILENCE_MS = 120_000;
/** A pod counts as silent rather than idle once it should have sent this many spans. */
const MISSED_SPANS = 10;
/** Share of the Ready pods that may be silent. It is less than the reserve kept when scaling down. */
const SILENT_SHARE = 0.1;
/**
 * Requests that take twenty times the latency goal count as held open, whatever their route: always from a minute on,
 * and from ten seconds on if they are few. One of them would outweigh hundreds in the mean.
 */
const HELD = { goals: 20, alwaysMs: 60_000, ifFewMs: 10_000, fewShare: 0.1 } as const;
/** A latency goal this long is meant for streamed responses, such as a language model's. */
const STREAMED_GOAL_SECONDS = 5;

/** Sampled spans overrule a metric when they exceed it by this many standard deviations of their sampling. */
const SAMPLING_DEVIATIONS = 4;

const POD_REMOVED = 'a pod was removed after these requests were counted';
const SAMPLED =
  'its spans are sampled, and `http.server.request.duration` is not received from its pods';
const TOO_LATE = 'its spans arrive more than two minutes late';

interface DemandEstimate extends Omit<DemandFigure, 'troubledCallee'> {
  /** Requests represented by each one reported; above 1, spans are sampled. */
  readonly weight: number;
}

/** The newest interval that one source has reported completely. */
interface ReportedInterval {
  readonly book: RequestCounts;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** The interval under which its durations were recorded. */
  readonly entered: readonly [UnixMs, UnixMs];
}

const roundDown = (timeMs: UnixMs, stepMs: number): UnixMs => Math.floor(timeMs / stepMs) * stepMs;

const rates = (readings: readonly ReportedInterval[], { goal }: DemandQuestion) => {
  const hasStreams = goal.seconds >= STREAMED_GOAL_SECONDS;
  const [sum, all] = [noCounts(), new Tally()];
  let perSecond = 0;
  for (const { book, fromMs, toMs, entered } of readings) {
    const { requests, streams } = book.sum(fromMs, toMs);
    perSecond += (1_000 * Math.max(0, requests - (hasStreams ? 0 : streams))) / (toMs - fromMs);
    book.sum(fromMs, toMs, sum);
    for (const each of book.durations(...entered)) {
      all.merge(each.work);
      if (hasStreams) all.merge(each.streams);
    }
  }
  const heldMs = 1_000 * HELD.goals * goal.seconds;
  const alwaysMs = Math.max(HELD.alwaysMs, heldMs);
  const ifFewMs = Math.max(HELD.ifFewMs, heldMs);
  const work = all.below(alwaysMs);
  const typical = work.shareAbove(ifFewMs) <= HELD.fewShare ? work.below(ifFewMs) : work;
  const meanMs = typical.meanMs ?? typical.estimateMs(0.5);
  return {
    perSecond: perSecond * (1 - all.shareAbove(alwaysMs)),
    weight: sum.samples > 0 ? Math.max(1, sum.requests / sum.samples) : 1,
    meanSeconds: meanMs === null ? null : meanMs / 1_000,
    errorShare: sum.requests > 0 ? Math.min(1, sum.errors / sum.requests) : 0,
    isSlow: work.shareAbove(1_000 * goal.seconds) > 1 - goal.percentile,
  };
};

type Doubt = Pick<DemandFigure, 'doubt' | 'silentPods'>;

const silence = (
  entities: readonly PodEntities[],
  isSilent: (podUid: string) => boolean,
): Doubt => {
  const ready = entities.filter(({ isReady }) => isReady);
  const silentPods = ready.map(({ podUid }) => podUid).filter(isSilent);
  return silentPods.length > SILENT_SHARE * ready.length
    ? { doubt: `${silentPods.length} of ${ready.length} Ready pods report no requests`, silentPods }
    : { doubt: null };
};

const spanBooks = ({ sources }: Account): RequestCounts[] =>
  [...sources.values()].map(({ spans }) => spans).filter(({ isEmpty }) => !isEmpty);

const lastSpanMs = (account: Account): UnixMs =>
  Math.max(...spanBooks(account).map(({ lastMs }) => lastMs));

/** A single pod that is far behind has a wrong clock. If all have stalled, their spans really are minutes old. */
const areLate = (accounts: readonly Account[]): boolean =>
  accounts.length > 0 &&
  accounts.every(({ clock }) => clock.hasStalled && clock.offsetMs > MAX_DELAY_MS);

/** Chooses the step to read from spans. The median delay decides; a slower pod is read at its own delay. */
const spanSteps = (accounts: readonly Account[], nowMs: UnixMs) => {
  const endOf = ({ clock }: Account): UnixMs =>
    roundDown(nowMs - clock.delayMs(nowMs), DEMAND_STEP_MS);
  const ends = accounts.filter((each) => nowMs - lastSpanMs(each) <= SILENCE_MS).map(endOf);
  const atMs = ends.sort((a, b) => a - b)[ends.length >> 1] ?? null;
  const read = (account: Account, book: RequestCounts): ReportedInterval => {
    const toMs = Math.min(atMs ?? nowMs, endOf(account));
    const fromMs = toMs - DEMAND_STEP_MS;
    return { book, fromMs, toMs, entered: [fromMs, toMs] };
  };
  return { atMs, read };
};

/** The pods of a query, and the deleted pods of their workload. */
interface DemandPods {
  readonly entities: readonly PodEntities[];
  readonly present: readonly Account[];
  readonly gone: readonly Account[];
}

const bySpans = (
  { entities, present, gone }: DemandPods,
  query: DemandQuestion,
): DemandEstimate | null => {
  const { nowMs } = query;
  const { atMs, read } = spanSteps(present, nowMs);
  const readings = [...present, ...gone].flatMap((each) =>
    spanBooks(each).map((book) => read(each, book)),
  );
  if (atMs === null || areLate(present.filter((each) => spanBooks(each).length > 0))) return null;
  const fromMs = atMs - DEMAND_STEP_MS;
  // The first step is only partly reported, and so is the one in which the clocks were corrected.
  const firstMs = readings.reduce((ms, { book }) => Math.min(ms, book.firstMs), nowMs);
  if (firstMs > fromMs + SLICE_MS / 2 || present.every(({ clock }) => clock.sinceMs > fromMs))
    return null;
  const spans = readings.reduce(
    (all, each) => all + each.book.sum(each.fromMs, each.toMs).reports,
    0,
  );
  const heardMs = new Map(
    present.map((each) => [
      each.facts.ref.pod.uid,
      lastSpanMs(each) + each.clock.delayMs(nowMs) - SLICE_MS,
    ]),
  );
  // Spans per pod and step: averaged over all pods, or over those that sent any, less the one span each must have.
  const heard = [...heardMs.values()].filter((ms) => ms >= fromMs).length;
  const share = Math.max(spans / entities.length, spans / heard - 1);
  const maxSilenceMs = DEMAND_STEP_MS * Math.max(1, MISSED_SPANS / share);
  const doubtOf = (): string | null => {
    if (spans === 0) return 'no spans were received: it is idle, or its spans are lost';
    if (present.some(({ lateMs }) => nowMs - lateMs < SILENCE_MS)) return TOO_LATE;
    if (gone.some(({ goneMs }) => (goneMs ?? 0) > fromMs)) return POD_REMOVED;
    const sources = present.flatMap((each) => [...each.sources.values()]);
    if (sources.some((each) => each.areSpansSampled && each.metric(nowMs) === null)) return SAMPLED;
    return null;
  };
  const doubt = doubtOf();
  const isSilent = (uid: string): boolean =>
    atMs - Math.max(heardMs.get(uid) ?? 0, firstMs) > maxSilenceMs;
  return {
    atMs,
    source: 'spans',
    ...rates(readings, query),
    ...(doubt === null ? silence(entities, isSilent) : { doubt }),
  };
};

const lastExport = (book: MetricCounts): ReportedInterval => {
  const { completeMs, intervalMs, firstMs, lastMs } = book;
  const toMs = roundDown(completeMs, SLICE_MS);
  const startMs = Math.max(toMs - Math.max(DEMAND_STEP_MS, intervalMs), firstMs + SLICE_MS - 1);
  const fromMs = Math.min(roundDown(startMs, SLICE_MS), toMs - SLICE_MS);
  return {
    book,
    fromMs,
    toMs,
    entered: [Math.min(lastMs, fromMs + 2 * DEMAND_STEP_MS), lastMs + 1],
  };
};

const byMetrics = (
  { entities, present, gone }: DemandPods,
  query: DemandQuestion,
): DemandEstimate | null => {
  const { nowMs } = query;
  const measuring = present.filter(({ sources }) =>
    [...sources.values()].some((each) => each.metric(nowMs) !== null),
  );
  if (measuring.length === 0) return null;
  const { read } = spanSteps(measuring, nowMs);
  const readings = measuring.flatMap((account) =>
    [...account.sources.values()].map((sources) => {
      const metric = sources.metric(nowMs);
      return metric === null ? read(account, sources.spans) : lastExport(metric);
    }),
  );
  const sinceMs = readings.reduce((ms, { fromMs }) => Math.min(ms, fromMs), nowMs);
  const uids = new Set(measuring.map(({ facts }) => facts.ref.pod.uid));
  return {
    atMs: roundDown(nowMs, DEMAND_STEP_MS),
    source: 'metrics',
    ...rates(readings, query),
    ...(gone.some(({ goneMs }) => (goneMs ?? 0) > sinceMs)
      ? { doubt: POD_REMOVED }
      : silence(entities, (uid) => !uids.has(uid))),
  };
};

const higher = (
  spans: DemandEstimate | null,
  metrics: DemandEstimate | null,
): DemandEstimate | null => {
  if (spans === null || metrics === null) return spans ?? metrics;
  // Keeping each of n requests with probability 1/w estimates n with a variance of n(w - 1).
  const deviation = Math.sqrt((metrics.perSecond * (spans.weight - 1) * 1_000) / DEMAND_STEP_MS);
  const noise = metrics.doubt === null ? SAMPLING_DEVIATIONS * deviation : 0;
  // Use the time of the spans for both, or a change of source would look like a gap.
  if (metrics.perSecond + noise >= spans.perSecond) return { ...metrics, atMs: spans.atMs };
  const isConfirmed = metrics.doubt === null && metrics.perSecond > spans.perSecond / 2;
  const errorShare = Math.max(spans.errorShare, metrics.errorShare);
  return { ...spans, errorShare, doubt: isConfirmed ? null : spans.doubt };
};

const whyUnknown = (accounts: readonly Account[], nowMs: UnixMs): string => {
  const isLate = (each: Account): boolean => nowMs - each.lateMs < SILENCE_MS || areLate([each]);
  if (accounts.some(isLate)) return TOO_LATE;
  return accounts.some((each) => nowMs - lastSpanMs(each) < SILENCE_MS)
    ? 'its first spans are being counted'
    : 'neither server spans nor `http.server.request.duration` are received from its pods; they must identify the pod (`k8s.pod.uid`). Run `kubectl homeostat doctor` to check the telemetry';
};

/** A surge also reads the metrics of the pods' queues. */
const isUnattributed = (
  use: Use,
  { namespace, uid }: WorkloadRef,
  { nowMs, queueSeconds }: DemandQuestion,
): boolean =>
  use(SeriesSources).of({
    namespace,
    workloads: [uid],
    groups: queueSeconds === undefined ? REQUEST_GROUPS : [...REQUEST_GROUPS, 'other'],
    sinceMs: nowMs - KEPT_MS,
  }).isUnattributed;

export const readDemand = (use: Use, query: DemandQuestion): Fact<DemandFigure> => {
  const { podUids, nowMs, queueSeconds } = query;
  const queue =
    queueSeconds === undefined ? undefined : use(QueueStore).sample(podUids, queueSeconds, nowMs);
  const present = podUids.flatMap((uid) => use(RequestLedger).open(uid) ?? []);
  const workload = present[0]?.facts.ref.workload;
  // Scaling cannot ask before each change, and must not learn from such requests either.
  if (workload && isUnattributed(use, workload, query)) return unknown(UNATTRIBUTED_TEXT);
  const groups = [...new Set(present.map(({ group }) => group))];
  for (const group of groups) group.scaledMs = nowMs;
  const gone = groups.flatMap(({ accounts }) =>
    [...accounts].filter(({ goneMs }) => goneMs !== null),
  );
  const pods = { entities: entitiesOfPods(use(PodDirectory), podUids, nowMs), present, gone };
  const found = higher(bySpans(pods, query), byMetrics(pods, query));
  if (found === null) return unknown(whyUnknown(present, nowMs));
  const { weight: _, silentPods, ...figure } = found;
  const callee = figure.isSlow || figure.errorShare > 0 ? troubledCallee(use, query) : undefined;
  const lastDay = workload && use(PolledStore).histories.askToScale(workload, nowMs)?.lastDay;
  const more = { troubledCallee: callee?.text ?? null, ...(lastDay && { lastDay }) };
  const forSurge = queue && { queue, ...(silentPods && figure.doubt !== null && { silentPods }) };
  return known({ ...figure, ...more, ...forSurge }, nowMs, figure.source);
};
