// SPDX-License-Identifier: Apache-2.0
/**
 * What metrics and counts of logs say, by entity, quantity and canonical attributes.
 *
 * Nothing here grows with what is sent: entities, series of one entity and of all, and bytes are
 * bounded, and what is dropped is counted. It reads no clock; `nowMs` comes with every call.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { MetricPoint, MetricSeries } from '../../base/domain/metrics.ts';
import type { PodChange, PodDirectory } from '../core/pod-directory.ts';
import { throttle } from '../core/throttle.ts';
import {
  type Entity,
  type EntityKey,
  type EntityRefusal,
  entityOf,
  podEntity,
  serviceEntityOf,
} from './entity.ts';
import { SenderExports } from './sender-exports.ts';
import { StoredSeries } from './stored-series.ts';

/** Bounds of a {@link MetricStore}. */
export interface MetricLimits {
  /** Length of a bucket of time, in ms. */
  readonly stepMs: number;
  readonly windowBuckets: number;
  readonly maxEntities: number;
  readonly maxSeries: number;
  readonly maxSeriesPerEntity: number;
  readonly maxBytes: number;
  readonly maxBytesPerEntity: number;
  /** How far ahead of our clock a point may be. */
  readonly futureToleranceMs: number;
}

/** Half an hour in steps of 15 s; room for about 18,000 series. */
export const DEFAULT_METRIC_LIMITS: MetricLimits = {
  stepMs: 15_000,
  windowBuckets: 120,
  maxEntities: 20_000,
  maxSeries: 20_000,
  maxSeriesPerEntity: 1_000,
  maxBytes: 64 * 1024 * 1024,
  maxBytesPerEntity: 8 * 1024 * 1024,
  futureToleranceMs: 5_000,
};

/** Processes of one entity whose silence can be told from idleness; an older one gives way. */
const MAX_EXPORTERS = 16;
/** Time between two looks for series that have been silent for a whole window. */
const SWEEP_MS = 60_000;

/** All series of one entity. */
export interface EntityRecord {
  readonly entity: Entity;
  /** Series by quantity, then by their attributes. */
  readonly quantities: Map<string, Map<string, StoredSeries>>;
  /** Of processes that leave out what did not change, by sender. */
  readonly exports: Map<string, SenderExports>;
  /**
   * Key of the service that it reports for; `null`: it names none. Of several names the first by the
   * alphabet, whatever came first: senders choose them, so they are not all kept.
   */
  service: EntityKey | null;
  series: number;
  bytes: number;
}

/** Where the points of a series go. */
interface Placement {
  readonly generation: number;
  readonly record: EntityRecord;
  readonly stored: StoredSeries;
}

/** How points came. */
interface Arrival {
  readonly nowMs: UnixMs;
  /** False: they were counted here, of log records or spans. */
  readonly areMetrics: boolean;
}

/** Running totals, and what is held now. */
export interface MetricStoreCounters {
  readonly accepted: number;
  readonly dropped: MetricDrops;
  readonly entities: number;
  readonly series: number;
  readonly bytes: number;
}

/** Why a point of a canonical series was not kept. */
type MetricDrop =
  | EntityRefusal
  | 'future'
  | 'late'
  | 'before_start'
  | 'rival'
  /** The entity has as many series as one may have. */
  | 'cardinality'
  /** There are as many entities as there may be. */
  | 'capacity'
  | 'memory';

/** How many points were dropped, by reason; a missing reason is 0. */
type MetricDrops = Partial<Record<MetricDrop, number>>;

/** Counts drops. */
const addDrop = (drops: MetricDrops, reason: MetricDrop, count = 1): void => {
  drops[reason] = (drops[reason] ?? 0) + count;
};

/** Holds the canonical series. */
export class MetricStore {
  readonly limits: MetricLimits;
  readonly #entities = new Map<EntityKey, EntityRecord>();
  #placements = new WeakMap<MetricSeries, Placement>();
  readonly #dropped: MetricDrops = {};
  /** Changes when series may belong to other entities than before. */
  #generation = 0;
  #accepted = 0;
  #series = 0;
  #bytes = 0;
  readonly #isSweepDue = throttle(SWEEP_MS, Number.NEGATIVE_INFINITY);

  constructor(limits: MetricLimits = DEFAULT_METRIC_LIMITS) {
    this.limits = limits;
  }

