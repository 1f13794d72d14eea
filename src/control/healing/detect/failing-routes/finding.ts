// SPDX-License-Identifier: Apache-2.0
/** Words the findings for server errors of a route, or of a proxy, that no workload explains. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Destination, FailingRoute } from '../../../../base/domain/evidence/failing-route.ts';
import { someOf } from '../../../../base/domain/evidence/platform.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import { type ClusterState, LOGGED } from '../../../../kubernetes/cache/cluster-state.ts';
import { kubectl, type PlatformFinding } from '../platform/finding.ts';

export type ToRoute = Destination & { readonly kind: 'route' };

/** Above this share, "most" requests fail. An exact share would change the Incident with every scrape. */
const MOST_SHARE = 0.6;
const MIDDLEWARES =
  'the middlewares or filters, and the servers that they call, such as for a login';

/** Finds the route for the Incident, or the Service if the route's kind is not watched; `undefined`: it was deleted. */
export const objectOf = (
  { namespace, route, services: [service = ''] }: ToRoute,
  routes: ClusterState['routes'],
): WorkloadRef | undefined => {
  const [existing] = routes
    .in(namespace)
    .filter(({ kind, name, rules }) =>
      route
        ? kind === route.kind && name === route.name
        : rules.some((each) => each.service === service),
    )
    .sort((a, b) => a.name.localeCompare(b.name));
  const type = LOGGED.find(({ kind }) => kind === existing?.kind);
  if (existing)
    return {
      apiVersion: `${type?.group}/${type?.version}`,
      kind: existing.kind,
      namespace,
      name: existing.name,
      uid: '',
    };
  // The proxy named only a Service, and no watched route leads to it.
  return !route && routes.hasService(namespace, service)
    ? { apiVersion: 'v1', kind: 'Service', namespace, name: service, uid: '' }
    : undefined;
};

const common = ({ share, sinceMs }: FailingRoute) =>
  ({
    level: 'Failing',
    impact: `${share > MOST_SHARE ? 'most' : 'some'} of these requests fail`,
    sinceMs,
    waitMs: 0,
  }) as const;

const describeErrors = (
  { byProxy }: FailingRoute,
  { services }: ToRoute,
  workloadCount: number,
) => {
  const names = someOf(
    services.map((name) =>
      name ? `Service ${name}` : 'a backend that is no Service of this namespace',
    ),
  );
  if (byProxy !== undefined)
    return {
      message: `the proxy answers requests for ${names} with server errors, and does not pass them on`,
      fix: `check ${MIDDLEWARES}; a restart of the pods does not help`,
      doubt:
        byProxy === 'inferred'
          ? 'the proxy names no route for these errors, but they began as the requests of this one stopped'
          : undefined,
    };
  const message = `the proxy reports server errors for ${names}`;
  if (services.length > 1 || workloadCount > 1)
    return {
      message: `${message}, and does not say which of the backends sends them`,
      fix: 'compare the logs of the backends, and take the failing one out of the route',
    };
  if (workloadCount === 0)
    return {
      message: `${message}, behind which no workload is known`,
      fix: 'check that backend, and its endpoints',
    };
  return {
    message: `${message}, but its workload shows no symptom`,
    fix: `check the logs of the pods, then ${MIDDLEWARES}`,
  };
};

export const routeFinding = (
  failing: FailingRoute,
  to: ToRoute,
  object: WorkloadRef,
  backends: readonly WorkloadRef[],
): PlatformFinding => ({
  ...common(failing),
  ...describeErrors(failing, to, backends.length),
  reason: 'RouteFailing',
  object,
  backends,
});

export const proxyFinding = (failing: FailingRoute): PlatformFinding => {
  const {
    to,
    proxy: { namespace, workload },
  } = failing;
  return {
    ...common(failing),
    reason: 'ProxyFailing',
    // If the proxy's workload is not known, its namespace stands for it.
    object: workload ?? {
      apiVersion: 'v1',
      kind: 'Namespace',
      namespace: '',
      name: namespace,
      uid: '',
    },
    inspect: kubectl(
      workload ? ['logs', `${workload.kind.toLowerCase()}/${workload.name}`] : ['get', 'pods'],
      namespace,
    ),
    ...(to.kind === 'unknown'
      ? {
          message: `it reports server errors for ${JSON.stringify(redact(to.name))}, which matches no route of exactly one namespace`,
          fix: "find that name in the proxy's configuration, and check its backend",
        }
      : {
          message: 'it answers requests with server errors that it counts for no backend',
          fix: `find the route in the proxy's log, and check ${MIDDLEWARES}`,
        }),
  };
};
