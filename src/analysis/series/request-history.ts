// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../domain/clock.ts';
import { REQUEST_STEP_MS, type Series, timesOf } from '../../domain/series.ts';
import type { Tally } from '../histograms/tally.ts';
import type { Slice } from '../requests/traffic/slices.ts';
import { SliceReader } from '../symptoms/slice-reader.ts';
import { P95 } from '../symptoms/statistics.ts';

/** Steps that are kept: 30 minutes. */
const KEPT = 180;

/** Sums of the requests that ended in one step. Each quantity has the number of requests that report it. */
const SUMS = { calls: 0, withStatus: 1, errors: 2, timed: 3, latencyMs: 4 } as const;
const WIDTH = Object.keys(SUMS).length;

const sumsOf = (requests: Tally): readonly number[] => {
  const { calls, errors, tellsErrors, isTimed } = requests;
  const p95Ms = isTimed ? P95.shownMs(requests) : null;
  return [calls, tellsErrors ? calls : 0, errors, p95Ms === null ? 0 : calls, calls * (p95Ms ?? 0)];
};

/** Rate, errors and latency of one workload over the last half hour, in 5 KiB. */
export class RequestHistory {
  readonly #reader = new SliceReader();
  /** Number of the step in each slot. */
  readonly #steps = new Uint32Array(KEPT);
  readonly #sums = new Float32Array(KEPT * WIDTH);
  /** The period whose requests have all been reported. A step at its edge would look like a drop. */
  #completeFromMs: UnixMs = Number.POSITIVE_INFINITY;
  #completeUntilMs: UnixMs = 0;

  /** Adds the slices that are new. */
  add(slices: readonly Slice[], nowMs: UnixMs): void {
    for (const slice of this.#reader.next(slices, nowMs)) {
      const { fromMs, toMs, lengthMs, whole } = slice;
      if (!(fromMs <= toMs && toMs - fromMs < KEPT * REQUEST_STEP_MS)) continue;
      this.#completeFromMs = Math.min(this.#completeFromMs, fromMs);
      this.#completeUntilMs = toMs - lengthMs;
      const sums = sumsOf(whole);
      for (
        let step = Math.floor(fromMs / REQUEST_STEP_MS);
        step * REQUEST_STEP_MS <= toMs;
        step++
      ) {
        const startMs = step * REQUEST_STEP_MS;
        const overlapMs = Math.min(toMs, startMs + REQUEST_STEP_MS) - Math.max(fromMs, startMs);
        this.#addTo(step, sums, toMs > fromMs ? overlapMs / (toMs - fromMs) : 1);
      }
    }
  }

  /** The latency of a step is the mean of its slices' percentiles, weighted by their requests. */
  series(nowMs: UnixMs): Series {
    const fromMs = (Math.floor(nowMs / REQUEST_STEP_MS) - KEPT + 1) * REQUEST_STEP_MS;
    const grid = { fromMs, stepMs: REQUEST_STEP_MS, points: KEPT };
    const offsets = timesOf(grid).map((timeMs) => {
      const step = timeMs / REQUEST_STEP_MS;
      const isComplete =
        timeMs >= this.#completeFromMs && timeMs + REQUEST_STEP_MS <= this.#completeUntilMs;
      return isComplete && this.#steps[step % KEPT] === step ? (step % KEPT) * WIDTH : null;
    });
    const ratios = (sum: number, divisor: (offset: number) => number) =>
      offsets.map((offset) =>
        offset === null || divisor(offset) === 0 ? null : this.#at(offset + sum) / divisor(offset),
      );
    return {
      ...grid,
      lines: [
        { quantity: 'rate', values: ratios(SUMS.calls, () => REQUEST_STEP_MS / 1_000) },
        { quantity: 'errors', values: ratios(SUMS.errors, (at) => this.#at(at + SUMS.withStatus)) },
        { quantity: 'latency', values: ratios(SUMS.latencyMs, (at) => this.#at(at + SUMS.timed)) },
      ],
    };
  }

  #at(index: number): number {
    return this.#sums[index] ?? 0;
  }

  #addTo(step: number, sums: readonly number[], share: number): void {
    const offset = (step % KEPT) * WIDTH;
    if (this.#steps[step % KEPT] !== step) this.#sums.fill(0, offset, offset + WIDTH);
    this.#steps[step % KEPT] = step;
    for (const [index, sum] of sums.entries())
      this.#sums[offset + index] = this.#at(offset + index) + share * sum;
  }
}
