// SPDX-License-Identifier: Apache-2.0
/**
 * Finds routes to a Service that no workload serves any more. A workload that is scaled to zero is taken to be
 * stopped on purpose.
 */

import type { ServiceFacts, WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { LOGGED } from '../../../../kubernetes/cache/cluster-state.ts';
import { fitsLabels, selectedBy } from '../availability/services.ts';
import { serviceOf } from './backends.ts';
import { kubectl, type PlatformFinding, type View } from './finding.ts';

/** The operator has seen the workload being deleted. */
const SEEN = {
  words: 'whose last pods were deleted with their workload',
  level: 'Failing',
} as const;
/** A scan has no history, and sees only that nothing is selected. */
const INFERRED = {
  words: 'which selects no pod of any workload',
  level: 'Unknown',
  doubt: 'the route may no longer be in use',
} as const;

/** Returns whether nothing serves a route's Service, and no workload's finding already says so. */
const hasNoWorkload = (service: ServiceFacts, route: WorkloadRef, view: View): boolean => {
  const { namespace, name } = service;
  // `undefined` in a scan, which cannot know whether a workload was deleted.
  const isAbandoned = view.isAbandoned?.(service, route);
  if (isAbandoned === false || selectedBy(service, view).length > 0) return false;
  // A workload that is scaled to zero counts as the Service's own, unless the real one is known to have been deleted.
  const mayBeServed = view.state
    .workloads(namespace)
    .some((each) => fitsLabels(service, each) && (each.desiredReplicas > 0 || !isAbandoned));
  if (mayBeServed) return false;
  const isReportedForWorkload = view.subjects.some(
    ({ workload, finding }) => workload.ref.namespace === namespace && finding?.service === name,
  );
  return !isReportedForWorkload;
};

export const emptyRoutes = (view: View): readonly PlatformFinding[] =>
  [...view.namespaces].filter(view.sees).flatMap((namespace) =>
    view.state.routes.in(namespace).flatMap(({ kind, name, backends }) => {
      const { changedAtMs } = view;
      const hasHistory = view.isAbandoned !== undefined;
      const type = LOGGED.find((each) => each.kind === kind);
      const apiVersion = `${type?.group}/${type?.version}`;
      const object = { apiVersion, kind, namespace, name, uid: '' };
      const empty = backends
        .flatMap(({ service }) => serviceOf(view.state, namespace, service) ?? [])
        .filter((each) => hasNoWorkload(each, object, view));
      const [first] = empty;
      // Charts often keep paths for components that are turned off. The operator knows which Services once had a
      // workload. A scan does not, so it reports a route only if all its backends are empty.
      if (first === undefined || (!hasHistory && empty.length < backends.length)) return [];
      const { words, ...certainty } = hasHistory ? SEEN : INFERRED;
      return {
        object,
        reason: 'NoBackend',
        message: `it sends requests to Service ${first.name}, ${words}`,
        ...certainty,
        impact: 'its requests reach no pod',
        fix: 'deploy or scale up a workload that the Service selects or, if nobody needs the route any more, delete it',
        inspect: kubectl(['describe', `service/${first.name}`], namespace),
        sinceMs: changedAtMs
          ? Math.max(changedAtMs(object), changedAtMs({ ...first, kind: 'Service' }))
          : null,
        isUndated: true,
        waitMs: view.afterMs,
      };
    }),
  );
