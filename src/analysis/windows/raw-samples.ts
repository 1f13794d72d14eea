// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { quantileInPlace } from '../../theory/series/quantile.ts';
import { SampleColumn } from './sample-column.ts';

/** How many of the newest samples are kept without thinning. */
export const RECENT_SAMPLES = 128;

/** Older samples, thinned to at most one per `retainMs / THINNED_SAMPLES`. */
export const THINNED_SAMPLES = 128;

/** A gap longer than this many median intervals is not interpolated. The guard `fresh` has the same limit. */
const GAP_INTERVALS = 3;

/** Shared scratch array for computing the median interval. */
const DISTANCES = new Float64Array(RECENT_SAMPLES);

export type SampleOutcome = 'accepted' | 'duplicate' | 'contradiction' | 'late';

/**
 * The samples of one series in time order, for interpolation and counting.
 *
 * The newest {@link RECENT_SAMPLES} are all kept. Older ones are thinned to the first of each time cell. Each thinned
 * sample records the longest real interval since the previous one, so that thinning is never mistaken for a gap. A
 * sample older than the recent part cannot be distinguished from a duplicate, and counts as late.
 */
export class RawSamples {
  readonly #recent = new SampleColumn(RECENT_SAMPLES, false);
  readonly #thinned = new SampleColumn(THINNED_SAMPLES, true);
  #retainMs: number;
  /** Time of the last sample that was evicted from the recent part, whether thinning kept it or not. */
  #evictedMs = Number.NEGATIVE_INFINITY;
  /** Longest interval between samples since the newest thinned one, up to `#evictedMs`. */
  #pendingGapMs = 0;
  #intervalMs = Number.NaN;
  #isIntervalKnown: boolean = true;
  /** Time of the newest repeat that was not stored. */
  #repeatMs = Number.NEGATIVE_INFINITY;

  constructor(retainMs: number) {
    this.#retainMs = retainMs;
  }

  static readonly maxBytes =
    SampleColumn.maxBytes(RECENT_SAMPLES, false) + SampleColumn.maxBytes(THINNED_SAMPLES, true);

  /** Sets how far back thinned samples reach. */
  retain(retainMs: number): void {
    this.#retainMs = retainMs;
  }

  get isEmpty(): boolean {
    return this.#recent.length === 0;
  }

  /** Time of the newest sample; NaN when there is none. */
  get newestMs(): UnixMs {
    return this.isEmpty ? Number.NaN : this.#recent.time(this.#recent.length - 1);
  }

  /** Returns the sample that adding this one would evict from the recent part, possibly itself; `null`: none. */
  evictedBy(timeMs: UnixMs, value: number): readonly [timeMs: UnixMs, value: number] | null {
    const recent = this.#recent;
    if (!recent.isFull) return null;
    return timeMs < recent.time(0) ? [timeMs, value] : [recent.time(0), recent.value(0)];
  }

  /** Time of the newest sample, including repeats; NaN when there is none. */
  get lastSeenMs(): UnixMs {
    return this.#hasRepeat ? this.#repeatMs : this.newestMs;
  }

  /** Value of the newest sample; NaN when there is none. */
  get newestValue(): number {
    return this.isEmpty ? Number.NaN : this.#recent.value(this.#recent.length - 1);
  }

  /** The recent part has every sample after this time; -Infinity: nothing was evicted. */
  get completeAfterMs(): UnixMs {
    return this.#evictedMs;
  }

