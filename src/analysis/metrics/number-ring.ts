// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { BucketFrame, OPEN_BUCKETS, type WindowSpec } from '../core/bucket-frame.ts';
import { SampleColumn } from '../windows/sample-column.ts';

const GROWTH = 0;
const COVERED = 1;
const COLUMNS = 2;

export interface TimedValue {
  readonly timeMs: UnixMs;
  readonly value: number;
}

/** The values of one gauge: the newest of each time bucket. */
export class LevelRing {
  readonly #spec: WindowSpec;
  /** Only buckets with a value are stored: most senders leave half or three quarters of them empty. */
  readonly #levels: SampleColumn;

  constructor(spec: WindowSpec) {
    this.#spec = spec;
    this.#levels = new SampleColumn(spec.windowBuckets, false);
  }

  static maxBytes(windowBuckets: number): number {
    return SampleColumn.maxBytes(windowBuckets, false);
  }

  /** Whether a value at this time would be accepted. */
  admits(timeMs: UnixMs): boolean {
    const { length } = this.#levels;
    const open = Math.min(OPEN_BUCKETS, this.#spec.windowBuckets);
    return length === 0 || timeMs >= this.#startOf(this.#levels.time(length - 1), 1 - open);
  }

  /** The caller must have checked {@link admits}. */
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

  /** The newest stored value at or before a time, however old. */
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

  /** Drops everything before a new container run, by whole buckets. */
  beginRun(startMs: UnixMs): void {
    this.#levels.dropOldest(this.#levels.lowerBound(this.#startOf(startMs, 1)));
  }

  /** The start of the bucket that is `later` buckets after that of `timeMs`. */
  #startOf(timeMs: UnixMs, later: number): UnixMs {
    const { resolutionMs } = this.#spec;
    return (Math.floor(timeMs / resolutionMs) + later) * resolutionMs;
  }
}

/** The growth of one counter. */
export class CounterRing {
  readonly #frame: BucketFrame;

  static maxBytes(windowBuckets: number): number {
    return BucketFrame.maxBytes(windowBuckets, COLUMNS);
  }

  constructor(spec: WindowSpec) {
    this.#frame = new BucketFrame(spec, COLUMNS);
  }

  /** Whether an increment at this time would be accepted. */
  admits(timeMs: UnixMs): boolean {
    return this.#frame.isOpen(this.#frame.bucketOf(timeMs));
  }

  /** Adds the growth over a period that ends at `timeMs`. */
  add(timeMs: UnixMs, value: number, coveredMs: number): void {
    const slot = this.#frame.open(this.#frame.bucketOf(timeMs));
    this.#frame.set(GROWTH, slot, this.#frame.get(GROWTH, slot) + value);
    this.#frame.set(COVERED, slot, this.#frame.get(COVERED, slot) + coveredMs);
  }

  /** The sum of the increments that end in the buckets of a window, and the time that they cover. */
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

  /** Drops everything before a new container run, by whole buckets. */
  beginRun(startMs: UnixMs): void {
    this.#frame.dropBefore(this.#frame.bucketOf(startMs) + 1);
  }
}
