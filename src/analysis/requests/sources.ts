// SPDX-License-Identifier: Apache-2.0
/**
 * Chooses the source that counts a pod's requests: the one that sees more. Spans arrive sooner and identify traces, so
 * they are used until an export of the metric shows requests or errors that they missed.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Tally } from '../histograms/tally.ts';
import { MetricCounts } from './metric-counts.ts';
import { type Counts, RequestCounts } from './request-counts.ts';
import type { SpanCompleteness } from './span-completeness.ts';
import { SLICE_MS } from './traffic/slices.ts';

/**
 * Enough for an application, its proxy, both again under a scraper's names, and other sources that replace them.
 */
const MAX_METRICS = 8;
const MAX_PENDING = 64;
/** Two sources that differ by less than this factor agree. */
const AGREEMENT = 1.2;
/** Counts are compared over at least this time, so that the edges of steps matter little. */
const COMPARED_MS = 60_000;
/** Fewer requests cannot show that spans are complete. */
const PROOF_REQUESTS = 20;
/** Spans that missed errors are distrusted this long, because they look complete while there are no errors. */
const DISTRUST_MS = 600_000;
/** A new pod of a workload with sampled spans has this long to send its first export. */
const FIRST_EXPORT_MS = 150_000;

/** What one process reported in one export. */
export interface CountedExport {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** `toMs` by the sender's clock. */
  readonly stampMs: UnixMs;
  readonly counts: Counts;
  /** Streams are counted here without their durations. */
  readonly tally: Tally;
  readonly isOfProxy: boolean;
}

/**
 * Passes an export on to the detectors.
 * @param uncounted its requests not yet passed on from spans; `null`: the spans passed on so far were only a sample
 */
type PassOn = (exported: CountedExport, uncounted: number | null, nowMs: UnixMs) => void;

/** A proxy's metric stops once the other has begun, so waiting for it to go stale would leave a gap. */
const givesWay = (present: MetricCounts, other: MetricCounts): boolean =>
  present.isOfProxy && !other.isShare && (present.isShare || !other.isOfProxy);

/** The sources of one pod's requests, or of its messages. */
export class RequestSources {
  readonly spans = new RequestCounts();
  readonly #metrics = new Map<string, MetricCounts>();
  readonly #precedent: SpanCompleteness;
  readonly #sinceMs: UnixMs;
  readonly #passOn: PassOn;
  #metric: MetricCounts | null = null;
  #isByMetric: boolean;
  #areSpansProven = false;
  /** Result of comparing this pod's spans with its metric; `null`: unknown. */
  #comparison: 'complete' | 'sampled' | null = null;
  #hasPassedSample = false;
  #distrustedMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** Exports that wait for the spans of the same interval. */
  readonly #pending: { exported: CountedExport; arrivedMs: UnixMs; isPassedOn: boolean }[] = [];
  /** The time up to which each source has been passed on. */
  #spansUntilMs: UnixMs = Number.NEGATIVE_INFINITY;
  #metricUntilMs: UnixMs = Number.NEGATIVE_INFINITY;

  constructor(precedent: SpanCompleteness, passOn: PassOn, nowMs: UnixMs) {
    this.#precedent = precedent;
    this.#isByMetric = precedent.areSpansIncomplete;
    this.#passOn = passOn;
    this.#sinceMs = nowMs;
  }

  /** The metric that counts the most requests; `null`: none is fresh. */
  metric(nowMs: UnixMs): MetricCounts | null {
    return this.#metric?.isFresh(nowMs) ? this.#metric : null;
  }

  /** The same, even if it is no longer fresh. */
  get lastMetric(): MetricCounts | null {
    return this.#metric;
  }

  /** True when spans miss requests. Until this pod's are compared, the result of the workload's other pods applies. */
  get areSpansSampled(): boolean {
    return this.#comparison === null
      ? this.#precedent.areSpansSampled
      : this.#comparison === 'sampled';
  }

