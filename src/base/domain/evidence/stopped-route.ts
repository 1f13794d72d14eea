// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/**
 * What shows that requests still arrive.
 * - `backend`, `proxy`: it denies or redirects the requests of this route. Metrics do not say which, and count as `backend`.
 * - `totals`: the route has no requests, and the proxy fails more of all its requests than before.
 * - `none`: the route has no requests, and the proxy's totals are unknown, or too large to show them.
 */
export type StopSign = 'backend' | 'proxy' | 'totals' | 'none';

/** A route that served steadily, and has no good responses any more. Anyone can cause a 404, so this alone is no fault. */
export interface StoppedRoute {
  /** Those that gave its last good response. */
  readonly workload: WorkloadRef;
  readonly service: string;
  /** Missing: its pods are not watched. */
  readonly proxy: WorkloadRef | undefined;
  /** Host and path; empty: only the Service is known. */
  readonly address: string;
  /** They stopped between these times. */
  readonly sinceMs: UnixMs;
  readonly latestMs: UnixMs;
  /** They had not returned at this time. */
  readonly seenMs: UnixMs;
  readonly sign: StopSign;
  /** The usual one, with the signs `backend` and `proxy`. */
  readonly status: number;
  /** Most routes of its proxy have stopped with it. */
  readonly isOfAllRoutes: boolean;
}
