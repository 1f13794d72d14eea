// SPDX-License-Identifier: Apache-2.0

import { REQUEST_STEP_MS, type Series, timesOf } from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Ring } from '../core/ring.ts';
import type { Tally } from '../histograms/tally.ts';
import type { Slice } from '../requests/traffic/slices.ts';
import { SliceReader } from '../symptoms/slice-reader.ts';
import { P95 } from '../symptoms/statistics.ts';

/** Steps that are kept: 30 minutes. */
const KEPT = 180;

/** Sums of the requests that ended in one step. Each quantity has the number of requests that report it. */
const SUMS = { calls: 0, withStatus: 1, errors: 2, timed: 3, latencyMs: 4, slices: 5 } as const;
const SHAPE = { stepMs: REQUEST_STEP_MS, buckets: KEPT, columns: Object.keys(SUMS).length };

const sumsOf = (requests: Tally): readonly number[] => {
  const { calls, errors, tellsErrors, isTimed } = requests;
  const p95Ms = isTimed ? P95.shownMs(requests) : null;
  const [withStatus, timed] = [tellsErrors ? calls : 0, p95Ms === null ? 0 : calls];
  return [calls, withStatus, errors, timed, calls * (p95Ms ?? 0), 1];
};

/** Rate, errors and latency of one workload over the last half hour, in 5 KiB. */
export class RequestHistory {
  readonly #reader = new SliceReader();
  readonly #ring = new Ring(SHAPE);
  /** The period whose requests have all been reported. A step at its edge would look like a drop. */
  #completeFromMs: UnixMs = Number.POSITIVE_INFINITY;
  #completeUntilMs: UnixMs = 0;

  add(slices: readonly Slice[], nowMs: UnixMs): void {
    for (const slice of this.#reader.next(slices, nowMs)) {
      const { fromMs, toMs, lengthMs, whole } = slice;
      if (!(fromMs <= toMs && toMs - fromMs < KEPT * REQUEST_STEP_MS)) continue;
      this.#completeFromMs = Math.min(this.#completeFromMs, fromMs);
      this.#completeUntilMs = toMs - lengthMs;
      // Slices are recent, so the clock was set back.
      if (this.#ring.isTooOld(toMs)) this.#ring.clear();
      this.#ring.spread(fromMs, toMs, sumsOf(whole));
      // A slice that ends where a step begins also covers that step.
      this.#ring.add(toMs, 1, SUMS.slices);
    }
  }

  /** The latency of a step is the mean of its slices' percentiles, weighted by their requests. */
  series(nowMs: UnixMs): Series {
    const fromMs = (Math.floor(nowMs / REQUEST_STEP_MS) - KEPT + 1) * REQUEST_STEP_MS;
    const grid = { fromMs, stepMs: REQUEST_STEP_MS, points: KEPT };
    const ring = this.#ring;
    const isKnown = (timeMs: UnixMs): boolean =>
      timeMs >= this.#completeFromMs &&
      timeMs + REQUEST_STEP_MS <= this.#completeUntilMs &&
      ring.get(timeMs, SUMS.slices) > 0;
    const ratios = (column: number, divisor: (timeMs: UnixMs) => number) =>
      timesOf(grid).map((ms) =>
        isKnown(ms) && divisor(ms) !== 0 ? ring.get(ms, column) / divisor(ms) : null,
      );
    return {
      ...grid,
      lines: [
        { quantity: 'rate', values: ratios(SUMS.calls, () => REQUEST_STEP_MS / 1_000) },
        { quantity: 'errors', values: ratios(SUMS.errors, (ms) => ring.get(ms, SUMS.withStatus)) },
        { quantity: 'latency', values: ratios(SUMS.latencyMs, (ms) => ring.get(ms, SUMS.timed)) },
      ],
    };
  }
}