  /** Takes points in; what is dropped is counted by reason. */
  take(points: readonly MetricPoint[], pods: PodDirectory, arrival: Arrival): MetricDrops {
    const drops: MetricDrops = {};
    this.#sweep(arrival.nowMs);
    for (const point of points) {
      const fate = this.#take(point, pods, arrival);
      if (fate === 'accepted') this.#accepted += 1;
      else {
        addDrop(drops, fate);
        addDrop(this.#dropped, fate);
      }
    }
    return drops;
  }

  apply({ kind, podUid, ended }: PodChange): void {
    // Series find their entities again.
    this.#generation += 1;
    if (kind === 'delete') this.forget(podEntity(podUid));
    for (const { key, nextMs } of ended) {
      if (nextMs === null) this.forget(`container/${key}`);
      else this.beginLife(`container/${key}`, nextMs);
    }
  }

  /** Begins the new life of an entity: what came before a time is forgotten. */
  beginLife(key: EntityKey, startMs: UnixMs): void {
    const record = this.#entities.get(key);
    if (record === undefined) return;
    for (const series of allSeries(record)) {
      const before = series.bytes;
      series.beginLife(startMs);
      this.#account(record, series.bytes - before);
    }
    for (const sender of record.exports.keys()) this.#forgetExporter(record, sender);
  }

  /** Forgets an entity that is gone. */
  forget(key: EntityKey): void {
    const record = this.#entities.get(key);
    if (record === undefined) return;
    this.#series -= record.series;
    this.#bytes -= record.bytes;
    this.#entities.delete(key);
    this.#generation += 1;
  }

  /** Returns an entity with its series. */
  record(key: EntityKey): EntityRecord | undefined {
    return this.#entities.get(key);
  }

  /** Returns the keys of all entities. */
  entities(): IterableIterator<EntityKey> {
    return this.#entities.keys();
  }

  /** Points that entered a series so far. */
  get accepted(): number {
    return this.#accepted;
  }

  /** Returns the running totals. */
  counters(): MetricStoreCounters {
    return {
      accepted: this.#accepted,
      dropped: { ...this.#dropped },
      entities: this.#entities.size,
      series: this.#series,
      bytes: this.#bytes,
    };
  }

  #take(
    point: MetricPoint,
    pods: PodDirectory,
    { nowMs, areMetrics }: Arrival,
  ): MetricDrop | 'accepted' {
    const { timeMs } = point;
    if (timeMs > nowMs + this.limits.futureToleranceMs) return 'future';
    if (timeMs <= nowMs - this.#windowMs) return 'late';
    const place = this.#place(point, pods);
    if (typeof place === 'string') return place;
    const { record, stored } = place;
    if (timeMs < record.entity.lifeStartMs) return 'before_start';
    if (point.kind === 'distribution' && (this.#isFull(record, 0) || this.#isKeptForOtlp(point)))
      return 'memory';
    const before = stored.bytes;
    const fate = stored.add(point);
    this.#account(record, stored.bytes - before);
    if (areMetrics && fate === 'accepted') this.#noteExport(place, point);
    return fate;
  }

  /** What a process exports tells of the counters that it leaves out. */
  #noteExport({ record, stored }: Placement, point: MetricPoint): void {
    const { sender } = point.series;
    const isDelta = 'isDelta' in point && point.isDelta === true;
    let exports = record.exports.get(sender);
    if (isDelta) {
      exports ??= this.#addExporter(record, sender);
      stored.exports = exports;
      if (point.fromMs !== null) exports?.counted(point.fromMs, point.timeMs);
    }
    exports?.exported(point.timeMs);
  }

  #addExporter(record: EntityRecord, sender: string): SenderExports | undefined {
    const { stepMs: resolutionMs, windowBuckets } = this.limits;
    const bytes = SenderExports.maxBytes(windowBuckets);
    const [oldest] = record.exports.keys();
    if (record.exports.size >= MAX_EXPORTERS && oldest !== undefined) {
      this.#forgetExporter(record, oldest);
    }
    if (this.#isFull(record, bytes)) return undefined;
    const made = new SenderExports({ resolutionMs, windowBuckets });
    record.exports.set(sender, made);
    this.#account(record, bytes);
    return made;
  }

  #forgetExporter(record: EntityRecord, sender: string): void {
    const exports = record.exports.get(sender);
    if (exports === undefined) return;
    exports.forget();
    record.exports.delete(sender);
    this.#account(record, -SenderExports.maxBytes(this.limits.windowBuckets));
  }

  get #windowMs(): number {
    return this.limits.stepMs * this.limits.windowBuckets;
  }

  #place(point: MetricPoint, pods: PodDirectory): Placement | MetricDrop {
    const { series } = point;
    const known = this.#placements.get(series);
    if (known?.generation === this.#generation) return known;
    const entity = entityOf(series, pods);
    if (typeof entity === 'string') return entity;
    const record = this.#recordOf(entity);
    if (record === undefined) return 'capacity';
    const stored = this.#seriesOf(record, point);
    if (typeof stored === 'string') return stored;
    const placement = { generation: this.#generation, record, stored };
    this.#placements.set(series, placement);
    this.#noteService(record, series);
    return placement;
  }

  /** Finds or makes the record of an entity; its life may have begun anew. */
  #recordOf(entity: Entity): EntityRecord | undefined {
    const known = this.#entities.get(entity.key);
    if (known?.entity.lifeStartMs === entity.lifeStartMs) return known;
    if (known === undefined && this.#entities.size >= this.limits.maxEntities) return undefined;
    const record: EntityRecord =
      known === undefined
        ? {
            entity,
            quantities: new Map(),
            exports: new Map(),
            service: null,
            series: 0,
            bytes: 0,
          }
        : { ...known, entity };
    this.#entities.set(entity.key, record);
    return record;
  }

  #seriesOf(record: EntityRecord, point: MetricPoint): StoredSeries | MetricDrop {
    const { series } = point;
    const attributes = attributesIn(record.entity, point);
    const key = JSON.stringify(attributes);
    const quantity = record.quantities.get(series.quantity);
    const known = quantity?.get(key);
    if (known !== undefined) return known;
    if (record.series >= this.limits.maxSeriesPerEntity) return 'cardinality';
    const bytes = StoredSeries.maxBytes(this.limits.windowBuckets);
    if (this.#series >= this.limits.maxSeries || this.#isFull(record, bytes)) return 'memory';
    if (this.#isKeptForOtlp(point)) return 'memory';
    const { stepMs: resolutionMs, windowBuckets } = this.limits;
    const made = new StoredSeries(attributes, { resolutionMs, windowBuckets });
    if (quantity === undefined) record.quantities.set(series.quantity, new Map([[key, made]]));
    else quantity.set(key, made);
    record.series += 1;
    this.#series += 1;
    this.#account(record, made.bytes);
    return made;
  }

  /** What is polled may use only the first half of the room. */
  #isKeptForOtlp({ series }: MetricPoint): boolean {
    const { maxSeries, maxBytes } = this.limits;
    const isHalfFull = 2 * this.#series >= maxSeries || 2 * this.#bytes >= maxBytes;
    return isHalfFull && series.claim.polled !== undefined;
  }

  #isFull(record: EntityRecord, more: number): boolean {
    const { maxBytes, maxBytesPerEntity } = this.limits;
    return this.#bytes + more > maxBytes || record.bytes + more > maxBytesPerEntity;
  }

  #account(record: EntityRecord, bytes: number): void {
    record.bytes += bytes;
    this.#bytes += bytes;
  }

