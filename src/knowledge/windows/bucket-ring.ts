// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import type { BucketSeries } from '../view.ts';
import { BucketFrame, OPEN_BUCKETS, type WindowSpec } from './bucket-frame.ts';
import { BucketSample, sampleCap } from './bucket-sample.ts';

const MIN = 0;
const P30 = 1;
const MEDIAN = 2;
const MAX = 3;
const COUNT = 4;
const GAUGE = { fills: [Number.NaN, Number.NaN, Number.NaN, Number.NaN, 0], Column: Float32Array };
const REQUESTS = { fills: [0], Column: Float64Array };

/** Buckets of one gauge at one resolution: exact count, min and max; percentiles as `BucketSample` says. */
export class GaugeRing {
  readonly #frame: BucketFrame<Float32Array<ArrayBuffer>>;
  /** Those of the open buckets that have more than one sample. */
  #samples: readonly BucketSample[] = [];
  readonly #openBuckets: number;

  constructor(spec: WindowSpec, openBuckets: number = OPEN_BUCKETS) {
    this.#frame = new BucketFrame(spec, GAUGE, openBuckets);
    this.#openBuckets = openBuckets;
  }

  /** Returns the most bytes that a ring of this window may hold. */
  static maxBytes(windowBuckets: number, openBuckets: number = OPEN_BUCKETS): number {
    return (
      BucketFrame.maxBytes(windowBuckets, GAUGE.fills.length, Float32Array.BYTES_PER_ELEMENT) +
      Math.min(openBuckets, windowBuckets) * sampleCap(openBuckets) * 8
    );
  }

  get windowBuckets(): number {
    return this.#frame.windowBuckets;
  }

  /** True when a sample of that time would be taken. */
  admits(timeMs: UnixMs): boolean {
    return this.#frame.isOpen(this.#frame.bucketOf(timeMs));
  }

  /** Takes a sample that {@link admits} has let pass. */
  add(timeMs: UnixMs, value: number): void {
    const frame = this.#frame;
    const bucket = frame.bucketOf(timeMs);
    const slot = frame.open(bucket);
    const count = frame.get(COUNT, slot);
    frame.set(COUNT, slot, count + 1);
    if (count === 0) {
      // Most buckets of the finest window hold one sample: it needs nothing beside the frame.
      for (let index = MIN; index <= MAX; index += 1) frame.set(index, slot, value);
      return;
    }
    this.#sampleOf(bucket, frame.get(MIN, slot)).add(value);
    frame.set(MIN, slot, Math.min(frame.get(MIN, slot), value));
    frame.set(MAX, slot, Math.max(frame.get(MAX, slot), value));
  }

  /** Makes room in an empty ring for samples that span a time. */
  reserve(spanMs: number): void {
    this.#frame.reserve(Math.ceil(spanMs / this.#frame.stepMs));
  }

  /**
   * Returns the newest `windowBuckets` buckets, or `null` when there are none. The arrays are windows
   * into the ring, valid until the next sample.
   */
  series(windowBuckets: number): BucketSeries | null {
    for (const sample of this.#samples) if (sample.isDirty) this.#settle(sample);
    const range = this.#frame.range(windowBuckets);
    if (range === null) return null;
    const { from, to, startMs } = range;
    const column = (index: number): Float32Array => this.#frame.column(index, range);
    return {
      length: to - from,
      stepMs: this.#frame.stepMs,
      startMs,
      count: column(COUNT),
      min: column(MIN),
      p30: column(P30),
      median: column(MEDIAN),
      max: column(MAX),
    };
  }

  /** `first`: the value that the bucket holds already, if it is its only one. */
  #sampleOf(bucket: number, first: number): BucketSample {
    const present = this.#samples.find((each) => each.bucket === bucket);
    if (present !== undefined) return present;
    const sample = new BucketSample(bucket, sampleCap(this.#openBuckets));
    sample.add(first);
    const isClosed = (each: BucketSample): boolean => !this.#frame.isOpen(each.bucket);
    for (const each of this.#samples) if (isClosed(each) && each.isDirty) this.#settle(each);
    this.#samples = this.#samples.filter((each) => !isClosed(each)).concat(sample);
    return sample;
  }

  #settle(sample: BucketSample): void {
    const { p30, median } = sample.percentiles();
    if (!this.#frame.holds(sample.bucket)) return;
    const slot = this.#frame.slotOf(sample.bucket);
    this.#frame.set(P30, slot, p30);
    this.#frame.set(MEDIAN, slot, median);
  }
}

/** Buckets over which one increment is spread at most; the ring takes late samples for longer. */
const MOST_SPREAD = 8;

/** Requests of one container per bucket, at one resolution; a bucket without a report counts 0. */
export class RequestRing {
  readonly #frame: BucketFrame;

  constructor(spec: WindowSpec) {
    this.#frame = new BucketFrame(spec, REQUESTS);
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
