// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { BucketFrame, OPEN_BUCKETS, type WindowSpec } from '../core/bucket-frame.ts';
import { SampleColumn } from '../windows/sample-column.ts';

const GROWTH = 0;
const COVERED = 1;
const COLUMNS = 2;

/** One number with its time. */
export interface TimedValue {
  readonly timeMs: UnixMs;
  readonly value: number;
}

/** The levels of one series: of each bucket of time the newest value. */
export class LevelRing {
  readonly #spec: WindowSpec;
  /** Only buckets that have a value: most senders leave every second one empty, or three of four. */
  readonly #levels: SampleColumn;

  constructor(spec: WindowSpec) {
    this.#spec = spec;
    this.#levels = new SampleColumn(spec.windowBuckets, false);
  }

  /** Returns the most bytes that a ring may hold. */
  static maxBytes(windowBuckets: number): number {
    return SampleColumn.maxBytes(windowBuckets, false);
  }

  /** True when a value still finds its place. */
  admits(timeMs: UnixMs): boolean {
    const { length } = this.#levels;
    const open = Math.min(OPEN_BUCKETS, this.#spec.windowBuckets);
    return length === 0 || timeMs >= this.#startOf(this.#levels.time(length - 1), 1 - open);
  }

  /** Adds a value that {@link admits} has let pass. */
  add(timeMs: UnixMs, value: number): void {
    const levels = this.#levels;
    levels.dropOldest(levels.lowerBound(this.#startOf(timeMs, 1 - this.#spec.windowBuckets)));
    const index = levels.lowerBound(this.#startOf(timeMs, 0));
    if (index < levels.length && levels.time(index) < this.#startOf(timeMs, 1)) {
      if (levels.time(index) > timeMs) return;
      levels.drop(index);
    }
    levels.insert(index, timeMs, value);
  }

  /** The newest value at or before a time that is kept, however old. */
  before(timeMs: UnixMs): TimedValue | null {
    for (let index = this.#levels.length - 1; index >= 0; index -= 1) {
      const at = this.#levels.time(index);
      if (at <= timeMs) return { timeMs: at, value: this.#levels.value(index) };
    }
    return null;
  }

  /** The values of (fromMs, toMs], oldest first, the newest of each bucket. */
  between(fromMs: UnixMs, toMs: UnixMs): readonly TimedValue[] {
    const found: TimedValue[] = [];
    for (let index = 0; index < this.#levels.length; index += 1) {
      const timeMs = this.#levels.time(index);
      if (timeMs > fromMs && timeMs <= toMs)
        found.push({ timeMs, value: this.#levels.value(index) });
    }
    return found;
  }

  /** Forgets what came before a time, by whole buckets. */
  beginLife(startMs: UnixMs): void {
    this.#levels.dropOldest(this.#levels.lowerBound(this.#startOf(startMs, 1)));
  }

  /** When the bucket begins that lies so many after that of a time. */
  #startOf(timeMs: UnixMs, later: number): UnixMs {
    const { resolutionMs } = this.#spec;
    return (Math.floor(timeMs / resolutionMs) + later) * resolutionMs;
  }
}

/** The growth of one counter. */
export class CounterRing {
  readonly #frame: BucketFrame;

  /** Returns the most bytes that a ring may hold. */
  static maxBytes(windowBuckets: number): number {
    return BucketFrame.maxBytes(windowBuckets, COLUMNS);
  }

  constructor(spec: WindowSpec) {
    this.#frame = new BucketFrame(spec, COLUMNS);
  }

  /** True when an increment still finds its place. */
  admits(timeMs: UnixMs): boolean {
    return this.#frame.isOpen(this.#frame.bucketOf(timeMs));
  }

  /** Adds what came in the time up to `timeMs`. */
  add(timeMs: UnixMs, value: number, coveredMs: number): void {
    const slot = this.#frame.open(this.#frame.bucketOf(timeMs));
    this.#frame.set(GROWTH, slot, this.#frame.get(GROWTH, slot) + value);
    this.#frame.set(COVERED, slot, this.#frame.get(COVERED, slot) + coveredMs);
  }

  /** What came in times that end in the buckets of a window, and how much time they cover. */
  between(fromMs: UnixMs, toMs: UnixMs): { readonly value: number; readonly coveredMs: number } {
    const range = this.#frame.range(this.#frame.windowBuckets);
    if (range === null) return { value: 0, coveredMs: 0 };
    const base = this.#frame.bucketOf(range.startMs) - range.from;
    const from = Math.max(range.from, this.#frame.bucketOf(fromMs) - base);
    const to = Math.min(range.to, this.#frame.bucketOf(toMs) - base + 1);
    let value = 0;
    let coveredMs = 0;
    for (let slot = from; slot < to; slot += 1) {
      value += this.#frame.get(GROWTH, slot);
      coveredMs += this.#frame.get(COVERED, slot);
    }
    return { value, coveredMs };
  }

  /** Forgets what came before a time, by whole buckets. */
  beginLife(startMs: UnixMs): void {
    this.#frame.dropBefore(this.#frame.bucketOf(startMs) + 1);
  }
}