  #noteService(record: EntityRecord, { claim }: MetricSeries): void {
    const service = serviceEntityOf(claim);
    if (service === null || (record.service !== null && record.service <= service)) return;
    this.#account(record, service.length - (record.service?.length ?? 0));
    record.service = service;
  }

  /** Forgets series that have been silent for a whole window, and entities without any. */
  #sweep(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    const oldestMs = nowMs - this.#windowMs;
    const empty: EntityKey[] = [];
    let isAnyGone = false;
    for (const [key, record] of this.#entities) {
      for (const [quantity, byAttributes] of record.quantities) {
        for (const [attributes, series] of byAttributes) {
          if (series.freshness.newestMs > oldestMs) continue;
          // One stays to tell that the quantity is idle, and not gone.
          if (byAttributes.size === 1 && series.missing(nowMs) === null) continue;
          byAttributes.delete(attributes);
          record.series -= 1;
          this.#series -= 1;
          this.#account(record, -series.bytes);
          isAnyGone = true;
        }
        if (byAttributes.size === 0) record.quantities.delete(quantity);
      }
      for (const [sender, { newestMs }] of record.exports) {
        if (newestMs <= oldestMs) this.#forgetExporter(record, sender);
      }
      if (record.series === 0) empty.push(key);
    }
    for (const key of empty) this.forget(key);
    if (isAnyGone) this.#generation += 1;
  }
}

/** Attributes of a series inside of its entity: levels of several instances of one service stay apart. */
const attributesIn = (
  { kind }: Entity,
  { kind: point, series }: MetricPoint,
): MetricSeries['attributes'] =>
  kind === 'service' && (point === 'level' || point === 'quantiles')
    ? [...series.attributes, ['service.instance.id', series.instance || series.sender] as const]
    : series.attributes;

/** Goes through all series of an entity. */
function* allSeries(record: EntityRecord): Generator<StoredSeries> {
  for (const byAttributes of record.quantities.values()) yield* byAttributes.values();
}
