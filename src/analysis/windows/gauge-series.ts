// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { quantile } from '../../theory/series/quantile.ts';
import { OPEN_BUCKETS, type WindowSpec } from '../core/bucket-frame.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import { type Layout, newestBuckets, PastBuckets } from './gauge-buckets.ts';
import { RawSamples, type SampleFate } from './raw-samples.ts';
import { Speaker } from './sender-conflicts.ts';

/** Window lengths by resolution in ms: what the bound detectors want of one container. */
export type WindowSpecs = ReadonlyMap<number, number>;

/** How far back the longest of the windows reaches, in ms. */
export const retentionMs = (specs: WindowSpecs): number => {
  let longest = 0;
  for (const [resolutionMs, windowBuckets] of specs) {
    longest = Math.max(longest, resolutionMs * windowBuckets);
  }
  return longest;
};

/** What a sender sends again after an outage comes this much later than its successors, in ms. */
const LATENESS_MS = 300_000;

/**
 * How many buckets of a window take samples. A sample enters all windows or none, so the coarser ones need
 * no more than cover the time for which the finest is open.
 */
const openBuckets = (specs: WindowSpecs, resolutionMs: number): number => {
  const finestMs = Math.min(...specs.keys());
  const openMs = Math.max(LATENESS_MS, OPEN_BUCKETS * finestMs);
  return Math.min(2 * OPEN_BUCKETS, Math.ceil(openMs / resolutionMs) + 1);
};

const layouts = new WeakMap<WindowSpecs, readonly Layout[]>();

/** The windows as a list, which all containers with these share. */
const layoutOf = (specs: WindowSpecs): readonly Layout[] => {
  const layout =
    layouts.get(specs) ??
    [...specs].map(([resolutionMs, windowBuckets]) => {
      return { resolutionMs, windowBuckets, open: openBuckets(specs, resolutionMs) };
    });
  layouts.set(specs, layout);
  return layout;
};

/** When the oldest of so many buckets begins, of which the newest covers a time. */
const startOf = (buckets: number, resolutionMs: number, timeMs: UnixMs): UnixMs =>
  (Math.floor(timeMs / resolutionMs) - buckets + 1) * resolutionMs;

/**
 * One gauge of one container: raw samples, and buckets for each resolution. Buckets are kept only of what the
 * recent raw samples no longer cover. At the usual intervals that spares the finest window for good.
 */
export class GaugeSeries {
  readonly #raw: RawSamples;
  readonly #speaker = new Speaker();
  #windows: readonly Layout[] = [];
  /** As the windows; `null`: not kept. */
  #past: (PastBuckets | null)[] = [];

  constructor(specs: WindowSpecs) {
    this.#raw = new RawSamples(retentionMs(specs));
    this.adopt(specs);
  }

  /** Returns the most bytes that a series with these windows may hold. */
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
   * Takes a sample in, everywhere or nowhere: an out-of-order one must still fit into the raw samples
   * and into a bucket that is open at every resolution. Samples of two senders are never mixed. A
   * repeated value is no new sample: it only keeps the series fresh.
   */
  add(timeMs: UnixMs, value: number, sender?: string): SampleFate | 'rival' {
    const last = {
      timeMs: this.#raw.lastHeardMs,
      value: this.#raw.newestValue,
      intervalMs: () => this.#raw.intervalMs(),
    };
    if (!this.#speaker.admits({ timeMs, value, sender }, last)) return 'rival';
    const fate = this.#raw.fateOf(timeMs, value);
    if (fate !== 'accepted') return fate;
    if (this.#isLate(timeMs)) return 'late';
    if (this.#raw.isRepeat(timeMs, value)) {
      this.#raw.hold(timeMs);
    } else {
      const leaving = this.#raw.leavingFor(timeMs, value);
      if (leaving !== null)
        this.#keep(leaving[0], leaving[1], Math.max(timeMs, this.#raw.newestMs));
      this.#raw.add(timeMs, value);
    }
    this.#speaker.spoke(timeMs, sender);
    return 'accepted';
  }

  /** Forgets what came before a time: the container's new life starts there. */
  beginLife(startMs: UnixMs): void {
    this.#speaker.forget();
    this.#raw.dropBefore(startMs);
    this.#past.fill(null);
  }

  /** Returns what a detector may see, or `null` when there is no sample. */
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
      newestSampleMs: this.#raw.lastHeardMs,
      newestValue: this.#raw.newestValue,
      sampleIntervalMs: this.#raw.intervalMs(),
      samples,
      ...(this.#speaker.contestedMs !== null && { contestedMs: this.#speaker.contestedMs }),
    };
  }

  /** When its newest sample was taken, a repeated one too; -Infinity: it has none. */
  get newestSampleMs(): UnixMs {
    return this.#raw.lastHeardMs;
  }

  /** Returns the value at a time, as `RawSamples.at` says. */
  at(timeMs: UnixMs): number | null {
    return this.#raw.at(timeMs);
  }

  /** Sums up the kept samples newer than a time; `null` when there is none. */
  since(sinceMs: UnixMs): {
    readonly count: number;
    readonly newestMs: UnixMs;
    readonly newestValue: number;
    readonly floorBytes: number;
  } | null {
    const values: number[] = [];
    this.#raw.forEachAfter(sinceMs, (_, value) => values.push(value));
    if (values.length === 0) return null;
    return {
      count: values.length,
      newestMs: this.#raw.lastHeardMs,
      newestValue: this.#raw.newestValue,
      floorBytes: quantile(Float64Array.from(values), 0.3),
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

  /** Puts a sample that leaves the recent ones into each window that reaches back to it. */
  #keep(timeMs: UnixMs, value: number, newestMs: UnixMs): void {
    for (const [index, window] of this.#windows.entries()) {
      const startMs = startOf(window.windowBuckets, window.resolutionMs, newestMs);
      // A window begins with a bucket of which nothing has left before.
      const beginsBucket = timeMs >= startOf(0, window.resolutionMs, this.#raw.completeAfterMs);
      if (timeMs < startMs) this.#past[index] = null;
      else if (beginsBucket) this.#past[index] ??= new PastBuckets(window);
      this.#past[index]?.add(timeMs, value, startMs);
    }
  }
}
