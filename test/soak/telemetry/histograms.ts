// SPDX-License-Identifier: Apache-2.0
/** The request durations that a process has counted since it started. */
import type { Outcome } from '../world/traffic.ts';

/** Upper bounds of the buckets in seconds. */
export const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** What an OpenTelemetry SDK uses unless it is given bounds, whatever the unit. */
export const DEFAULT_BOUNDS = [
  0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1e3, 2.5e3, 5e3, 7.5e3, 1e4,
];

export const ROUTES = ['/items/{id}', '/items', '/search', '/summary'];

/** The HTTP status of each outcome, from a server or from a proxy. */
export const STATUS: Readonly<Record<Outcome, number>> = {
  ok: 200,
  error: 500,
  overloaded: 503,
  refused: 502,
  timeout: 504,
};

/** One series. Its buckets are not cumulative, and the last one has no upper bound. */
export interface Histogram {
  readonly route: string;
  readonly status: number;
  readonly buckets: number[];
  count: number;
  sumS: number;
}

/** One histogram for each route and status that has occurred. */
export class Histograms {
  readonly bounds: readonly number[];
  readonly #series = new Map<number, Histogram>();

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
  }

  all(): Iterable<Histogram> {
    return this.#series.values();
  }

  observe(route: number, outcome: Outcome, ms: number): void {
    const [status, seconds] = [STATUS[outcome], ms / 1_000];
    let series = this.#series.get(1_000 * route + status);
    if (series === undefined) {
      const buckets = [...this.bounds, Infinity].map(() => 0);
      series = { route: ROUTES[route]!, status, buckets, count: 0, sumS: 0 };
      this.#series.set(1_000 * route + status, series);
    }
    series.count += 1;
    series.sumS += seconds;
    series.buckets[this.bounds.findLastIndex((bound) => bound < seconds) + 1]! += 1;
  }
}
