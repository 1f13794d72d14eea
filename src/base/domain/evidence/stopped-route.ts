// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/**
 * What shows that requests still arrive.
 * - `backend`, `proxy`: the backend or the proxy denies or redirects the route's requests. Metrics do not say which of
 *   the two does, so they always give `backend`.
 * - `failures`: the route's requests get server errors, or no response.
 * - `totals`: the route has no requests, and the proxy fails more of all its requests than before.
 * - `none`: the route has no requests, and the proxy's totals are unknown, or too large to show them.
 */
export type StopSign = 'backend' | 'proxy' | 'failures' | 'totals' | 'none';

/** A route that used to serve steadily, and now has no good responses. Anyone can cause a 404, so this alone is no fault. */
export interface StoppedRoute {
  /** The workload and the Service that gave the route's last good response. */
  readonly workload: WorkloadRef;
  readonly service: string;
  /** Missing if the proxy's pods are not watched. */
  readonly proxy: WorkloadRef | undefined;
  /** The host and path. Empty if only the Service is known. */
  readonly address: string;
  /** The good responses stopped between these two times. */
  readonly sinceMs: UnixMs;
  readonly latestMs: UnixMs;
  /** The last time at which they were seen to be still missing. */
  readonly seenMs: UnixMs;
  readonly sign: StopSign;
  /** The most common HTTP status, if `sign` is `backend` or `proxy`. */
  readonly status: number;
  /** Most routes of the same proxy have stopped too. */
  readonly isOfAllRoutes: boolean;
}

/**
 * Some or all good responses of a route or workload have turned into another status. Any client can cause that, so
 * this alone is only worth a warning.
 */
export interface Shift
  extends Pick<StoppedRoute, 'workload' | 'address' | 'sinceMs' | 'latestMs' | 'seenMs'> {
  /** Missing if the pods report it themselves. */
  readonly service?: string | undefined;
  /** The HTTP status that has risen most. */
  readonly status: number;
  /** What has become of the responses with status 202, which accept work for later. Missing if they were rare. */
  readonly submissions?: 'Continue' | 'Ended' | undefined;
  /** The share of good responses among all, before the shift and since. */
  readonly formerShare: number;
  readonly share: number;
}

export interface GoodShareQuery {
  readonly workloadUid: string;
  /** When the fault began. */
  readonly beforeMs: UnixMs;
  /** Only later responses count for the present share, such as those after a fix. */
  readonly afterMs?: UnixMs | undefined;
  readonly nowMs: UnixMs;
}

/** The share of 2xx and 304 among the responses of a workload, by the source that shows it worst. `null`: not known. */
export interface GoodShare {
  readonly former: number | null;
  readonly share: number | null;
  readonly isBack: boolean | null;
  /** The status that has risen most, apart from server errors; 0: none. */
  readonly status: number;
}

/** Good responses are back if they lack no more than this part of their former share. */
export const SHARE_TOLERANCE = 0.08;
