// SPDX-License-Identifier: Apache-2.0
/** Telemetry in the form in which a rule in the user's own words reads it: a few figures, each by its name. */
import type { Bounds, Percentiles } from './bounds.ts';
import type { RequestTotals } from './service-graph.ts';

/** For how long requests are looked back on, unless a rule says otherwise, in ms. */
export const SERVED_MS = 300_000;

/** A rate is given only if at least this much of its window was observed, or half of a shorter one. */
const SOUND_MS = 60_000;
/** A count is complete if this share of its window was observed: the newest export is always still to come. */
const COMPLETE_SHARE = 0.75;

/** How often something happened in the observed part of a window. */
export interface ObservedRate {
  readonly observedMs: number;
  /** `null`: too little of the window was observed. */
  readonly perSecond: number | null;
}

/** Returns whether enough of a window was observed for a rate. */
export const isLongEnough = (observedMs: number, windowMs: number): boolean =>
  observedMs >= Math.min(SOUND_MS, windowMs / 2);

/** @param count in the observed time */
export const rateOf = (count: number, observedMs: number, windowMs: number): ObservedRate => ({
  observedMs: Math.max(0, observedMs),
  perSecond: isLongEnough(observedMs, windowMs) ? (1_000 * count) / observedMs : null,
});

/** Requests that were served in a window, and how. */
export type ServedRequests = RequestTotals & ObservedRate;

/** Figures by name, in seconds, bytes, cores or 1; of some only bounds are known. `null`: nothing is. */
export type Figures = Readonly<Record<string, number | Bounds | null>>;

/** The count of a window. More may have come while it was not observed. */
export const countFigure = (
  count: number,
  observedMs: number,
  windowMs: number,
): number | Bounds =>
  observedMs >= COMPLETE_SHARE * windowMs ? count : { low: count, high: Number.POSITIVE_INFINITY };

/** What some pods say, all of them and without one. */
export interface Measured {
  readonly all: Figures;
  /** All its values were read from Prometheus. */
  readonly isPolled?: boolean;
  /** `null`: no pod is meant, or it is not told pod by pod. */
  readonly others: { readonly besides: string; readonly figures: Figures } | null;
}

/** Gives the figures of requests. Without any none failed, and none took long. */
export const requestFigures = (
  { requests, errors, duration, perSecond, observedMs }: ServedRequests,
  windowMs: number,
): Figures => {
  const seconds = (name: keyof Percentiles<never> | 'mean'): Figures[string] => {
    const [ms, bounds] = [
      duration[name] ?? null,
      name === 'mean' ? undefined : duration.bounds?.[name],
    ];
    if (requests === 0) return 0;
    if (ms !== null) return ms / 1_000;
    return bounds === undefined ? null : { low: bounds.low / 1_000, high: bounds.high / 1_000 };
  };
  // The rate includes the requests of pods that are gone.
  const count = Math.max(requests, Math.round(((perSecond ?? 0) * observedMs) / 1_000));
  return {
    count: countFigure(count, observedMs, windowMs),
    perSecond,
    errorRate: requests === 0 ? 0 : errors === null ? null : errors / requests,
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
