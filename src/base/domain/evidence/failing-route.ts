// SPDX-License-Identifier: Apache-2.0

import type { RouteRule, WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** Where the requests that a proxy has counted went, as far as that is known. */
export type Destination =
  | {
      readonly kind: 'route';
      readonly namespace: string;
      /** Missing: only the Service is known. */
      readonly route?: Pick<NonNullable<RouteRule['of']>, 'kind' | 'name'>;
      /** Any of them may have got a request. An empty name is a backend that is no Service of the namespace. */
      readonly services: readonly string[];
    }
  /** `name` is the proxy's for the backend, or the host that was requested. */
  | { readonly kind: 'unknown'; readonly name: string }
  /** The proxy has counted them for no backend. `mayLackPods`: it does that for a Service without endpoints. */
  | { readonly kind: 'none'; readonly mayLackPods: boolean };

/** Requests of which a proxy reports more server errors than usual. */
export interface FailingRoute {
  readonly to: Destination;
  readonly proxy: { readonly namespace: string; readonly workload: WorkloadRef | undefined };
  readonly share: number;
  readonly sinceMs: UnixMs;
  /** When a request last failed. */
  readonly failedMs: UnixMs;
  /** It is more than a burst. */
  readonly hasLasted: boolean;
  /** The requests reach no pod. `inferred`: they have stopped, while the proxy fails as many without naming a route. */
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
