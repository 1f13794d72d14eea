// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { quantile } from '../../theory/series/quantile.ts';
import { OPEN_BUCKETS, type WindowSpec } from '../core/bucket-frame.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { newestBuckets, PastBuckets, type WindowLayout } from './gauge-buckets.ts';
import { RawSamples, type SampleOutcome } from './raw-samples.ts';
import { GaugeOwner } from './sender-conflicts.ts';

/** Window lengths in buckets by resolution in ms, as the detectors of one container need them. */
export type WindowSpecs = ReadonlyMap<number, number>;

/** How far back the longest window reaches. */
export const retentionMs = (specs: WindowSpecs): number => {
  let longest = 0;
  // Runs for every sample, and iterating over entries allocates.
  for (const resolutionMs of specs.keys())
    longest = Math.max(longest, resolutionMs * (specs.get(resolutionMs) ?? 0));
  return longest;
};

/** A retry after an outage may arrive this much later than its successors. */
const LATENESS_MS = 300_000;

/**
 * How many buckets of a window accept samples. A sample enters all windows or none, so the coarser ones only need to
 * stay open as long as the finest.
 */
const openBuckets = (specs: WindowSpecs, resolutionMs: number): number => {
  const finestMs = Math.min(...specs.keys());
  const openMs = Math.max(LATENESS_MS, OPEN_BUCKETS * finestMs);
  return Math.min(2 * OPEN_BUCKETS, Math.ceil(openMs / resolutionMs) + 1);
};

/** The windows as a list, shared by all containers with the same specs. */
const layoutOf = oncePer((specs: WindowSpecs): readonly WindowLayout[] =>
  [...specs].map(([resolutionMs, windowBuckets]) => ({
    resolutionMs,
    windowBuckets,
    open: openBuckets(specs, resolutionMs),
  })),
);

/** The start of a window of `buckets` buckets whose newest covers `timeMs`. */
const startOf = (buckets: number, resolutionMs: number, timeMs: UnixMs): UnixMs =>
  (Math.floor(timeMs / resolutionMs) - buckets + 1) * resolutionMs;

/**
 * One gauge of one container: raw samples, and buckets for each resolution. Buckets are stored only for the time that
 * the recent raw samples no longer cover, so at typical intervals the finest window needs none.
 */
export class GaugeSeries {
  readonly #raw: RawSamples;
  readonly #owner = new GaugeOwner();
  #windows: readonly WindowLayout[] = [];
  /** Parallel to `#windows`; `null`: not stored. */
  #past: (PastBuckets | null)[] = [];

  constructor(specs: WindowSpecs) {
    this.#raw = new RawSamples(retentionMs(specs));
    this.adopt(specs);
  }

  static maxBytes(specs: WindowSpecs): number {
    let bytes = RawSamples.maxBytes;
    for (const window of layoutOf(specs)) bytes += PastBuckets.maxBytes(window);
    return bytes;
  }

