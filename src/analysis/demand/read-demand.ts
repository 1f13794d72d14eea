// SPDX-License-Identifier: Apache-2.0
/**
 * What is demanded of a workload, from the ledger of requests. A forecast cannot wait until the sources have been
 * compared, so it takes the newest that each has, and the higher counts, unless sampling explains the difference.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import { type Fact, known, unknown } from '../../base/domain/fact.ts';
import {
  DEMAND_STEP_MS,
  type DemandFigure,
  type DemandQuestion,
} from '../../base/domain/scaling.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { Tally } from '../histograms/tally.ts';
import type { Speaker } from '../metrics/speakers.ts';
import { speakersOf } from '../metrics/speakers.ts';
import { PolledBook } from '../polled/polled-store.ts';
import { type Account, MAX_DELAY_MS } from '../requests/account.ts';
import { RequestLedger } from '../requests/ledger.ts';
import type { MetricBook } from '../requests/metric-counts.ts';
import { type Book, noCounts } from '../requests/request-counts.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { troubledCallee } from './troubled-callee.ts';

/** Without a span for so long, an idle service cannot be told from a broken pipeline. */
const SILENCE_MS = 120_000;
/** A pod is silent, not idle, when its share of the spans would have been so many. */
const MISSED_SPANS = 10;
/** Share of the Ready pods that may be silent: less than the reserve that stays when replicas go. */
const SILENT_SHARE = 0.1;
/**
 * Requests that take twenty times the goal were held open, whatever their route: always from a minute on, and from
 * ten seconds on if they are few. One of them would outweigh hundreds in the mean.
 */
const HELD = { goals: 20, alwaysMs: 60_000, ifFewMs: 10_000, fewShare: 0.1 } as const;
/** A goal of this many seconds is one for streamed responses, such as a language model's. */
const STREAMED_GOAL_SECONDS = 5;

/** Sampled spans overrule a metric when they exceed it by this many standard deviations of their sampling. */
const SAMPLING_DEVIATIONS = 4;

const POD_WENT = 'a pod was removed after these requests were counted';
const SAMPLED =
  'its spans are sampled, and `http.server.request.duration` is not received from its pods';
const TOO_LATE = 'its spans arrive more than two minutes late';

interface Figure extends Omit<DemandFigure, 'troubledCallee'> {
  /** The requests for each one that was seen; above 1: spans say that they were sampled. */
  readonly weight: number;
}

/** The newest time that one book has fully reported. */
interface Reading {
  readonly book: Book;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** The time in which its durations were entered. */
  readonly entered: readonly [UnixMs, UnixMs];
}

const floor = (timeMs: UnixMs, stepMs: number): UnixMs => Math.floor(timeMs / stepMs) * stepMs;

const rates = (readings: readonly Reading[], { goal }: DemandQuestion) => {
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
  const usual = work.shareAbove(ifFewMs) <= HELD.fewShare ? work.below(ifFewMs) : work;
  const meanMs = usual.meanMs ?? usual.estimateMs(0.5);
  return {
    perSecond: perSecond * (1 - all.shareAbove(alwaysMs)),
    weight: sum.samples > 0 ? Math.max(1, sum.requests / sum.samples) : 1,
    meanSeconds: meanMs === null ? null : meanMs / 1_000,
    errorShare: sum.requests > 0 ? Math.min(1, sum.errors / sum.requests) : 0,
    isSlow: work.shareAbove(1_000 * goal.seconds) > 1 - goal.percentile,
  };
};

const silence = (
  speakers: readonly Speaker[],
  isSilent: (podUid: string) => boolean,
): string | null => {
  const ready = speakers.filter(({ isReady }) => isReady);
  const silent = ready.filter(({ podUid }) => isSilent(podUid)).length;
  return silent > SILENT_SHARE * ready.length
    ? `${silent} of ${ready.length} Ready pods report no requests`
    : null;
};

const spanBooks = ({ sources }: Account): Book[] =>
  [...sources.values()].map(({ spans }) => spans).filter(({ isEmpty }) => !isEmpty);

const lastSpanMs = (account: Account): UnixMs =>
  Math.max(...spanBooks(account).map(({ lastMs }) => lastMs));

/** One pod that is far behind has a wrong clock. If all have stalled alike, their spans are minutes old. */
const areLate = (accounts: readonly Account[]): boolean =>
  accounts.length > 0 &&
  accounts.every(({ clock }) => clock.hasStalled && clock.offsetMs > MAX_DELAY_MS);

