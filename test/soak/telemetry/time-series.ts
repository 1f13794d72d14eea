// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../src/base/domain/runtime/clock.ts';

/** Prometheus repeats the last sample of a series for this long, unless it was marked stale. */
const LOOKBACK_MS = 300_000;

/** The labels of a series, without its name. */
export type Labels = Readonly<Record<string, string>>;

/** The samples of one series. */
export class TimeSeries {
  readonly labels: Labels;
  readonly #timesMs: UnixMs[] = [];
  /** `NaN` is the staleness marker. */
  readonly #values: number[] = [];

  constructor(labels: Labels) {
    this.labels = labels;
  }

  /** Adds a sample. Like Prometheus, it drops one that is not newer than the last. */
  append(timeMs: UnixMs, value: number): void {
    const wholeMs = Math.round(timeMs);
    if (wholeMs <= (this.#timesMs.at(-1) ?? -1)) return;
    this.#timesMs.push(wholeMs);
    this.#values.push(value);
  }

  /** Marks the series stale, as Prometheus does when a scrape fails or its target goes. */
  end(timeMs: UnixMs): void {
    this.append(timeMs, Number.NaN);
  }

  /** The value at a time; `NaN`: the series is absent. */
  valueAt(atMs: UnixMs): number {
    const at = this.#indexAt(atMs);
    const isRecent = at >= 0 && atMs - (this.#timesMs[at] ?? 0) <= LOOKBACK_MS;
    return isRecent ? (this.#values[at] ?? Number.NaN) : Number.NaN;
  }

  /** PromQL's `timestamp`, in seconds; `NaN`: the series is absent. */
  timestampAt(atMs: UnixMs): number {
    if (Number.isNaN(this.valueAt(atMs))) return Number.NaN;
    return (this.#timesMs[this.#indexAt(atMs)] ?? 0) / 1_000;
  }

  /** PromQL's `increase`, with its extrapolation; `NaN`: the window has fewer than two samples. */
  increaseAt(atMs: UnixMs, windowMs: number): number {
    let [count, growth, first, last, firstMs, lastMs] = [0, 0, 0, 0, 0, 0];
    const end = this.#indexAt(atMs);
    for (let at = this.#indexAt(atMs - windowMs - 1) + 1; at <= end; at += 1) {
      const value = this.#values[at] ?? 0;
      if (Number.isNaN(value)) continue;
      lastMs = this.#timesMs[at] ?? 0;
      if (count === 0) [first, firstMs] = [value, lastMs];
      else growth += value < last ? value : value - last;
      last = value;
      count += 1;
    }
    if (count < 2) return Number.NaN;
    const sampledMs = lastMs - firstMs;
    const stepMs = sampledMs / (count - 1);
    const reach = (ms: number): number => (ms < 1.1 * stepMs ? ms : stepMs / 2);
    const toZeroMs = growth > 0 ? (sampledMs * first) / growth : Number.POSITIVE_INFINITY;
    const beforeMs = reach(Math.min(toZeroMs, firstMs - atMs + windowMs));
    return (growth * (sampledMs + beforeMs + reach(atMs - lastMs))) / sampledMs;
  }

  /** PromQL's `resets`; `NaN`: the window has no sample. */
  resetsAt(atMs: UnixMs, windowMs: number): number {
    const values = this.#valuesIn(atMs, windowMs);
    if (values.length === 0) return Number.NaN;
    return values.filter((value, at) => value < (values[at - 1] ?? value)).length;
  }

  /** PromQL's `min_over_time`; `NaN`: the window has no sample. */
  minAt(atMs: UnixMs, windowMs: number): number {
    const values = this.#valuesIn(atMs, windowMs);
    return values.length === 0 ? Number.NaN : Math.min(...values);
  }

  #valuesIn(atMs: UnixMs, windowMs: number): readonly number[] {
    return this.#values
      .slice(this.#indexAt(atMs - windowMs - 1) + 1, this.#indexAt(atMs) + 1)
      .filter((value) => !Number.isNaN(value));
  }

  /** The index of the last sample up to a time, or -1. */
  #indexAt(atMs: UnixMs): number {
    let [low, high] = [0, this.#timesMs.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#timesMs[middle] ?? 0) <= atMs) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
