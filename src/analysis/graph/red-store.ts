// SPDX-License-Identifier: Apache-2.0
/**
 * RED metrics (requests, errors, durations) of each operation, in time buckets and as totals. A series is keyed by
 * service, version, span name and span kind, never by attributes that change with the process. Operations beyond the
 * limits count in their service's overflow series, so sums stay correct.
 *
 * Series count every span, as the Collector's connector does. The few server and consumer spans that are not plain
 * requests are also counted in a second series, which queries of requests subtract.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SPAN_STATUS, type SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { Quota } from '../core/quota.ts';
import type { HistogramPool } from './histogram-pool.ts';
import type { ServiceTable } from './service-table.ts';
import { SymbolCache } from './symbol-cache.ts';
import { type BucketShape, bucketNumber, TimeBuckets } from './time-buckets.ts';
import { Totals } from './totals.ts';

/** Longer span names are truncated: they contain values, and the rest does not distinguish operations. */
const MAX_OPERATION_TEXT = 256;
const STATUSES = 3;

export const RED_SUM = { requests: 0, errors: 1, selfNs: 2, selfSpans: 3 } as const;

const SHAPE: BucketShape = { sums: 4, histograms: 1, firstOwner: 0 };

export interface RedLimits {
  /** Not counting overflow series. */
  readonly maxSeries: number;
  /** Pairs of span name and kind, for each version of a service. */
  readonly maxOperations: number;
}

/** Why a span is not a plain request: a probe or wait; a stream, whose duration is ignored; or a repeated report. */
export const LEFT_OUT = { noRequest: 0, stream: 1, repeated: 2 } as const;
const REASONS = 3;

/** A span that was counted but must be subtracted from the requests. */
export interface LeftOutSpan {
  /** One of {@link LEFT_OUT}. */
  readonly reason: number;
  readonly durationNs: number;
  readonly weight: number;
  readonly isError: boolean;
}

export interface RedSeries {
  readonly service: number;
  readonly kind: number;
  /** `null`: all operations of the service beyond the limit. */
  readonly operation: string | null;
}

export class RedStore {
  readonly buckets: TimeBuckets;
  /** One row for each series and status. */
  readonly totals = new Totals();
  readonly #limits: RedLimits;
  readonly #pool: HistogramPool;
  readonly #services: ServiceTable;
  readonly #cache = new SymbolCache();
  readonly #ids = new Map<string, number>();
  readonly quota: Quota;
  readonly #overflowIds = new Map<number, number>();
  /** The series of left-out spans, keyed by the operation's series and the reason. */
  readonly #leftOutIds = new Map<number, number>();
  readonly #series: (RedSeries | undefined)[] = [];
  readonly #free: number[] = [];
  #lastSeenMs = new Float64Array(64);
  #spans: SpanRows | null = null;
  #nowMs: UnixMs = 0;
  /** Spans that count in an overflow series. */
  overflows = 0;
  /** Idle series that were removed. */
  expired = 0;
  /** Spans outside the time buckets; they still count in the totals. */
  outside = 0;

  constructor(limits: RedLimits, services: ServiceTable, pool: HistogramPool) {
    this.#limits = limits;
    this.quota = new Quota(limits.maxSeries);
    this.#services = services;
    this.#pool = pool;
    this.buckets = new TimeBuckets(SHAPE, pool);
  }

  /** Upper bound of the arrays that this many series need. */
  static maxBytes(series: number): number {
    return TimeBuckets.maxBytes(series, SHAPE) + Totals.maxBytes(series * STATUSES);
  }

  /** Includes overflow series. */
  get size(): number {
    return this.#ids.size + this.#overflowIds.size + this.#leftOutIds.size;
  }

  begin(spans: SpanRows, nowMs: UnixMs): void {
    this.#spans = spans;
    this.#nowMs = nowMs;
    this.#cache.begin(spans.generation);
  }