/** Gives the steps of spans to read. The median delay sets the pace: a slower pod is read at its own. */
const spanSteps = (accounts: readonly Account[], nowMs: UnixMs) => {
  const endOf = ({ clock }: Account): UnixMs => floor(nowMs - clock.delayMs(nowMs), DEMAND_STEP_MS);
  const ends = accounts.filter((each) => nowMs - lastSpanMs(each) <= SILENCE_MS).map(endOf);
  const atMs = ends.sort((a, b) => a - b)[ends.length >> 1] ?? null;
  const read = (account: Account, book: Book): Reading => {
    const toMs = Math.min(atMs ?? nowMs, endOf(account));
    const fromMs = toMs - DEMAND_STEP_MS;
    return { book, fromMs, toMs, entered: [fromMs, toMs] };
  };
  return { atMs, read };
};

/** The pods that a question is about, and those of their workload that have gone. */
interface Pods {
  readonly speakers: readonly Speaker[];
  readonly present: readonly Account[];
  readonly gone: readonly Account[];
}

const bySpans = ({ speakers, present, gone }: Pods, question: DemandQuestion): Figure | null => {
  const { nowMs } = question;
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
  // What one pod sends in a step: by all pods, or by those heard, less the one span that made each of them so.
  const heard = [...heardMs.values()].filter((ms) => ms >= fromMs).length;
  const share = Math.max(spans / speakers.length, spans / heard - 1);
  const patienceMs = DEMAND_STEP_MS * Math.max(1, MISSED_SPANS / share);
  const doubtOf = (): string | null => {
    if (spans === 0) return 'no spans were received: it is idle, or its spans are lost';
    if (present.some(({ lateMs }) => nowMs - lateMs < SILENCE_MS)) return TOO_LATE;
    if (gone.some(({ goneMs }) => (goneMs ?? 0) > fromMs)) return POD_WENT;
    const sources = present.flatMap((each) => [...each.sources.values()]);
    if (sources.some((each) => each.areSpansSampled && each.metric(nowMs) === null)) return SAMPLED;
    return silence(speakers, (uid) => atMs - Math.max(heardMs.get(uid) ?? 0, firstMs) > patienceMs);
  };
  return { atMs, source: 'spans', ...rates(readings, question), doubt: doubtOf() };
};

const lastExport = (book: MetricBook): Reading => {
  const { completeMs, intervalMs, firstMs, lastMs } = book;
  const toMs = floor(completeMs, SLICE_MS);
  const startMs = Math.max(toMs - Math.max(DEMAND_STEP_MS, intervalMs), firstMs + SLICE_MS - 1);
  const fromMs = Math.min(floor(startMs, SLICE_MS), toMs - SLICE_MS);
  return {
    book,
    fromMs,
    toMs,
    entered: [Math.min(lastMs, fromMs + 2 * DEMAND_STEP_MS), lastMs + 1],
  };
};

const byMetrics = ({ speakers, present, gone }: Pods, question: DemandQuestion): Figure | null => {
  const { nowMs } = question;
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
    atMs: floor(nowMs, DEMAND_STEP_MS),
    source: 'metrics',
    ...rates(readings, question),
    doubt: gone.some(({ goneMs }) => (goneMs ?? 0) > sinceMs)
      ? POD_WENT
      : silence(speakers, (uid) => !uids.has(uid)),
  };
};

const higher = (spans: Figure | null, metrics: Figure | null): Figure | null => {
  if (spans === null || metrics === null) return spans ?? metrics;
  // Keeping each of n requests with probability 1/w estimates n with a variance of n(w - 1).
  const deviation = Math.sqrt((metrics.perSecond * (spans.weight - 1) * 1_000) / DEMAND_STEP_MS);
  const noise = metrics.doubt === null ? SAMPLING_DEVIATIONS * deviation : 0;
  // One clock for both, or a change of the source would look like a gap.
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

/** Answers a question about demand. */
export const readDemand = (use: Use, question: DemandQuestion): Fact<DemandFigure> => {
  const { podUids, nowMs } = question;
  const present = podUids.flatMap((uid) => use(RequestLedger).open(uid) ?? []);
  const groups = [...new Set(present.map(({ group }) => group))];
  for (const group of groups) group.scaledMs = nowMs;
  const gone = groups.flatMap(({ accounts }) =>
    [...accounts].filter(({ goneMs }) => goneMs !== null),
  );
  const pods = { speakers: speakersOf(use(PodDirectory), podUids, nowMs), present, gone };
  const found = higher(bySpans(pods, question), byMetrics(pods, question));
  if (found === null) return unknown(whyUnknown(present, nowMs));
  const { weight: _, ...figure } = found;
  const callee = figure.isSlow || figure.errorShare > 0 ? troubledCallee(use, question) : undefined;
  const workload = present[0]?.facts.ref.workload;
  const lastDay = workload && use(PolledBook).histories.askToScale(workload, nowMs)?.lastDay;
  const more = { troubledCallee: callee?.text ?? null, ...(lastDay && { lastDay }) };
  return known({ ...figure, ...more }, nowMs, figure.source);
};
