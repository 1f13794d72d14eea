// SPDX-License-Identifier: Apache-2.0
/** A gauge as detectors read it. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** Bytes, one value for each bucket. */
export type BucketValues = Float32Array | Float64Array;

/** One gauge in buckets of equal length; all arrays have `length` elements, oldest first. */
export interface BucketSeries {
  readonly length: number;
  /** Length of a bucket in ms, the policy's resolution. */
  readonly stepMs: number;
  /** Start of bucket 0; bucket `i` covers [startMs + i*stepMs, startMs + (i+1)*stepMs). */
  readonly startMs: UnixMs;
  /** Number of samples in each bucket; 0 is a gap, and then the other arrays hold NaN. */
  readonly count: BucketValues | Uint32Array;
  readonly min: BucketValues;
  readonly p30: BucketValues;
  readonly median: BucketValues;
  readonly max: BucketValues;
}

export interface GaugeView {
  readonly buckets: BucketSeries;
  /** Time of the newest accepted sample. */
  readonly newestSampleMs: UnixMs;
  readonly newestValue: number;
  /** Median interval between samples; NaN with fewer than three samples. */
  readonly sampleIntervalMs: number;
  /** Returns the time of the first sample in the bucket that starts then, if that is still known. */
  readonly firstSampleMs?: (bucketMs: UnixMs) => UnixMs | undefined;
  /** Accepted samples in the window. */
  readonly samples: number;
  /**
   * When two senders last contradicted each other, or the rate limit last dropped samples; missing: never. The samples
   * around that time cannot be trusted.
   */
  readonly contestedMs?: UnixMs;
}
