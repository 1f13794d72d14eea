// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import { GaugeOwner } from '../windows/sender-conflicts.ts';
import { CoveredTime } from './covered-time.ts';
import { DistributionRing } from './distribution-ring.ts';
import { Freshness } from './freshness.ts';
import { CounterRing, LevelRing } from './number-ring.ts';
import type { SenderExports } from './sender-exports.ts';

/** How many single increments are kept for a series that is queried for them. */
const MAX_TRAIL = 16;
/** Approximate size of a series without its rings. */
const BASE_BYTES = 1_024;
/** The assumed length of an increment without a start time. */
const UNKNOWN_SPAN_MS = 1_000;

export type PointOutcome = 'accepted' | 'late' | 'rival';

/** The period that an increment covers. */
interface IncrementPeriod {
  readonly fromMs: UnixMs | null;
  readonly timeMs: UnixMs;
  readonly isDelta?: boolean;
}

/** The growth of a counter between two reports. */
export interface Increment {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly value: number;
}

/** One canonical series of one entity: its points by time, and how fresh it is. */
export class StoredSeries {
  readonly attributes: readonly (readonly [key: string, value: string])[];
  readonly freshness = new Freshness();
  /** For a delta counter: when its sender exported. */
  exports: SenderExports | undefined;
  /** For a counter: the newest period in which it grew, more precise than its buckets. */
  grew: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | undefined;
  readonly #spec: WindowSpec;
  readonly #owner = new GaugeOwner();
  readonly #covered = new CoveredTime();
  #levels: LevelRing | undefined;
  #counts: CounterRing | undefined;
  #distributions: DistributionRing | undefined;
  /** Quantiles that a sender computed cannot be added up, so only their time is kept. */
  #quantilesMs: UnixMs = 0;
  #trail: readonly Increment[] | undefined;

  constructor(attributes: StoredSeries['attributes'], spec: WindowSpec) {
    this.attributes = attributes;
    this.#spec = spec;
  }

  /** The maximum size of a series before its first distribution. */
  static maxBytes(windowBuckets: number): number {
    return BASE_BYTES + CounterRing.maxBytes(windowBuckets);
  }

  /** Approximate. Rings of numbers count at their maximum size, distributions at their current size. */
  get bytes(): number {
    const { windowBuckets } = this.#spec;
    const rings =
      (this.#levels ? LevelRing.maxBytes(windowBuckets) : 0) +
      (this.#counts ? CounterRing.maxBytes(windowBuckets) : 0);
    return BASE_BYTES + rings + (this.#distributions?.bytes ?? 0);
  }

  get levels(): LevelRing | undefined {
    return this.#levels;
  }

  get counts(): CounterRing | undefined {
    return this.#counts;
  }

  get distributions(): DistributionRing | undefined {
    return this.#distributions;
  }

  /** When two senders last contradicted each other about a gauge; `null`: never. */
  get contestedMs(): UnixMs | null {
    return this.#owner.contestedMs;
  }

  /** Returns why the series is unknown at a time; `null`: it is known, possibly as idle. */
  missing(atMs: UnixMs): ReturnType<Freshness['missing']> {
    const missing = this.freshness.missing(atMs);
    return missing === 'stale' && this.exports?.isKnown(atMs) === true ? null : missing;
  }

  /** The last increments, newest first. They are kept from the first call on, so other series pay nothing. */
  trail(): readonly Increment[] {
    this.#trail ??= [];
    return this.#trail;
  }

  add(point: MetricPoint): PointOutcome {
    const outcome = this.#put(point);
    if (outcome !== 'accepted') return outcome;
    if (point.kind === 'closed') this.freshness.close(point.timeMs);
    else this.freshness.heard(point.timeMs, point.series.sender);
    return outcome;
  }

  /** Drops everything before a new container run, by whole buckets. */
  beginRun(startMs: UnixMs): void {
    this.#levels?.beginRun(startMs);
    this.#counts?.beginRun(startMs);
    this.#distributions?.beginRun(startMs);
    this.#owner.forget();
    this.exports = undefined;
    if (this.#quantilesMs < startMs) this.#quantilesMs = 0;
    if (this.freshness.newestMs < startMs) this.freshness.forget();
  }

  #put(point: MetricPoint): PointOutcome {
    switch (point.kind) {
      case 'level':
        return this.#addLevel(point);
      case 'increment':
        return this.#addIncrement(point);
      case 'distribution':
        return this.#addDistribution(point);
      case 'quantiles':
        if (point.timeMs < this.#quantilesMs) return 'late';
        this.#quantilesMs = point.timeMs;
        return 'accepted';
      default:
        return 'accepted';
    }
  }

  #addLevel({ timeMs, value, series }: MetricPoint & { kind: 'level' }): PointOutcome {
    this.#levels ??= new LevelRing(this.#spec);
    const { freshness } = this;
    const { sender, claim } = series;
    const sample = { timeMs, value, sender, isUnattributed: claim.isUnattributed };
    if (Number.isFinite(freshness.newestMs)) {
      const newest = this.#levels.before(freshness.newestMs)?.value ?? value;
      const last = {
        timeMs: freshness.newestMs,
        value: newest,
        intervalMs: () => freshness.intervalMs,
      };
      if (!this.#owner.admits(sample, last)) return 'rival';
    }
    if (!this.#levels.admits(timeMs)) return 'late';
    this.#levels.add(timeMs, value);
    this.#owner.record(sample);
    return 'accepted';
  }

  #addIncrement(point: MetricPoint & { kind: 'increment' }): PointOutcome {
    this.#counts ??= new CounterRing(this.#spec);
    if (!this.#counts.admits(point.timeMs)) return 'late';
    const spanMs = this.#span(point);
    if (spanMs === null) return 'accepted';
    const { timeMs, value } = point;
    this.#counts.add(timeMs, value, spanMs);
    this.#trail &&= [{ fromMs: timeMs - spanMs, toMs: timeMs, value }, ...this.#trail].slice(
      0,
      MAX_TRAIL,
    );
    if (value > 0 && timeMs > (this.grew?.toMs ?? 0))
      this.grew = { fromMs: timeMs - spanMs, toMs: timeMs };
    return 'accepted';
  }

  #addDistribution(point: MetricPoint & { kind: 'distribution' }): PointOutcome {
    this.#distributions ??= new DistributionRing(this.#spec);
    if (!this.#distributions.admits(point.timeMs)) return 'late';
    const spanMs = this.#span(point);
    if (spanMs !== null) this.#distributions.add(point.timeMs, point.distribution, spanMs);
    return 'accepted';
  }

  /**
   * The part of an increment's period that no other increment covers; `null`: the period is longer than the window, so
   * the increment is not recent. A delta with such a period counts from the previous point instead, because many
   * senders put the start of their process in every point.
   */
  #span({ fromMs, timeMs, isDelta = false }: IncrementPeriod): number | null {
    const { newestMs } = this.freshness;
    const begin = fromMs ?? (Number.isFinite(newestMs) ? newestMs : timeMs - UNKNOWN_SPAN_MS);
    const isTooLong = timeMs - begin > this.#spec.resolutionMs * this.#spec.windowBuckets;
    if (!isTooLong) return this.#covered.add(Math.min(begin, timeMs), timeMs);
    if (!isDelta || !Number.isFinite(newestMs)) return null;
    return this.#covered.add(Math.min(newestMs, timeMs), timeMs);
  }
}
