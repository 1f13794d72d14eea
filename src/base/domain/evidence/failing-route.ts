// SPDX-License-Identifier: Apache-2.0
/** What the analysis reports about the requests at an ingress controller or another proxy. */

import type { RouteRule, WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** Where the requests that a proxy has counted went, as far as that is known. */
export type Destination =
  | {
      readonly kind: 'route';
      readonly namespace: string;
      /** Missing if only the Service is known. */
      readonly route?: Pick<NonNullable<RouteRule['of']>, 'kind' | 'name'>;
      /** A request may have gone to any of these. An empty name is a backend that is not a Service in the namespace. */
      readonly services: readonly string[];
    }
  /** The backend was not recognized. `name` is the proxy's name for it, or the host that was requested. */
  | { readonly kind: 'unknown'; readonly name: string }
  /** The proxy names no backend. `mayLackPods`: this proxy does that for a Service without endpoints. */
  | { readonly kind: 'none'; readonly mayLackPods: boolean };

/** A destination for which a proxy reports more server errors than usual. */
export interface FailingRoute {
  readonly to: Destination;
  readonly proxy: { readonly namespace: string; readonly workload: WorkloadRef | undefined };
  /** The fraction of the requests that fail. */
  readonly share: number;
  readonly sinceMs: UnixMs;
  /** When a request last failed. */
  readonly failedMs: UnixMs;
  /** The failures have gone on for longer than a burst. */
  readonly hasLasted: boolean;
  /**
   * Set if the requests fail at the proxy and reach no pod. `inferred`: the route's requests have stopped, while the
   * proxy fails about as many without naming a route.
   */
  readonly byProxy?: 'seen' | 'inferred' | undefined;
}

/** Requests that a proxy reports, and that count for no workload. */
export interface UnmatchedTraffic {
  readonly proxyNamespace: string;
  readonly backend: string;
  readonly reason: 'UnknownBackend' | 'SeveralBackends' | 'NoSingleWorkload';
  /** In the last five minutes. */
  readonly requests: number;
  readonly errors: number;
}
