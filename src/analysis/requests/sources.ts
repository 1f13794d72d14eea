// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which source counts the requests of a pod: the one that sees more. Spans come sooner and name traces, so
 * they count until an export of the metric shows requests or errors that they missed.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Tally } from '../histograms/tally.ts';
import { MetricBook } from './metric-counts.ts';
import type { Precedent } from './precedent.ts';
import { Book, type Counts } from './request-counts.ts';
import { SLICE_MS } from './traffic/slices.ts';

/** A program, its proxy, the same two as a scraper names them, and others that count in their place. */
const MAX_METRICS = 8;
const MAX_PENDING = 64;
/** Sources that differ by less than this factor agree. */
const AGREEMENT = 1.2;
/** Counts are compared over at least this time, so that the edges of steps matter little. */
const COMPARED_MS = 60_000;
/** Fewer requests cannot show that spans are complete. */
const PROOF_REQUESTS = 20;
/** Spans that missed errors are not trusted for this long, since without errors they look complete. */
const DISTRUST_MS = 600_000;
/** A new pod of a workload with sampled spans has this long to send its first export. */
const FIRST_EXPORT_MS = 150_000;

/** What one process reported in one export. */
export interface Export {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** `toMs` by the sender's clock. */
  readonly stampMs: UnixMs;
  readonly counts: Counts;
  /** Its work; streams are in it without durations. */
  readonly tally: Tally;
}

/**
 * Passes an export on to the readers.
 * @param uncounted its requests that spans have not passed on; `null`: all that spans have passed on was only a sample
 */
type PassOn = (exported: Export, uncounted: number | null, nowMs: UnixMs) => void;

/** The sources of one pod's requests, or of its messages. */
export class Sources {
  readonly spans = new Book();
  readonly #metrics = new Map<string, MetricBook>();
  readonly #precedent: Precedent;
  readonly #sinceMs: UnixMs;
  readonly #passOn: PassOn;
  #metric: MetricBook | null = null;
  #isByMetric: boolean;
  #areSpansProven = false;
  /** What its own spans count, compared with its metric; `null`: not known. */
  #comparison: 'complete' | 'sampled' | null = null;
  #hasPassedSample = false;
  #distrustedMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** Exports that wait for the spans of their time. */
  readonly #pending: { exported: Export; arrivedMs: UnixMs; isPassedOn: boolean }[] = [];
  /** The end of the time that each source has passed on. */
  #spansUntilMs: UnixMs = Number.NEGATIVE_INFINITY;
  #metricUntilMs: UnixMs = Number.NEGATIVE_INFINITY;

  constructor(precedent: Precedent, passOn: PassOn, nowMs: UnixMs) {
    this.#precedent = precedent;
    this.#isByMetric = precedent.areSpansIncomplete;
    this.#passOn = passOn;
    this.#sinceMs = nowMs;
  }

  /** The metric that sees the most; `null`: none is fresh. */
  metric(nowMs: UnixMs): MetricBook | null {
    return this.#metric?.isFresh(nowMs) ? this.#metric : null;
  }

  /** The metric that saw the most, even if it has stopped. */
  get lastMetric(): MetricBook | null {
    return this.#metric;
  }

  /** Its spans miss requests. Until they are compared, they are like those of the other pods. */
  get areSpansSampled(): boolean {
    return this.#comparison === null
      ? this.#precedent.areSpansSampled
      : this.#comparison === 'sampled';
  }

