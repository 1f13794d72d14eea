// SPDX-License-Identifier: Apache-2.0
/** What telemetry says about the last seconds of a workload. */
import type { LatencyGoal } from './queue.ts';

/** With later telemetry, a surge comes no sooner than the forecast's pods. */
export const MAX_DELAY_SECONDS = 20;
/** Arrivals have risen from this multiple of the usual rate on. */
export const RISEN = 1.15;
/** No more than five times the completed requests are believed to arrive. */
const STEEPEST_GROWTH = 0.8;

/** Seconds of requests in a sample: long requests end too seldom for a short one. */
export const sampleSecondsFor = ({ seconds }: LatencyGoal): number =>
  Math.min(10, Math.max(3, Math.round(2 * seconds)));

/** Counts of the requests that ended, and the summed durations of those that were served and of their calls. */
type Ended = Readonly<Record<'served' | 'failed' | 'seconds' | 'callSeconds', number>>;

/** Two adjacent periods of `seconds`. */
interface Periods {
  readonly newest: Ended;
  readonly previous: Ended;
  readonly seconds: number;
  readonly delaySeconds: number;
}

export interface QueueSample extends Periods {
  /** Requests represented by each one reported. */
  readonly weight: number;
  /** The most requests that one pod had in progress, on average, in both periods. */
  readonly busiest: number;
  /** The gauge of active requests, and whether it is that of a proxy in front of the server. */
  readonly active: number | null;
  readonly isProxied: boolean;
  /** The requests as some of their callers, or an ingress, report them. */
  readonly callers: Periods | null;
}

export const isInTime = ({ delaySeconds }: Periods): boolean => delaySeconds <= MAX_DELAY_SECONDS;

export const meanSeconds = ({ served, seconds }: Ended): number =>
  served > 0 ? seconds / served : 0;

/** Seconds by which the mean duration grows in a second. */
export const growthOf = ({ newest, previous, seconds }: Periods): number =>
  previous.served > 0 ? (meanSeconds(newest) - meanSeconds(previous)) / seconds : 0;

/** Overloaded pods complete as many as they can, however many come; the rest shows in how fast the wait grows. */
export const admittedFor = (served: number, growth: number): number =>
  served / (1 - Math.min(growth, STEEPEST_GROWTH));
