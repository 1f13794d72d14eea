// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a workload that was scaled to zero by mistake. Such a scaling is taken as intended, unless requests keep
 * arriving at the ingress controller. No detector sees those requests, because there is no pod.
 */

import { DOWNSCALER_SAVED } from '../../../../base/domain/cluster/marks.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Evaluation, Finding } from './finding.ts';
import { fitsLabels, type ServiceContext, selectedBy } from './services.ts';

/**
 * Failed requests count only for this long after the scaling. Later ones are just attempts to use a stopped
 * service.
 */
const WATCHED_MS = 900_000;
/** Requests that were under way during the scaling fail in any case, and do not count. */
const IN_FLIGHT_MS = 15_000;
/** How many requests must fail. This is more than health checks and crawlers send. */
const LEAST_FAILURES = 10;

/** A workload with its recent changes, and its routes whose good responses have stopped. */
export interface WithChanges extends Omit<ServiceContext, 'pods'> {
  readonly changesSince?: (fromMs: UnixMs) => readonly WorkloadChange[];
  readonly stoppedRoutes?: () => readonly StoppedRoute[];
}

/**
 * Returns whether the proxy has rejected the requests for a Service since the scaling. `failuresAt` misses these with
 * Traefik: without endpoints, it responds with 404, or with a 503 that it counts for no Service.
 */
const isRejected = (name: string, { stoppedRoutes }: WithChanges, scaledMs: UnixMs): boolean =>
  (stoppedRoutes?.() ?? []).some(
    ({ service, sign, latestMs }) =>
      service === name && (sign === 'proxy' || sign === 'totals') && latestMs >= scaledMs,
  );

/**
 * Finds a Service of a workload without replicas whose requests keep failing. Once reported, the finding lasts until
 * the Service has pods or is deleted, because clients that give up are no recovery.
 */
export const stoppedFinding = (
  input: WithChanges,
  { nowMs, afterMs, failuresAt }: Evaluation,
): Finding | null => {
  const { state, workload, recalled, changesSince } = input;
  const { kind, namespace, name } = workload.ref;
  // A scan cannot count failed requests, and a downscaler stops workloads on purpose.
  if (failuresAt === undefined || DOWNSCALER_SAVED in workload.annotations) return null;
  const scaling = changesSince?.(nowMs - WATCHED_MS).findLast((each) => each.kind === 'Replicas');
  const sinceMs = scaling?.atMs ?? nowMs - WATCHED_MS;
  // The scaling is old, and no open Incident blames it.
  if (!scaling && !recalled) return null;
  // kube-green scales workloads down on a schedule.
  if (scaling?.manager === 'kube-green' || nowMs - sinceMs < afterMs) return null;
  const service = state
    .services()
    .filter((each) => each.namespace === namespace && fitsLabels(each, workload))
    .filter((each) => selectedBy(each, input).every(({ facts }) => facts.deleting))
    .find(
      (each) =>
        each.name === recalled ||
        isRejected(each.name, input, sinceMs) ||
        (failuresAt(each, sinceMs + IN_FLIGHT_MS) ?? 0) >= LEAST_FAILURES,
    )?.name;
  if (service === undefined) return null;
  return {
    reason: 'ScaledToZero',
    message: `${kind} ${name} is scaled to zero, but requests for Service ${service} kept arriving at the ingress controller, and failed`,
    fix: 'scale it up again or, if the stop is intended, delete its route and Service',
    command: `describe ${kind.toLowerCase()}/${name}`,
    service,
    sinceMs,
  };
};