  /** Whether spans count while the pod has announced a metric that may soon show them to be a sample. */
  awaitsComparison(nowMs: UnixMs): boolean {
    if (this.#metrics.size === 0 || this.spans.isEmpty || this.#precedent.isCompared) return false;
    return !this.#isByMetric && nowMs - this.#sinceMs < FIRST_EXPORT_MS;
  }

  /** The source in use. */
  counting(nowMs: UnixMs): RequestCounts {
    return (this.#isByMetric || this.spans.isEmpty ? this.metric(nowMs) : null) ?? this.spans;
  }

  /** True when a span that ended at `endMs` is passed on; otherwise the detectors get its request from the metric. */
  passesSpan(endMs: UnixMs, nowMs: UnixMs): boolean {
    if (this.#metric?.isOfProxy) this.#isByMetric = false;
    const isAwaited = this.#metric === null && nowMs - this.#sinceMs < FIRST_EXPORT_MS;
    if (this.#isByMetric && (isAwaited || this.metric(nowMs) !== null)) return false;
    if (endMs <= this.#metricUntilMs && this.#metricUntilMs <= nowMs) return false;
    if (endMs > this.#spansUntilMs) this.#spansUntilMs = endMs;
    return true;
  }

  metrics(): Iterable<MetricCounts> {
    return this.#metrics.values();
  }

  /** True when a metric only repeats what the pod reports itself, or what the metric in use counts. */
  repeats(store: MetricCounts, nowMs: UnixMs): boolean {
    const isOwn = (each: MetricCounts): boolean => each.via === undefined && each.isFresh(nowMs);
    return (this.metric(nowMs) ?? store) !== store || [...this.#metrics.values()].some(isOwn);
  }

  findMetric(program: string): MetricCounts | undefined {
    return this.#metrics.get(program);
  }

  /** Finds or creates the counts of a program's metric; `null`: the pod has too many. */
  metricOf(program: string, nowMs: UnixMs): MetricCounts | null {
    const known = this.#metrics.get(program);
    if (known !== undefined) return known;
    if (this.#metrics.size >= MAX_METRICS) {
      for (const [name, store] of this.#metrics)
        if (!store.isFresh(nowMs)) this.#metrics.delete(name);
      if (this.#metrics.size >= MAX_METRICS) return null;
    }
    const made = new MetricCounts();
    this.#metrics.set(program, made);
    return made;
  }

  /** Handles an export that has been added to `store`. */
  take(store: MetricCounts, exported: CountedExport, nowMs: UnixMs): void {
    this.#precedent.measuredMs = nowMs;
    const present = this.metric(nowMs);
    if (present !== null && present !== store && !givesWay(present, store)) {
      // A proxy counts the same requests as the application behind it.
      const toMs = Math.min(present.completeMs, store.completeMs);
      const fromMs = Math.max(toMs - COMPARED_MS, present.firstMs, store.firstMs);
      const [seen, most] = [store.sum(fromMs, toMs), present.sum(fromMs, toMs)];
      if (seen.samples > AGREEMENT * most.samples + 1) this.#metric = store;
      return;
    }
    this.#metric = store;
    // It stops when the pods report themselves, so new pods must not learn to wait for it.
    if (store.isOfProxy) {
      this.#isByMetric = true;
      this.#pass(exported, nowMs);
      return;
    }
    const isPassedOn = this.#isByMetric;
    if (isPassedOn) this.#pass(exported, nowMs);
    // Switch only here, after an export, so that spans continue exactly from its end.
    if (this.#areSpansProven) this.#isByMetric = false;
    this.#pending.push({ exported, arrivedMs: nowMs, isPassedOn });
  }

  /** Compares the exports whose spans have had time to arrive. @returns whether any are still waiting */
  compare(delayMs: number, nowMs: UnixMs): boolean {
    for (let [first] = this.#pending; first !== undefined; [first] = this.#pending) {
      const isDue = Math.abs(nowMs - first.arrivedMs) >= delayMs;
      if (!isDue && this.#pending.length <= MAX_PENDING) return true;
      this.#compareExport(first.exported, nowMs);
      for (const each of this.#isByMetric ? this.#pending : []) {
        if (!each.isPassedOn) this.#pass(each.exported, nowMs);
        each.isPassedOn = true;
      }
      this.#pending.shift();
    }
    return false;
  }

  /** Rounding to whole steps favors spans at both edges, so complete spans never appear incomplete. */
  #compareExport({ fromMs, toMs, counts }: CountedExport, nowMs: UnixMs): void {
    const startMs = Math.max(Math.min(fromMs, toMs - COMPARED_MS), this.#sinceMs);
    const measured = this.#metric?.sum(Math.ceil(startMs / SLICE_MS) * SLICE_MS, toMs).samples ?? 0;
    const traced = this.spans.sum(startMs, toMs + 1).samples;
    const errors = this.spans.sum(fromMs, toMs + 1).errors;
    const missesErrors = counts.errors > AGREEMENT * errors + 1;
    // Spans from before the pod first reported do not count as missed.
    if (missesErrors && fromMs >= this.#sinceMs) this.#distrustedMs = nowMs;
    const isMissing = this.spans.isEmpty ? counts.requests > 0 : measured > AGREEMENT * traced + 1;
    // A metric that covers less time than the spans, or counts far less, cannot show that they are complete.
    const isConclusive = (this.#metric?.firstMs ?? toMs) <= startMs && 2 * measured > traced;
    if (isMissing && !this.spans.isEmpty) this.#noteComparison('sampled');
    else if (isConclusive && traced >= PROOF_REQUESTS) this.#noteComparison('complete');
    if (isMissing || missesErrors) {
      this.#isByMetric = true;
      this.#areSpansProven = false;
      this.#precedent.areSpansIncomplete = true;
    } else if (traced >= PROOF_REQUESTS && nowMs - this.#distrustedMs > DISTRUST_MS) {
      this.#areSpansProven = true;
      this.#precedent.areSpansIncomplete = false;
    }
  }

  #noteComparison(result: 'complete' | 'sampled'): void {
    if (this.#comparison === null && result === 'sampled' && !this.#isByMetric)
      this.#hasPassedSample = true;
    this.#comparison = result;
    this.#precedent.noteComparison(result);
  }

  #pass(exported: CountedExport, nowMs: UnixMs): void {
    const { fromMs, toMs, counts } = exported;
    if (this.#hasPassedSample) this.#spansUntilMs = Number.NEGATIVE_INFINITY;
    const untilMs = Math.min(toMs, this.#spansUntilMs + 1);
    const passed = untilMs > fromMs ? this.spans.sum(fromMs, untilMs).requests : 0;
    // Several processes share the spans of an interval, so only the first export subtracts them.
    const isFirst = fromMs + SLICE_MS > this.#metricUntilMs;
    this.#metricUntilMs = toMs;
    const uncounted = Math.max(0, counts.requests - (isFirst ? passed : 0));
    this.#passOn(exported, this.#hasPassedSample ? null : uncounted, nowMs);
    this.#hasPassedSample = false;
  }
}
