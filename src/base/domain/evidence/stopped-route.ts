// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/**
 * What shows that requests still arrive.
 * - `backend`, `proxy`: the backend or the proxy denies or redirects the route's requests. Metrics do not say which of
 *   the two does, so they always give `backend`.
 * - `totals`: the route has no requests, and the proxy fails more of all its requests than before.
 * - `none`: the route has no requests, and the proxy's totals are unknown, or too large to show them.
 */
export type StopSign = 'backend' | 'proxy' | 'totals' | 'none';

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
