// SPDX-License-Identifier: Apache-2.0
/**
 * The buckets of a gauge at one resolution. A sample is stored once: first among the recent raw samples, where late
 * ones can still be inserted, then in its bucket. Reads combine both.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import { BucketSample, STATISTICS, sampleCap } from './bucket-sample.ts';
import { PackedBuckets, type TakeBucket } from './packed-buckets.ts';
import type { RawSamples } from './raw-samples.ts';

/** A window, and how many of its buckets still accept samples. */
export interface WindowLayout extends WindowSpec {
  readonly open: number;
}

/** Buckets of the samples that were evicted from the recent ones, which happens in time order. */
export class PastBuckets {
  readonly window: WindowLayout;
  readonly #closed = new PackedBuckets();
  readonly #newest: BucketSample;

  constructor(window: WindowLayout) {
    this.window = window;
    this.#newest = new BucketSample(sampleCap(window.open));
  }

  static maxBytes({ windowBuckets, open }: WindowLayout): number {
    return PackedBuckets.maxBytes(windowBuckets) + sampleCap(open) * Float64Array.BYTES_PER_ELEMENT;
  }

  /** Adds a sample that is newer than all others, to the window that begins at `startMs`. */
  add(timeMs: UnixMs, value: number, startMs: UnixMs): void {
    const { resolutionMs } = this.window;
    const bucket = Math.floor(timeMs / resolutionMs);
    const newest = this.#newest;
    if (newest.endsBefore(bucket)) {
      this.#closed.dropBefore(startMs / resolutionMs);
      this.#closed.push(newest.bucket, newest.count, newest.statistics());
    }
    newest.add(bucket, value);
  }

  /** Calls `take` with each closed bucket. @returns a copy of the newest, to which recent samples can be added */
  replay(take: TakeBucket): BucketSample {
    this.#closed.unpack(take);
    return this.#newest.copy();
  }
}

/** Arranges buckets in columns for a detector, starting at the window's first bucket with a sample. */
class Columns {
  #first: number;
  #length: number;
  /** All columns in one array, the counts last: each typed array has the overhead of fifty values. */
  #cells: Float32Array | null = null;

  constructor(first: number, newest: number) {
    this.#first = first;
    this.#length = newest - first + 1;
  }

  readonly take: TakeBucket = (bucket, count, statistics) => {
    if (bucket < this.#first) return;
    if (this.#cells === null) {
      this.#length -= bucket - this.#first;
      this.#first = bucket;
      this.#cells = new Float32Array((STATISTICS + 1) * this.#length);
      this.#cells.fill(Number.NaN, 0, STATISTICS * this.#length);
    }
    const slot = bucket - this.#first;
    for (let column = 0; column < STATISTICS; column += 1) {
      this.#cells[column * this.#length + slot] = statistics[column] as number;
    }
    this.#cells[STATISTICS * this.#length + slot] = count;
  };

  series(stepMs: number): BucketSeries | null {
    const [cells, length] = [this.#cells, this.#length];
    if (cells === null) return null;
    const column = (index: number) => cells.subarray(index * length, (index + 1) * length);
    return {
      length,
      stepMs,
      startMs: this.#first * stepMs,
      count: column(STATISTICS),
      min: column(0),
      p30: column(1),
      median: column(2),
      max: column(3),
    };
  }
}

/** Returns the newest buckets, without one that has lost samples to eviction; `null`: there are none. */
export const newestBuckets = (
  raw: RawSamples,
  past: PastBuckets | null,
  { resolutionMs, windowBuckets, open }: WindowLayout,
): BucketSeries | null => {
  const newest = Math.floor(raw.newestMs / resolutionMs);
  const lostMs = past === null ? raw.completeAfterMs : Number.NEGATIVE_INFINITY;
  const first = Math.max(newest - windowBuckets, Math.floor(lostMs / resolutionMs)) + 1;
  const columns = new Columns(first, newest);
  const sample = past?.replay(columns.take) ?? new BucketSample(sampleCap(open));
  const close = (): void => columns.take(sample.bucket, sample.count, sample.statistics());
  raw.forEachRecent((timeMs, value) => {
    const bucket = Math.floor(timeMs / resolutionMs);
    if (sample.endsBefore(bucket)) close();
    sample.add(bucket, value);
  }, first * resolutionMs);
  if (sample.count > 0) close();
  return columns.series(resolutionMs);
};
