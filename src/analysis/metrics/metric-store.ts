// SPDX-License-Identifier: Apache-2.0
/**
 * Metric series and counts of log records, by entity, quantity and canonical attributes. Entities, series and bytes are
 * bounded and divided among namespaces, and dropped points are counted.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint, MetricSeries } from '../../base/domain/telemetry/metrics.ts';
import type { PodChange, PodDirectory } from '../core/pod-directory.ts';
import { namespaceTenant, Quota, type Tenant, withReserve } from '../core/quota.ts';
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

/** Half an hour in steps of 15 s, for about 18,000 series of one namespace. */
export const DEFAULT_METRIC_LIMITS = {
  stepMs: 15_000,
  windowBuckets: 120,
  maxEntities: withReserve(20_000),
  maxSeries: withReserve(20_000),
  maxSeriesPerEntity: 1_000,
  maxBytes: 75 * 1024 * 1024,
  maxBytesPerEntity: 8 * 1024 * 1024,
  /** How far ahead of our clock a point may be. */
  futureToleranceMs: 5_000,
};

export type MetricLimits = Readonly<typeof DEFAULT_METRIC_LIMITS>;

/** How many processes of an entity are tracked, to distinguish idle from silent. The oldest is evicted. */
const MAX_EXPORTERS = 16;
const NODES = namespaceTenant('*');
/** How often to search for series that have been silent for a whole window. */
const SWEEP_MS = 60_000;

/** All series of one entity. */
export interface EntityRecord {
  readonly entity: Entity;
  readonly tenant: Tenant;
  /** Series by quantity, then by their attributes. */
  readonly quantities: Map<string, Map<string, StoredSeries>>;
  /** The exports of processes with delta temporality, by sender. */
  exports: Map<string, SenderExports> | null;
  /**
   * Key of the service that the entity reports for; `null`: none. Senders choose the names, so only one is kept: the
   * alphabetically first, which does not depend on the order of arrival.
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

interface Arrival {
  readonly nowMs: UnixMs;
  /** False: the points are our own counts of log records or spans. */
  readonly areMetrics: boolean;
}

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
  /** The entity has reached its limit on series. */
  | 'cardinality'
  /** The limit on entities is reached. */
  | 'capacity'
  | 'memory';

/** A missing reason counts 0. */
type MetricDrops = Partial<Record<MetricDrop, number>>;

const addDrop = (drops: MetricDrops, reason: MetricDrop, count = 1): void => {
  drops[reason] = (drops[reason] ?? 0) + count;
};

export class MetricStore {
  readonly limits: MetricLimits;
  readonly quotas: Readonly<Record<'entities' | 'series' | 'bytes', Quota>>;
  /** The tenants whose polled points were dropped to leave room for OTLP. Its reader clears it. */
  readonly crowded = new Set<string>();
  readonly #entities = new Map<EntityKey, EntityRecord>();
  #placements = new WeakMap<MetricSeries, Placement>();
  readonly #dropped: MetricDrops = {};
  /** Changes when series may belong to other entities than before. */
  #generation = 0;
  #accepted = 0;
  readonly #isSweepDue = throttle(SWEEP_MS, Number.NEGATIVE_INFINITY);

  constructor(limits: MetricLimits = DEFAULT_METRIC_LIMITS) {
    this.limits = limits;
    this.quotas = {
      entities: new Quota(limits.maxEntities),
      series: new Quota(limits.maxSeries),
      // A namespace gets six sevenths, 64 MiB: the default memory limit has no room for a larger reserve.
      bytes: new Quota(limits.maxBytes, 2),
    };
  }

