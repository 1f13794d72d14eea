// SPDX-License-Identifier: Apache-2.0
/**
 * The buckets of a gauge at one resolution. A sample is kept once: first among the recent raw ones, where those that
 * come late find their place, then in its bucket. Whoever looks gets both put together.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BucketSeries } from '../core/gauge-view.ts';
import { BucketSample, FIGURES, sampleCap } from './bucket-sample.ts';
import { PackedBuckets, type TakeBucket } from './packed-buckets.ts';
import type { RawSamples } from './raw-samples.ts';

/** A window with how many of its buckets take samples. */
export interface Layout extends WindowSpec {
  readonly open: number;
}

/** Buckets of the samples that have left the recent ones, which they do in the order of time. */
export class PastBuckets {
  readonly window: Layout;
  readonly #closed = new PackedBuckets();
  readonly #newest: BucketSample;

  constructor(window: Layout) {
    this.window = window;
    this.#newest = new BucketSample(sampleCap(window.open));
  }

  /** Returns the most bytes that those of a window may hold. */
  static maxBytes({ windowBuckets, open }: Layout): number {
    return PackedBuckets.maxBytes(windowBuckets) + sampleCap(open) * Float64Array.BYTES_PER_ELEMENT;
  }

  /** Takes a sample that is newer than all others, inside the window that begins at `startMs`. */
  add(timeMs: UnixMs, value: number, startMs: UnixMs): void {
    const { resolutionMs } = this.window;
    const bucket = Math.floor(timeMs / resolutionMs);
    const newest = this.#newest;
    if (newest.endsBefore(bucket)) {
      this.#closed.dropBefore(startMs / resolutionMs);
      this.#closed.push(newest.bucket, newest.count, newest.figures());
    }
    newest.add(bucket, value);
  }

  /** Calls `take` with each closed bucket. @returns a copy of the newest, for recent samples to go on with */
  replay(take: TakeBucket): BucketSample {
    this.#closed.unpack(take);
    return this.#newest.copy();
  }
}

/** Lays buckets out as a detector reads them, from the first of a window that holds a sample. */
class Columns {
  #first: number;
  #length: number;
  /** One column behind the other, the counts last: each array takes as much memory as fifty figures. */
  #cells: Float32Array | null = null;

  constructor(first: number, newest: number) {
    this.#first = first;
    this.#length = newest - first + 1;
  }

  readonly take: TakeBucket = (bucket, count, figures) => {
    if (bucket < this.#first) return;
    if (this.#cells === null) {
      this.#length -= bucket - this.#first;
      this.#first = bucket;
      this.#cells = new Float32Array((FIGURES + 1) * this.#length);
      this.#cells.fill(Number.NaN, 0, FIGURES * this.#length);
    }
    const slot = bucket - this.#first;
    for (let column = 0; column < FIGURES; column += 1) {
      this.#cells[column * this.#length + slot] = figures[column] as number;
    }
    this.#cells[FIGURES * this.#length + slot] = count;
  };

  series(stepMs: number): BucketSeries | null {
    const [cells, length] = [this.#cells, this.#length];
    if (cells === null) return null;
    const column = (index: number) => cells.subarray(index * length, (index + 1) * length);
    return {
      length,
      stepMs,
      startMs: this.#first * stepMs,
      count: column(FIGURES),
      min: column(0),
      p30: column(1),
      median: column(2),
      max: column(3),
    };
  }
}

/** Returns the newest buckets, but never one of which only a part is left; `null`: there are none. */
export const newestBuckets = (
  raw: RawSamples,
  past: PastBuckets | null,
  { resolutionMs, windowBuckets, open }: Layout,
): BucketSeries | null => {
  const newest = Math.floor(raw.newestMs / resolutionMs);
  const lostMs = past === null ? raw.completeAfterMs : Number.NEGATIVE_INFINITY;
  const first = Math.max(newest - windowBuckets, Math.floor(lostMs / resolutionMs)) + 1;
  const columns = new Columns(first, newest);
  const sample = past?.replay(columns.take) ?? new BucketSample(sampleCap(open));
  const close = (): void => columns.take(sample.bucket, sample.count, sample.figures());
  raw.forEachRecent((timeMs, value) => {
    const bucket = Math.floor(timeMs / resolutionMs);
    if (sample.endsBefore(bucket)) close();
    sample.add(bucket, value);
  }, first * resolutionMs);
  if (sample.count > 0) close();
  return columns.series(resolutionMs);
};