  get #hasRepeat(): boolean {
    return this.#repeatMs > this.newestMs;
  }

  /**
   * Whether a sample only repeats the newest one. Scrapers that poll faster than their source updates, as with the
   * kubelet, send each value once or twice, each time with a new timestamp. A value that comes a third time is really
   * constant, so a constant series keeps every other sample.
   */
  isRepeat(timeMs: UnixMs, value: number): boolean {
    return timeMs > this.newestMs && value === this.newestValue && !this.#hasRepeat;
  }

  /** Records a repeat (see {@link isRepeat}), which keeps the series fresh without adding a sample. */
  hold(timeMs: UnixMs): void {
    this.#repeatMs = timeMs;
  }

  /** Returns whether a sample can be added, or why not. */
  outcomeOf(timeMs: UnixMs, value: number): SampleOutcome {
    if (timeMs === this.#repeatMs && this.#hasRepeat) {
      return value === this.newestValue ? 'duplicate' : 'contradiction';
    }
    if (this.isEmpty || timeMs > this.newestMs) {
      return timeMs > this.#evictedMs ? 'accepted' : 'late';
    }
    const index = this.#recent.lowerBound(timeMs);
    if (this.#recent.time(index) === timeMs) {
      return this.#recent.value(index) === value ? 'duplicate' : 'contradiction';
    }
    return timeMs > this.#evictedMs ? 'accepted' : 'late';
  }

  /** Adds a sample whose {@link outcomeOf} is `accepted`. */
  add(timeMs: UnixMs, value: number): void {
    if (this.#recent.isFull) {
      // Evict the oldest sample first, which may be the new one.
      if (timeMs < this.#recent.time(0)) {
        this.#evict(timeMs, value, this.#recent.time(0));
        this.#isIntervalKnown = false;
        return;
      }
      this.#evict(this.#recent.time(0), this.#recent.value(0), timeMs);
      this.#recent.dropOldest(1);
    }
    this.#recent.insert(this.#recent.lowerBound(timeMs), timeMs, value);
    this.#isIntervalKnown = false;
  }

  dropBefore(timeMs: UnixMs): void {
    this.#thinned.dropOldest(this.#thinned.lowerBound(timeMs));
    this.#recent.dropOldest(this.#recent.lowerBound(timeMs));
    if (this.isEmpty) this.#repeatMs = Number.NEGATIVE_INFINITY;
    this.#isIntervalKnown = false;
  }

  /** Median interval of the recent part; NaN with fewer than three samples. */
  intervalMs(): number {
    if (!this.#isIntervalKnown) {
      this.#intervalMs = this.#medianInterval();
      this.#isIntervalKnown = true;
    }
    return this.#intervalMs;
  }

  /**
   * Interpolates linearly between the stored samples around a time. `null`: the time is outside the samples, or in a
   * gap of more than three median intervals.
   */
  at(timeMs: UnixMs): number | null {
    const recent = this.#recent;
    const thinned = this.#thinned;
    if (recent.length === 0 || timeMs > this.newestMs) return null;
    if (timeMs >= recent.time(0)) {
      const after = recent.lowerBound(timeMs);
      if (recent.time(after) === timeMs) return recent.value(after);
      const gap = recent.time(after) - recent.time(after - 1);
      return this.#between(timeMs, this.#pair(recent, after - 1, recent, after), gap);
    }
    if (thinned.length === 0 || timeMs < thinned.time(0)) return null;
    const after = thinned.lowerBound(timeMs);
    if (after === thinned.length) {
      const gap = Math.max(this.#pendingGapMs, recent.time(0) - this.#evictedMs);
      return this.#between(timeMs, this.#pair(thinned, after - 1, recent, 0), gap);
    }
    if (thinned.time(after) === timeMs) return thinned.value(after);
    const pair = this.#pair(thinned, after - 1, thinned, after);
    return this.#between(timeMs, pair, thinned.gap(after));
  }

  /** Time of the first sample of the recent part in a period, whose end is excluded. */
  firstMsIn(fromMs: UnixMs, toMs: UnixMs): UnixMs | undefined {
    const index = this.#recent.lowerBound(fromMs);
    const timeMs = index < this.#recent.length ? this.#recent.time(index) : toMs;
    return timeMs < toMs ? timeMs : undefined;
  }

  /** Calls `take` with every kept sample newer than a time, oldest first. */
  forEachAfter(timeMs: UnixMs, take: (timeMs: UnixMs, value: number) => void): void {
    for (const part of [this.#thinned, this.#recent]) {
      for (let index = part.lowerBound(timeMs); index < part.length; index++) {
        if (part.time(index) > timeMs) take(part.time(index), part.value(index));
      }
    }
  }

  /** Calls `take` with every sample of the recent part from a time on, oldest first. */
  forEachRecent(
    take: (timeMs: UnixMs, value: number) => void,
    fromMs: UnixMs = Number.NEGATIVE_INFINITY,
  ): void {
    for (let index = this.#recent.lowerBound(fromMs); index < this.#recent.length; index++) {
      take(this.#recent.time(index), this.#recent.value(index));
    }
  }

  /** Evicts a sample from the recent part; `nextMs` is any time known to be after it. */
  #evict(timeMs: UnixMs, value: number, nextMs: UnixMs): void {
    const gap = timeMs - this.#evictedMs;
    if (Number.isFinite(gap)) this.#pendingGapMs = Math.max(this.#pendingGapMs, gap);
    this.#evictedMs = timeMs;
    const thinned = this.#thinned;
    const oldest = thinned.lowerBound(nextMs - this.#retainMs);
    if (oldest > 0) thinned.dropOldest(oldest);
    const cellMs = this.#retainMs / THINNED_SAMPLES;
    const last = thinned.length - 1;
    const isNewCell =
      last < 0 || Math.floor(timeMs / cellMs) > Math.floor(thinned.time(last) / cellMs);
    if (!isNewCell) return;
    if (thinned.isFull) thinned.dropOldest(1);
    thinned.insert(thinned.length, timeMs, value, this.#pendingGapMs);
    this.#pendingGapMs = 0;
  }

  #medianInterval(): number {
    const { length } = this.#recent;
    if (length < 3) return Number.NaN;
    const distances = DISTANCES.subarray(0, length - 1);
    for (let index = 1; index < length; index++) {
      distances[index - 1] = this.#recent.time(index) - this.#recent.time(index - 1);
    }
    return quantileInPlace(distances, 0.5);
  }

  #pair(
    low: SampleColumn,
    lowIndex: number,
    high: SampleColumn,
    highIndex: number,
  ): readonly [number, number, number, number] {
    return [low.time(lowIndex), low.value(lowIndex), high.time(highIndex), high.value(highIndex)];
  }

  #between(
    timeMs: UnixMs,
    pair: readonly [number, number, number, number],
    gapMs: number,
  ): number | null {
    // Negated, so that nothing is interpolated while the interval is unknown (NaN).
    if (!(gapMs <= GAP_INTERVALS * this.intervalMs())) return null;
    const [lowMs, low, highMs, high] = pair;
    return low + ((high - low) * (timeMs - lowMs)) / (highMs - lowMs);
  }
}