  /** Finds or creates the series of a row of the batch. */
  seriesOf(row: number, service: number): number {
    const spans = this.#spans!;
    const kind = spans.kind[row]!;
    const symbol = spans.operation[row]!;
    if (symbol === 0) return this.#find(service, kind, spans.operationText(row));
    const known = this.#cache.get(service * 8 + kind, symbol);
    if (known >= 0) {
      if (this.#series[known]!.operation === null) this.overflows += 1;
      return known;
    }
    const series = this.#find(service, kind, spans.name(symbol));
    this.#cache.set(service * 8 + kind, symbol, series);
    return series;
  }

  /** @param bucket the time bucket of the span's end; negative: none */
  record(row: number, series: number, bucket: number): void {
    const spans = this.#spans!;
    const status = spans.status[row]!;
    const weight = spans.weight[row]!;
    const durationNs = Math.max(0, spans.durationNs[row]!);
    this.#lastSeenMs[series] = this.#nowMs;
    this.totals.add(series * STATUSES + status, durationNs, weight);
    const slot = bucket < 0 ? -1 : this.buckets.slot(series, bucket);
    if (slot < 0) {
      this.outside += 1;
      return;
    }
    const isError = status === SPAN_STATUS.error;
    this.buckets.add(slot, RED_SUM.requests, weight);
    if (isError) this.buckets.add(slot, RED_SUM.errors, weight);
    const page = this.buckets.page(slot, 0);
    this.#pool.add(page, durationNs, weight);
    this.#pool.offerExemplar(page, spans, row, isError);
  }

  /** Subtracts a counted span from the requests. If the quota is used up, the service's totals become partial. */
  leaveOut(of: number, bucket: number, { reason, durationNs, weight, isError }: LeftOutSpan): void {
    const key = this.#series[of];
    if (key === undefined || key.operation === null || bucket < 0) return;
    const series = this.leftOut(of, reason) ?? this.#beginLeftOut(of, key, reason);
    this.#lastSeenMs[series] = this.#nowMs;
    const slot = this.#series[series]!.operation === null ? -1 : this.buckets.slot(series, bucket);
    if (slot < 0) return;
    this.buckets.add(slot, RED_SUM.requests, weight);
    if (isError) this.buckets.add(slot, RED_SUM.errors, weight);
    this.#pool.add(this.buckets.page(slot, 0), durationNs, weight);
  }

  /** The series of the spans that were left out of `series` for one of the {@link LEFT_OUT} reasons. */
  leftOut(series: number, reason: number): number | undefined {
    return this.#leftOutIds.get(series * REASONS + reason);
  }

  /** Turns an already counted span into an error. */
  addError(series: number, bucket: number, weight: number): void {
    const slot = bucket < 0 ? -1 : this.buckets.slot(series, bucket);
    if (slot >= 0) this.buckets.add(slot, RED_SUM.errors, weight);
  }

  /** Adds the self time of an already counted span. */
  addSelfTime(series: number, bucket: number, selfNs: number, weight: number): void {
    const slot = bucket < 0 ? -1 : this.buckets.slot(series, bucket);
    if (slot < 0) return;
    this.buckets.add(slot, RED_SUM.selfNs, selfNs * weight);
    this.buckets.add(slot, RED_SUM.selfSpans, weight);
  }

  get(series: number): RedSeries | undefined {
    return this.#series[series];
  }

  /** All series but those of left-out spans. */
  *all(): Generator<readonly [series: number, lastSeenMs: UnixMs]> {
    for (const ids of [this.#ids, this.#overflowIds]) {
      for (const series of ids.values()) yield [series, this.#lastSeenMs[series]!];
    }
  }

  totalsOf(series: number, status: number): ReturnType<Totals['get']> {
    return this.totals.get(series * STATUSES + status);
  }

  /** Removes series that have had no span since `beforeMs`. */
  expire(beforeMs: UnixMs): void {
    const before = this.expired;
    for (const [key, series] of this.#leftOutIds) {
      const of = Math.floor(key / REASONS);
      if (Math.min(this.#lastSeenMs[series]!, this.#lastSeenMs[of]!) >= beforeMs) continue;
      this.#leftOutIds.delete(key);
      this.quota.giveBack(this.#services.get(this.#series[series]!.service).tenant);
      this.#series[series] = undefined;
      this.#free.push(series);
    }
    for (const [key, series] of this.#ids) {
      if (this.#lastSeenMs[series]! >= beforeMs) continue;
      this.#ids.delete(key);
      this.quota.giveBack(this.#services.get(this.#series[series]!.service).tenant);
      this.#forget(series);
    }
    for (const [service, series] of this.#overflowIds) {
      if (this.#lastSeenMs[series]! >= beforeMs) continue;
      this.#overflowIds.delete(service);
      this.#forget(series);
    }
    if (this.expired > before) this.#cache.clear();
  }

  #forget(series: number): void {
    const gone = this.#series[series];
    if (gone !== undefined) this.#services.get(gone.service).operations -= 1;
    this.#series[series] = undefined;
    this.#free.push(series);
    this.expired += 1;
  }

  #find(service: number, kind: number, text: string): number {
    const operation = text.length > MAX_OPERATION_TEXT ? text.slice(0, MAX_OPERATION_TEXT) : text;
    const key = `${service} ${kind} ${operation}`;
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    const entry = this.#services.get(service);
    const hasCapacity = service !== 0 && entry.operations < this.#limits.maxOperations;
    if (!hasCapacity || !this.quota.take(entry.tenant)) return this.#overflow(service);
    const series = this.#make({ service, kind, operation });
    this.#ids.set(key, series);
    return series;
  }

  #beginLeftOut(of: number, key: RedSeries, reason: number): number {
    const entry = this.#services.get(key.service);
    if (!this.quota.take(entry.tenant)) return this.#overflow(key.service);
    const series = this.#make(key);
    // This series does not count as an operation.
    entry.operations -= 1;
    this.#leftOutIds.set(of * REASONS + reason, series);
    return series;
  }

  #overflow(service: number): number {
    this.overflows += 1;
    const known = this.#overflowIds.get(service);
    if (known !== undefined) return known;
    const series = this.#make({ service, kind: 0, operation: null });
    this.#overflowIds.set(service, series);
    return series;
  }

  #make(key: RedSeries): number {
    const series = this.#free.pop() ?? this.#series.length;
    this.#series[series] = key;
    this.#services.get(key.service).operations += 1;
    this.buckets.begin(series);
    this.totals.begin(series * STATUSES, STATUSES);
    if (series >= this.#lastSeenMs.length) {
      const grown = new Float64Array(2 * this.#lastSeenMs.length);
      grown.set(this.#lastSeenMs);
      this.#lastSeenMs = grown;
    }
    return series;
  }
}

/** The bucket of a span's end, for {@link RedStore.record}; -1: it lies ahead of our clock. */
export const endBucket = (endMs: UnixMs, nowMs: UnixMs): number => {
  const bucket = bucketNumber(endMs);
  return bucket > bucketNumber(nowMs) + 1 ? -1 : bucket;
};