  /** The book that counts. */
  counting(nowMs: UnixMs): Book {
    return (this.#isByMetric || this.spans.isEmpty ? this.metric(nowMs) : null) ?? this.spans;
  }

  /** Returns whether the readers get a span that ended at a time; if not, they get it with the metric. */
  passesSpan(endMs: UnixMs, nowMs: UnixMs): boolean {
    const isAwaited = this.#metric === null && nowMs - this.#sinceMs < FIRST_EXPORT_MS;
    if (this.#isByMetric && (isAwaited || this.metric(nowMs) !== null)) return false;
    if (endMs <= this.#metricUntilMs && this.#metricUntilMs <= nowMs) return false;
    if (endMs > this.#spansUntilMs) this.#spansUntilMs = endMs;
    return true;
  }

  /** All metrics. */
  metrics(): Iterable<MetricBook> {
    return this.#metrics.values();
  }

  /** Returns whether a book only counts again what the pod reports by itself, or what the metric in use counts. */
  repeats(book: MetricBook, nowMs: UnixMs): boolean {
    const isOwn = (each: MetricBook): boolean => each.via === undefined && each.isFresh(nowMs);
    return (this.metric(nowMs) ?? book) !== book || [...this.#metrics.values()].some(isOwn);
  }

  /** Finds the book of a program's metric. */
  findMetric(program: string): MetricBook | undefined {
    return this.#metrics.get(program);
  }

  /** Finds or makes the book of a program's metric; `null`: there is no room. */
  metricOf(program: string, nowMs: UnixMs): MetricBook | null {
    const known = this.#metrics.get(program);
    if (known !== undefined) return known;
    if (this.#metrics.size >= MAX_METRICS) {
      for (const [name, book] of this.#metrics)
        if (!book.isFresh(nowMs)) this.#metrics.delete(name);
      if (this.#metrics.size >= MAX_METRICS) return null;
    }
    const made = new MetricBook();
    this.#metrics.set(program, made);
    return made;
  }

  /** Takes an export that has been entered in a book. */
  take(book: MetricBook, exported: Export, nowMs: UnixMs): void {
    this.#precedent.measuredMs = nowMs;
    const present = this.metric(nowMs);
    if (present !== null && present !== book) {
      // A proxy counts the same requests as the program behind it.
      const toMs = Math.min(present.completeMs, book.completeMs);
      const fromMs = Math.max(toMs - COMPARED_MS, present.firstMs, book.firstMs);
      const [seen, most] = [book.sum(fromMs, toMs), present.sum(fromMs, toMs)];
      if (seen.samples > AGREEMENT * most.samples + 1) this.#metric = book;
      return;
    }
    this.#metric = book;
    const isPassedOn = this.#isByMetric;
    if (isPassedOn) this.#pass(exported, nowMs);
    // Here and not when they were proven: the time of this export is covered, and spans go on from its end.
    if (this.#areSpansProven) this.#isByMetric = false;
    this.#pending.push({ exported, arrivedMs: nowMs, isPassedOn });
  }

  /** Compares the exports whose spans have had time to arrive. @returns whether any still wait */
  compare(delayMs: number, nowMs: UnixMs): boolean {
    for (let [first] = this.#pending; first !== undefined; [first] = this.#pending) {
      const isDue = Math.abs(nowMs - first.arrivedMs) >= delayMs;
      if (!isDue && this.#pending.length <= MAX_PENDING) return true;
      this.#judge(first.exported, nowMs);
      for (const each of this.#isByMetric ? this.#pending : []) {
        if (!each.isPassedOn) this.#pass(each.exported, nowMs);
        each.isPassedOn = true;
      }
      this.#pending.shift();
    }
    return false;
  }

  /** Whole steps favour the spans at both edges, so complete spans are never found wanting. */
  #judge({ fromMs, toMs, counts }: Export, nowMs: UnixMs): void {
    const startMs = Math.max(Math.min(fromMs, toMs - COMPARED_MS), this.#sinceMs);
    const measured = this.#metric?.sum(Math.ceil(startMs / SLICE_MS) * SLICE_MS, toMs).samples ?? 0;
    const traced = this.spans.sum(startMs, toMs + 1).samples;
    const errors = this.spans.sum(fromMs, toMs + 1).errors;
    const missesErrors = counts.errors > AGREEMENT * errors + 1;
    // Spans from before the pod was first heard of were not missed.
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

  #pass(exported: Export, nowMs: UnixMs): void {
    const { fromMs, toMs, counts } = exported;
    if (this.#hasPassedSample) this.#spansUntilMs = Number.NEGATIVE_INFINITY;
    const untilMs = Math.min(toMs, this.#spansUntilMs + 1);
    const passed = untilMs > fromMs ? this.spans.sum(fromMs, untilMs).requests : 0;
    // Several processes share the spans of a time: the first export takes them all off.
    const isFirst = fromMs + SLICE_MS > this.#metricUntilMs;
    this.#metricUntilMs = toMs;
    const uncounted = Math.max(0, counts.requests - (isFirst ? passed : 0));
    this.#passOn(exported, this.#hasPassedSample ? null : uncounted, nowMs);
    this.#hasPassedSample = false;
  }
}
