// SPDX-License-Identifier: Apache-2.0
/** Telemetry in the form in which users' rules read it: a few named statistics ("figures") over a time window. */
import type { Bounds, Percentiles } from './bounds.ts';
import type { RequestTotals } from './service-graph.ts';

/** The default window of a rule over requests. */
export const SERVED_MS = 300_000;

/** A rate needs at least this much observed time, or half of the window if that is less. */
const MIN_OBSERVED_MS = 60_000;
/** A count is complete if this share of its window was observed: the newest export is always still to come. */
const COMPLETE_SHARE = 0.75;

/** How often something happened in the observed part of a window. */
export interface ObservedRate {
  readonly observedMs: number;
  /** `null` if too little of the window was observed. */
  readonly perSecond: number | null;
}

/** Returns whether enough of a window was observed for a rate. */
export const isLongEnough = (observedMs: number, windowMs: number): boolean =>
  observedMs >= Math.min(MIN_OBSERVED_MS, windowMs / 2);

/** @param count how many events there were in the observed time */
export const rateOf = (count: number, observedMs: number, windowMs: number): ObservedRate => ({
  observedMs: Math.max(0, observedMs),
  perSecond: isLongEnough(observedMs, windowMs) ? (1_000 * count) / observedMs : null,
});

/** The requests that were served in a window, with their errors and durations. */
export type ServedRequests = RequestTotals & ObservedRate;

/** Statistics by name, in seconds, bytes, cores or without a unit. Each is exact, a range, or `null` if unknown. */
export type Figures = Readonly<Record<string, number | Bounds | null>>;

/** Returns the count of a window. If too little of the window was observed, the count is only a lower bound. */
export const countFigure = (
  count: number,
  observedMs: number,
  windowMs: number,
): number | Bounds =>
  observedMs >= COMPLETE_SHARE * windowMs ? count : { low: count, high: Number.POSITIVE_INFINITY };

/** The statistics of a set of pods. */
export interface Measured {
  readonly all: Figures;
  /** The same without the pod in `besides`. `null` if no pod is singled out, or if the telemetry is not per pod. */
  readonly others: { readonly besides: string; readonly figures: Figures } | null;
}

/** Computes the statistics of requests. Without any request, the error rate and the durations are 0. */
export const requestFigures = (
  { requests, errors, duration, perSecond, observedMs }: ServedRequests,
  windowMs: number,
): Figures => {
  const seconds = (name: keyof Percentiles<never> | 'mean'): Figures[string] => {
    const ms = duration[name] ?? null;
    const bounds = name === 'mean' ? undefined : duration.bounds?.[name];
    if (requests === 0) return 0;
    if (ms !== null) return ms / 1_000;
    return bounds === undefined ? null : { low: bounds.low / 1_000, high: bounds.high / 1_000 };
  };
  const errorRate = (): number | null => {
    if (requests === 0) return 0;
    return errors === null ? null : errors / requests;
  };
  // The rate includes the requests of pods that are gone.
  const count = Math.max(requests, Math.round(((perSecond ?? 0) * observedMs) / 1_000));
  return {
    count: countFigure(count, observedMs, windowMs),
    perSecond,
    errorRate: errorRate(),
    mean: seconds('mean'),
    p50: seconds('p50'),
    p95: seconds('p95'),
    p99: seconds('p99'),
  };
};

/** The requests that a workload served in one minute of the clock. Sampling can make the counts fractional. */
export interface RequestMinute {
  /** Minutes since the epoch. */
  readonly minute: number;
  readonly requests: number;
  /** `null`: no telemetry reports which of them failed. */
  readonly errors: number | null;
}
