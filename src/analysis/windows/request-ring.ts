// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { BucketFrame, type WindowSpec } from '../core/bucket-frame.ts';

/** An increment is spread over at most this many buckets. The ring accepts late samples for longer. */
const MAX_SPREAD = 8;

/** Requests of one container per bucket, at one resolution; a bucket without a report counts 0. */
export class RequestRing {
  readonly #frame: BucketFrame;

  constructor(spec: WindowSpec) {
    this.#frame = new BucketFrame(spec, 1);
  }

  static maxBytes(windowBuckets: number): number {
    return BucketFrame.maxBytes(windowBuckets, 1);
  }

  get windowBuckets(): number {
    return this.#frame.windowBuckets;
  }

  /** Whether an increment at this time would be accepted. */
  admits(timeMs: UnixMs): boolean {
    return this.#frame.isOpen(this.#frame.bucketOf(timeMs));
  }

  /**
   * Adds an increment that {@link admits} has accepted. It is spread evenly over the time since the previous report, at
   * most {@link MAX_SPREAD} buckets back, so that a slightly late export does not look like a change in load.
   * @param sinceMs time of the previous report; `null`: there is none, and everything counts at `timeMs`
   */
  add(timeMs: UnixMs, requests: number, sinceMs: UnixMs | null = null): void {
    const { stepMs } = this.#frame;
    const fromMs = Math.max(sinceMs ?? timeMs, timeMs - MAX_SPREAD * stepMs);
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

  dropBefore(timeMs: UnixMs): void {
    this.#frame.dropBefore(this.#frame.bucketOf(timeMs));
  }

  /** Returns the newest buckets; `null`: there was never an increment. */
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