  /** Returns the number of dropped points by reason. */
  take(points: readonly MetricPoint[], pods: PodDirectory, arrival: Arrival): MetricDrops {
    const drops: MetricDrops = {};
    this.#sweep(arrival.nowMs);
    for (const point of points) {
      const outcome = this.#take(point, pods, arrival);
      if (outcome === 'accepted') this.#accepted += 1;
      else {
        addDrop(drops, outcome);
        addDrop(this.#dropped, outcome);
      }
    }
    return drops;
  }

  apply({ kind, podUid, ended }: PodChange): void {
    // Invalidates the cached placements.
    this.#generation += 1;
    if (kind === 'delete') this.forget(podEntity(podUid));
    for (const { key, nextMs } of ended) {
      if (nextMs === null) this.forget(`container/${key}`);
      else this.beginRun(`container/${key}`, nextMs);
    }
  }

  /** Drops everything before the start of an entity's new container run. */
  beginRun(key: EntityKey, startMs: UnixMs): void {
    const record = this.#entities.get(key);
    if (record === undefined) return;
    for (const series of allSeries(record)) {
      const before = series.bytes;
      series.beginRun(startMs);
      this.#account(record, series.bytes - before);
    }
    for (const sender of record.exports?.keys() ?? []) this.#forgetExporter(record, sender);
  }

  forget(key: EntityKey): void {
    const record = this.#entities.get(key);
    if (record === undefined) return;
    this.quotas.entities.giveBack(record.tenant);
    this.quotas.series.giveBack(record.tenant, record.series);
    this.quotas.bytes.giveBack(record.tenant, record.bytes);
    this.#entities.delete(key);
    this.#generation += 1;
  }

  record(key: EntityKey): EntityRecord | undefined {
    return this.#entities.get(key);
  }

  entities(): IterableIterator<EntityKey> {
    return this.#entities.keys();
  }

  /** Running total of stored points. */
  get accepted(): number {
    return this.#accepted;
  }

  counters(): MetricStoreCounters {
    return {
      accepted: this.#accepted,
      dropped: { ...this.#dropped },
      entities: this.#entities.size,
      series: this.limits.maxSeries - this.quotas.series.free,
      bytes: this.limits.maxBytes - this.quotas.bytes.free,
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
    if (timeMs < record.entity.runStartMs) return 'before_start';
    if (
      point.kind === 'distribution' &&
      (this.#isFull(record, 0) || this.#isReservedForOtlp(record, point))
    )
      return 'memory';
    const before = stored.bytes;
    const outcome = stored.add(point);
    this.#account(record, stored.bytes - before);
    if (areMetrics && outcome === 'accepted') this.#noteExport(place, point);
    return outcome;
  }

  /** An export shows that the delta counters that it omits did not change. */
  #noteExport({ record, stored }: Placement, point: MetricPoint): void {
    const { sender } = point.series;
    const isDelta = 'isDelta' in point && point.isDelta === true;
    let exports = record.exports?.get(sender);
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
    record.exports ??= new Map();
    const [oldest] = record.exports.keys();
    if (record.exports.size >= MAX_EXPORTERS && oldest !== undefined) {
      this.#forgetExporter(record, oldest);
    }
    if (this.#isFull(record, bytes)) return undefined;
    const created = new SenderExports({ resolutionMs, windowBuckets });
    record.exports.set(sender, created);
    this.#account(record, bytes);
    return created;
  }

  #forgetExporter(record: EntityRecord, sender: string): void {
    const exports = record.exports?.get(sender);
    if (exports === undefined) return;
    exports.forget();
    record.exports?.delete(sender);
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
    const record = this.#recordOf(entity, series, pods);
    if (record === undefined) return 'capacity';
    const stored = this.#seriesOf(record, point);
    if (typeof stored === 'string') return stored;
    const placement = { generation: this.#generation, record, stored };
    this.#placements.set(series, placement);
    this.#noteService(record, series);
    return placement;
  }

  /** Finds or creates the record of an entity, which may have begun a new container run. */
  #recordOf(entity: Entity, { claim }: MetricSeries, pods: PodDirectory): EntityRecord | undefined {
    const known = this.#entities.get(entity.key);
    if (known?.entity.runStartMs === entity.runStartMs) return known;
    // A node is in no namespace, whatever its reporter says.
    const tenant = entity.kind === 'node' ? NODES : pods.tenantOf(claim);
    if (known === undefined && !this.quotas.entities.take(tenant)) return undefined;
    const record: EntityRecord =
      known === undefined
        ? {
            entity,
            tenant,
            quantities: new Map(),
            exports: null,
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
    if (this.#isFull(record, bytes) || this.#isReservedForOtlp(record, point)) return 'memory';
    if (!this.quotas.series.take(record.tenant)) return 'memory';
    const { stepMs: resolutionMs, windowBuckets } = this.limits;
    const created = new StoredSeries(attributes, { resolutionMs, windowBuckets });
    if (quantity === undefined) record.quantities.set(series.quantity, new Map([[key, created]]));
    else quantity.set(key, created);
    record.series += 1;
    this.#account(record, created.bytes);
    return created;
  }

  /** The second half of the capacity takes polled series only from namespaces with less than an equal share of the first. */
  #isReservedForOtlp({ tenant: { name } }: EntityRecord, { series }: MetricPoint): boolean {
    if (series.claim.polled === undefined) return false;
    const isOver = (quota: Quota, max: number): boolean =>
      2 * quota.free <= max && 2 * quota.heldBy(name) * quota.tenants >= max;
    const { limits, quotas } = this;
    const isReserved =
      isOver(quotas.series, limits.maxSeries) || isOver(quotas.bytes, limits.maxBytes);
    if (isReserved) this.crowded.add(name);
    return isReserved;
  }

  #isFull({ bytes, tenant }: EntityRecord, more: number): boolean {
    return bytes + more > this.limits.maxBytesPerEntity || !this.quotas.bytes.has(tenant, more);
  }

  #account(record: EntityRecord, bytes: number): void {
    record.bytes += bytes;
    if (bytes !== 0) this.quotas.bytes.add(record.tenant.name, bytes);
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
          // Keep one series, to show that the quantity is idle and not gone.
          if (byAttributes.size === 1 && series.missing(nowMs) === null) continue;
          byAttributes.delete(attributes);
          record.series -= 1;
          this.quotas.series.giveBack(record.tenant);
          this.#account(record, -series.bytes);
          isAnyGone = true;
        }
        if (byAttributes.size === 0) record.quantities.delete(quantity);
      }
      for (const [sender, { newestMs }] of record.exports ?? []) {
        if (newestMs <= oldestMs) this.#forgetExporter(record, sender);
      }
      if (record.series === 0) empty.push(key);
    }
    for (const key of empty) this.forget(key);
    if (isAnyGone) this.#generation += 1;
  }
}

/** A series' attributes within its entity. The gauges of different instances of a service are kept apart. */
const attributesIn = (
  { kind }: Entity,
  { kind: point, series }: MetricPoint,
): MetricSeries['attributes'] =>
  kind === 'service' && (point === 'level' || point === 'quantiles')
    ? [...series.attributes, ['service.instance.id', series.instance || series.sender] as const]
    : series.attributes;

function* allSeries(record: EntityRecord): Generator<StoredSeries> {
  for (const byAttributes of record.quantities.values()) yield* byAttributes.values();
}
