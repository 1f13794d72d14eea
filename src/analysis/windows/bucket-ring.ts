// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { BucketFrame, type WindowSpec } from '../core/bucket-frame.ts';

/** Buckets over which one increment is spread at most; the ring takes late samples for longer. */
const MOST_SPREAD = 8;

/** Requests of one container per bucket, at one resolution; a bucket without a report counts 0. */
export class RequestRing {
  readonly #frame: BucketFrame;

  constructor(spec: WindowSpec) {
    this.#frame = new BucketFrame(spec, 1);
  }

  /** Returns the most bytes that a ring of this window may hold. */
  static maxBytes(windowBuckets: number): number {
    return BucketFrame.maxBytes(windowBuckets, 1);
  }

  get windowBuckets(): number {
    return this.#frame.windowBuckets;
  }

  /** True when an increment of that time would be taken. */
  admits(timeMs: UnixMs): boolean {
    return this.#frame.isOpen(this.#frame.bucketOf(timeMs));
  }

  /**
   * Takes an increment that {@link admits} has let pass. It is spread evenly over the time since the
   * report before it, at most {@link MOST_SPREAD} buckets back: a reader that comes a moment late must not
   * look like a change of the load.
   * @param sinceMs time of the report before; `null`: none, and all of it counts at `timeMs`
   */
  add(timeMs: UnixMs, requests: number, sinceMs: UnixMs | null = null): void {
    const { stepMs } = this.#frame;
    const fromMs = Math.max(sinceMs ?? timeMs, timeMs - MOST_SPREAD * stepMs);
    const spanMs = timeMs - fromMs;
    const last = this.#frame.bucketOf(timeMs);
    if (!(spanMs > 0)) {
      this.#put(last, requests);
      return;
    }
    let left = requests;
    for (let bucket = this.#frame.bucketOf(fromMs); bucket < last; bucket += 1) {
      if (!this.#frame.isOpen(bucket)) continue;
      const partMs = (bucket + 1) * stepMs - Math.max(fromMs, bucket * stepMs);
      const part = (requests * partMs) / spanMs;
      this.#put(bucket, part);
      left -= part;
    }
    this.#put(last, left);
  }

  #put(bucket: number, requests: number): void {
    const slot = this.#frame.open(bucket);
    this.#frame.set(0, slot, this.#frame.get(0, slot) + requests);
  }

  /** Forgets the buckets that end at or before a time. */
  dropBefore(timeMs: UnixMs): void {
    this.#frame.dropBefore(this.#frame.bucketOf(timeMs));
  }

  /** Returns the newest buckets, or `null` when no increment ever came. */
  series(
    windowBuckets: number,
  ): { readonly startMs: UnixMs; readonly stepMs: number; readonly count: Float64Array } | null {
    const range = this.#frame.range(windowBuckets);
    if (range === null) return null;
    return {
      startMs: range.startMs,
      stepMs: this.#frame.stepMs,
      count: this.#frame.column(0, range),
    };
  }
}
