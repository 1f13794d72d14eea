// SPDX-License-Identifier: Apache-2.0
/** Finds the change after which the good responses of a route have stopped, and whose it is. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isRestartOnly, type WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import { touches } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import type { StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { CHANGED_MS, mayBreak } from '../availability/after-change.ts';

/** A proxy applies a change, or learns of a Ready pod, within this time. */
const APPLIED_MS = 15_000;

type State = Pick<ClusterState, 'changes' | 'podsOf' | 'routes'>;

export interface Blame {
  readonly stop: StoppedRoute;
  /** The workload behind the route, or the proxy. */
  readonly workload: WorkloadRef;
  /** Missing: it is a change of the proxy, which the workload's namespace may not see. */
  readonly change?: WorkloadChange;
}

/** The last good response comes from the last pod that a rollout replaces. */
const appliedMs = (
  { kind, atMs, effectiveMs, loadedMs = atMs }: WorkloadChange,
  newestPodMs: UnixMs,
): UnixMs =>
  effectiveMs === null
    ? Number.NEGATIVE_INFINITY
    : Math.max(loadedMs, kind === 'Template' ? newestPodMs : atMs);

/** The likeliest first. */
const changesBefore = (
  state: State,
  workload: WorkloadRef,
  { sinceMs, latestMs }: StoppedRoute,
): readonly WorkloadChange[] => {
  const created = state.podsOf(workload.uid).map(({ facts }) => facts.createdAtMs);
  const newestPodMs = Math.max(...created.filter((ms) => ms <= latestMs));
  return state.changes
    .of(workload, sinceMs - PROGRESS_DEADLINE_MS)
    .filter((each) => mayBreak(each, true) && (each.earliestMs ?? each.atMs) <= latestMs)
    .filter((each) => appliedMs(each, newestPodMs) >= sinceMs - CHANGED_MS)
    .toSorted((a, b) => Number(isRestartOnly(a)) - Number(isRestartOnly(b)) || b.atMs - a.atMs);
};

export const changesProgram = ({ kind }: WorkloadChange): boolean =>
  kind === 'Template' || kind === 'ConfigMap';

const fitsWorkload = (
  change: WorkloadChange,
  { sign, service, sinceMs, latestMs }: StoppedRoute,
): boolean => {
  const { kind, object, operation, atMs } = change;
  // Nothing shows that requests still arrive, so only a rule that changed at that very time counts.
  if (sign === 'none')
    return (
      kind === 'Route' &&
      sinceMs - atMs <= latestMs - sinceMs &&
      (operation === 'Deleted' || touches(change, /^spec\.(rules|hostnames|defaultBackend)/))
    );
  if (changesProgram(change)) return sign === 'backend';
  return kind === 'Route' || (kind === 'Service' && object.name === service);
};

/** @param isWatched whether a workload can have an Incident */
export const blameFor = (
  stop: StoppedRoute,
  state: State,
  isWatched: (uid: string) => boolean,
): Blame | undefined => {
  const { workload, service, proxy, sign, seenMs, isOfAllRoutes } = stop;
  // A proxy may respond with 404 while a Service has no endpoints, as in a Recreate.
  const couldServe = state
    .podsOf(workload.uid)
    .some(
      ({ facts, readySinceMs }) =>
        !facts.deleting && (readySinceMs ?? seenMs) <= seenMs - APPLIED_MS,
    );
  if (!couldServe || !state.routes.hasService(workload.namespace, service)) return undefined;
  const own = changesBefore(state, workload, stop).find((each) => fitsWorkload(each, stop));
  const mayBeProxy = proxy && (isOfAllRoutes ? sign !== 'none' : sign === 'proxy');
  const ofProxy = mayBeProxy
    ? changesBefore(state, proxy, stop).find(
        (each) => changesProgram(each) || each.kind === 'Service',
      )
    : undefined;
  if (own && !(ofProxy && isOfAllRoutes && (changesProgram(own) || own.atMs < ofProxy.atMs)))
    return { stop, workload, change: own };
  if (!proxy || !ofProxy) return undefined;
  return isOfAllRoutes && isWatched(proxy.uid)
    ? { stop, workload: proxy, change: ofProxy }
    : { stop, workload };
};
