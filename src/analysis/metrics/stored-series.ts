// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { MetricPoint } from '../../base/domain/metrics.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import { Speaker } from '../windows/sender-conflicts.ts';
import { CoveredTime } from './covered-time.ts';
import { DistributionRing } from './distribution-ring.ts';
import { Freshness } from './freshness.ts';
import { CounterRing, LevelRing } from './number-ring.ts';
import type { SenderExports } from './sender-exports.ts';

/** Increments kept one by one, where somebody asks for them. */
const MAX_TRAIL = 16;
/** Bytes of a series without its rings, about. */
const BASE_BYTES = 1_024;
/** An increment of which nobody says since when it grew: it came at once. */
const UNKNOWN_SPAN_MS = 1_000;

/** Why a point did not enter its series. */
export type PointFate = 'accepted' | 'late' | 'rival';

/** The time that an increment speaks of. */
interface Grown {
  readonly fromMs: UnixMs | null;
  readonly timeMs: UnixMs;
  readonly isDelta?: boolean;
}

/** What a counter grew by between two reports. */
export interface Increment {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly value: number;
}

/** One canonical series of one entity: its points by time, and how fresh it is. */
export class StoredSeries {
  readonly attributes: readonly (readonly [key: string, value: string])[];
  readonly freshness = new Freshness();
  /** Of a counter whose sender leaves out what did not change: when that sender exported. */
  exports: SenderExports | undefined;
  /** Of a counter: the newest time in which it grew, more exact than its buckets. */
  grew: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | undefined;
  readonly #spec: WindowSpec;
  readonly #speaker = new Speaker();
  readonly #covered = new CoveredTime();
  #levels: LevelRing | undefined;
  #counts: CounterRing | undefined;
  #distributions: DistributionRing | undefined;
  /** Of the quantiles that a sender computed only the time is kept: they cannot be added up. */
  #quantilesMs: UnixMs = 0;
  #trail: readonly Increment[] | undefined;

  constructor(attributes: StoredSeries['attributes'], spec: WindowSpec) {
    this.attributes = attributes;
    this.#spec = spec;
  }

  /** Returns the bytes that a series takes at most before its first distribution. */
  static maxBytes(windowBuckets: number): number {
    return BASE_BYTES + CounterRing.maxBytes(windowBuckets);
  }

  /** Bytes held, about: rings of numbers at their largest, distributions as they are. */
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

  /** When two senders last contradicted each other about a level; `null`: never. */
  get contestedMs(): UnixMs | null {
    return this.#speaker.contestedMs;
  }

  /** Says why the series is not known at a time, or `null` when it is: it may be known to be idle. */
  missing(atMs: UnixMs): ReturnType<Freshness['missing']> {
    const missing = this.freshness.missing(atMs);
    return missing === 'stale' && this.exports?.isKnown(atMs) === true ? null : missing;
  }

  /** The last increments, newest first. They are kept from the first call on: other series pay nothing. */
  trail(): readonly Increment[] {
    this.#trail ??= [];
    return this.#trail;
  }

  /** Takes a point in. */
  add(point: MetricPoint): PointFate {
    const fate = this.#put(point);
    if (fate !== 'accepted') return fate;
    if (point.kind === 'closed') this.freshness.close(point.timeMs);
    else this.freshness.heard(point.timeMs, point.series.sender);
    return fate;
  }

  /** Forgets what came before a time, by whole buckets: the entity's new life starts there. */
  beginLife(startMs: UnixMs): void {
    this.#levels?.beginLife(startMs);
    this.#counts?.beginLife(startMs);
    this.#distributions?.beginLife(startMs);
    this.#speaker.forget();
    this.exports = undefined;
    if (this.#quantilesMs < startMs) this.#quantilesMs = 0;
    if (this.freshness.newestMs < startMs) this.freshness.forget();
  }

  #put(point: MetricPoint): PointFate {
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

  #addLevel({ timeMs, value, series }: MetricPoint & { kind: 'level' }): PointFate {
    this.#levels ??= new LevelRing(this.#spec);
    const { freshness } = this;
    if (Number.isFinite(freshness.newestMs)) {
      const newest = this.#levels.before(freshness.newestMs)?.value ?? value;
      const last = {
        timeMs: freshness.newestMs,
        value: newest,
        intervalMs: () => freshness.intervalMs,
      };
      const { sender } = series;
      if (!this.#speaker.admits({ timeMs, value, sender }, last)) return 'rival';
    }
    if (!this.#levels.admits(timeMs)) return 'late';
    this.#levels.add(timeMs, value);
    this.#speaker.spoke(timeMs, series.sender);
    return 'accepted';
  }

  #addIncrement(point: MetricPoint & { kind: 'increment' }): PointFate {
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

  #addDistribution(point: MetricPoint & { kind: 'distribution' }): PointFate {
    this.#distributions ??= new DistributionRing(this.#spec);
    if (!this.#distributions.admits(point.timeMs)) return 'late';
    const spanMs = this.#span(point);
    if (spanMs !== null) this.#distributions.add(point.timeMs, point.distribution, spanMs);
    return 'accepted';
  }

  /**
   * Time in which an increment grew, and of which no other one tells; `null`: it grew for longer than what
   * is kept, so it says nothing of now. A delta then grew since the one before it: many senders leave the start
   * of their process in each.
   */
  #span({ fromMs, timeMs, isDelta = false }: Grown): number | null {
    const { newestMs } = this.freshness;
    const begin = fromMs ?? (Number.isFinite(newestMs) ? newestMs : timeMs - UNKNOWN_SPAN_MS);
    const isTooLong = timeMs - begin > this.#spec.resolutionMs * this.#spec.windowBuckets;
    if (!isTooLong) return this.#covered.add(Math.min(begin, timeMs), timeMs);
    if (!isDelta || !Number.isFinite(newestMs)) return null;
    return this.#covered.add(Math.min(newestMs, timeMs), timeMs);
  }
}