  /** Keeps the windows that stay the same, drops the others, and fills new ones from raw samples. */
  adopt(specs: WindowSpecs): void {
    this.#raw.retain(retentionMs(specs));
    const windows = layoutOf(specs);
    this.#past = windows.map(({ resolutionMs, windowBuckets }) => {
      const past = this.#past[this.#indexOf(resolutionMs)];
      return past?.window.windowBuckets === windowBuckets ? past : null;
    });
    this.#windows = windows;
  }

  /**
   * Adds a sample to all windows or to none: an out-of-order sample must still fit into the raw samples and into an
   * open bucket at every resolution. Senders are never mixed. A repeated value only keeps the series fresh.
   */
  add(
    timeMs: UnixMs,
    value: number,
    sender?: string,
    isUnattributed?: boolean,
  ): SampleOutcome | 'rival' {
    const sample = { timeMs, value, sender, isUnattributed };
    const last = {
      timeMs: this.#raw.lastSeenMs,
      value: this.#raw.newestValue,
      intervalMs: () => this.#raw.intervalMs(),
    };
    if (!this.#owner.admits(sample, last)) return 'rival';
    const outcome = this.#raw.outcomeOf(timeMs, value);
    if (outcome !== 'accepted') return outcome;
    if (this.#isLate(timeMs)) return 'late';
    if (this.#raw.isRepeat(timeMs, value)) {
      this.#raw.hold(timeMs);
    } else {
      const evicted = this.#raw.evictedBy(timeMs, value);
      if (evicted !== null)
        this.#keep(evicted[0], evicted[1], Math.max(timeMs, this.#raw.newestMs));
      this.#raw.add(timeMs, value);
    }
    this.#owner.record(sample);
    return 'accepted';
  }

  /** Drops everything before the start of a new container run. */
  beginRun(startMs: UnixMs): void {
    this.#owner.forget();
    this.#raw.dropBefore(startMs);
    this.#past.fill(null);
  }

  /** `null`: there is no sample. */
  view(spec: WindowSpec): GaugeView | null {
    const index = this.#indexOf(spec.resolutionMs);
    const window = this.#windows[index];
    if (window === undefined || this.#raw.isEmpty) return null;
    const windowBuckets = Math.min(window.windowBuckets, spec.windowBuckets);
    const buckets = newestBuckets(this.#raw, this.#past[index] ?? null, {
      ...window,
      windowBuckets,
    });
    if (buckets === null) return null;
    let samples = 0;
    for (let at = 0; at < buckets.length; at += 1) samples += buckets.count[at] as number;
    return {
      buckets,
      newestSampleMs: this.#raw.lastSeenMs,
      newestValue: this.#raw.newestValue,
      sampleIntervalMs: this.#raw.intervalMs(),
      firstSampleMs: (bucketMs) => this.#raw.firstMsIn(bucketMs, bucketMs + buckets.stepMs),
      samples,
      ...(this.#owner.contestedMs !== null && { contestedMs: this.#owner.contestedMs }),
    };
  }

  /** Includes repeated samples; -Infinity: there is none. */
  get newestSampleMs(): UnixMs {
    return this.#raw.lastSeenMs;
  }

  get newestValue(): number | undefined {
    return this.#raw.isEmpty ? undefined : this.#raw.newestValue;
  }

  /** See `RawSamples.at`. */
  at(timeMs: UnixMs): number | null {
    return this.#raw.at(timeMs);
  }

  /** Summarizes the stored samples after a time; `null`: there are none. */
  since(sinceMs: UnixMs): {
    readonly count: number;
    readonly newestMs: UnixMs;
    readonly newestValue: number;
    readonly floorBytes: number;
    readonly floorMs: UnixMs;
  } | null {
    const [timesMs, values]: [UnixMs[], number[]] = [[], []];
    this.#raw.forEachAfter(sinceMs, (timeMs, value) => {
      timesMs.push(timeMs);
      values.push(value);
    });
    if (values.length === 0) return null;
    return {
      count: values.length,
      newestMs: this.#raw.lastSeenMs,
      newestValue: this.#raw.newestValue,
      floorBytes: quantile(Float64Array.from(values), 0.3),
      floorMs: quantile(Float64Array.from(timesMs), 0.3),
    };
  }

  #indexOf(resolutionMs: number): number {
    return this.#windows.findIndex((each) => each.resolutionMs === resolutionMs);
  }

  #isLate(timeMs: UnixMs): boolean {
    const { newestMs } = this.#raw;
    return (
      timeMs < newestMs &&
      this.#windows.some(
        ({ open, windowBuckets, resolutionMs }) =>
          timeMs < startOf(Math.min(open, windowBuckets), resolutionMs, newestMs),
      )
    );
  }

  /** Adds a sample that is evicted from the recent ones to each window that reaches back to it. */
  #keep(timeMs: UnixMs, value: number, newestMs: UnixMs): void {
    for (const [index, window] of this.#windows.entries()) {
      const startMs = startOf(window.windowBuckets, window.resolutionMs, newestMs);
      // A window must start with a complete bucket: one from which nothing was evicted before.
      const beginsBucket = timeMs >= startOf(0, window.resolutionMs, this.#raw.completeAfterMs);
      if (timeMs < startMs) this.#past[index] = null;
      else if (beginsBucket) this.#past[index] ??= new PastBuckets(window);
      this.#past[index]?.add(timeMs, value, startMs);
    }
  }
}
