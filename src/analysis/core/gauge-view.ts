// SPDX-License-Identifier: Apache-2.0
/** A gauge as detectors read it. */
import type { UnixMs } from '../../base/domain/clock.ts';

/** Bytes, one figure for each bucket. */
export type Figures = Float32Array | Float64Array;

/** One gauge in buckets of equal length; all arrays have `length` elements, oldest first. */
export interface BucketSeries {
  readonly length: number;
  /** Length of a bucket in ms, the policy's resolution. */
  readonly stepMs: number;
  /** Start of bucket 0; bucket `i` covers [startMs + i*stepMs, startMs + (i+1)*stepMs). */
  readonly startMs: UnixMs;
  /** Number of samples in each bucket; 0 is a gap, and then the other arrays hold NaN. */
  readonly count: Figures | Uint32Array;
  readonly min: Figures;
  readonly p30: Figures;
  readonly median: Figures;
  readonly max: Figures;
}

/** A gauge with what is known of its sampling. */
export interface GaugeView {
  readonly buckets: BucketSeries;
  /** Time of the newest accepted sample. */
  readonly newestSampleMs: UnixMs;
  readonly newestValue: number;
  /** Median distance between successive samples in ms; NaN below three samples. */
  readonly sampleIntervalMs: number;
  /** Accepted samples in the window. */
  readonly samples: number;
  /**
   * When it was last seen that two senders speak for this gauge and contradict each other, or that
   * samples were dropped because there were too many; missing: never. Nobody knows then which are true.
   */
  readonly contestedMs?: UnixMs;
}
