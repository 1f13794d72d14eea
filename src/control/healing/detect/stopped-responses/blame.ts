// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what came before the good responses of a route stopped: a change of the workload behind the route or of the
 * proxy, a failed Job, or an ordinary restart.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import {
  isHomeostatChange,
  isMetadataOnly,
  isRestartOnly,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { touches } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import { changesSamePart, isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import type { Shift, StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { CHANGED_MS, mayBreak } from '../availability/after-change.ts';
import { hasEnded } from '../availability/evictions.ts';

/** A proxy applies a change, or learns of a Ready pod, within this time. */
const APPLIED_MS = 15_000;

/** A client has connected again within this time after its backend is Ready. */
const RECONNECTED_MS = 30_000;
/** How long before a stop or a shift a restart, a failed Job or a change of a backend counts. */
export const BEFORE_MS = 120_000;

/** A shift that begins this soon after an undo may be what the undo has left of the fault. */
const AFTER_UNDO_MS = 90_000;

type State = Pick<ClusterState, 'changes' | 'podsOf' | 'routes'>;

export interface Blame {
  readonly stop: StoppedRoute;
  /** The workload behind the route, or the proxy. */
  readonly workload: WorkloadRef;
  /** Missing if the proxy was changed but the workload gets the Incident: its namespace may not see that change. */
  readonly change?: WorkloadChange;
}

/**
 * When a change took full effect; minus infinity if it has not. In a rollout, good responses go on until the last pod
 * is replaced, so a new template counts from the newest pod.
 */
const appliedMs = (
  { kind, atMs, effectiveMs, loadedMs = atMs }: WorkloadChange,
  newestPodMs: UnixMs,
): UnixMs => {
  if (effectiveMs === null) return Number.NEGATIVE_INFINITY;
  return Math.max(loadedMs, kind === 'Template' ? newestPodMs : atMs);
};

/** A chart may put its date on every object, so a route's annotations say less than a new program. */
const weaknessOf = (change: WorkloadChange): number =>
  isRestartOnly(change) ? 2 : Number(isMetadataOnly(change));

/** Returns the changes that took effect around the time of the stop: the newest first, but the weak ones last. */
const changesBefore = (
  state: State,
  workload: WorkloadRef,
  { sinceMs, latestMs }: StoppedRoute | Shift,
  counts = (change: WorkloadChange) => mayBreak(change, true),
): readonly WorkloadChange[] => {
  const created = state.podsOf(workload.uid).map(({ facts }) => facts.createdAtMs);
  const newestPodMs = Math.max(...created.filter((ms) => ms <= latestMs));
  return state.changes
    .of(workload, sinceMs - PROGRESS_DEADLINE_MS)
    .filter((each) => counts(each) && (each.earliestMs ?? each.atMs) <= latestMs)
    .filter((each) => appliedMs(each, newestPodMs) >= sinceMs - CHANGED_MS)
    .toSorted((a, b) => weaknessOf(a) - weaknessOf(b) || b.atMs - a.atMs);
};

export const changesProgram = ({ kind, mayBeUnchanged }: WorkloadChange): boolean =>
  kind === 'Template' || kind === 'ConfigMap' || (kind === 'Secret' && !mayBeUnchanged);

/** Returns whether a change of the workload can produce what the route shows now, which is its `sign`. */
const fitsWorkload = (
  change: WorkloadChange,
  { sign, service, sinceMs, latestMs }: StoppedRoute,
): boolean => {
  const { kind, object, operation, atMs } = change;
  // Nothing shows that requests still arrive, so the clients may just have left. Only a change of the route's own rules
  // counts then, and only if it came right at the stop. If that time is known to within 30 s, say, the change may be
  // up to 30 s earlier.
  if (sign === 'none') {
    const isAtStop = sinceMs - atMs <= latestMs - sinceMs;
    if (kind !== 'Route' || !isAtStop) return false;
    return operation === 'Deleted' || touches(change, /^spec\.(rules|hostnames|defaultBackend)/);
  }
  // A new program can only change what the backend responds. A route or Service can also make the proxy reject
  // requests.
  if (changesProgram(change)) return sign === 'backend';
  return kind === 'Route' || (kind === 'Service' && object.name === service);
};

/**
 * If all routes of the proxy have stopped, its change is likelier than a new program or an older change behind one
 * route.
 */
const proxyComesFirst = (
  workloadChange: WorkloadChange,
  proxyChange: WorkloadChange,
  stop: StoppedRoute,
): boolean =>
  stop.isOfAllRoutes && (changesProgram(workloadChange) || workloadChange.atMs < proxyChange.atMs);

/**
 * A proxy may respond with 404 while a Service has no endpoints, as in a Recreate. That is no fault of this kind, so a
 * pod must have been Ready for long enough that the proxy knows it.
 */
export const couldServe = ({ workload, seenMs }: StoppedRoute | Shift, state: State): boolean =>
  state
    .podsOf(workload.uid)
    .some(
      ({ facts, readySinceMs }) =>
        !facts.deleting && (readySinceMs ?? seenMs) <= seenMs - APPLIED_MS,
    );

/**
 * Returns whether another workload of the namespace has been between its old and its new pods during a stop, as a
 * database of one pod is in a restart. If that lasts, its own outage is reported.
 */
export const isInGapOfNeighbor = (
  { workload, sinceMs, seenMs }: StoppedRoute,
  state: Pick<ClusterState, 'workloads' | 'podsOf'>,
): boolean =>
  state.workloads(workload.namespace).some(({ ref }) => {
    const pods = state.podsOf(ref.uid).filter(({ facts }) => !hasEnded(facts));
    const isInGap = ({ facts, readySinceMs }: ObservedPod): boolean =>
      facts.deleting ||
      (facts.createdAtMs >= sinceMs - BEFORE_MS &&
        (readySinceMs ?? seenMs) > seenMs - RECONNECTED_MS);
    return ref.uid !== workload.uid && pods.length > 0 && pods.every(isInGap);
  });

/** Finds a Job of the namespace that ran at a stop, or just before it, and has failed. One that keeps failing is no clue. */
export const failedJobAt = (
  { workload, sinceMs, latestMs }: StoppedRoute,
  state: Pick<ClusterState, 'allWorkloads' | 'runsOf'>,
) =>
  state
    .allWorkloads(workload.namespace)
    .filter(({ ref }) => isBatch(ref))
    .flatMap(({ ref }) =>
      (state.runsOf(ref) ?? [])
        .filter((run, at, runs) => run.state === 'Failed' && runs[at - 1]?.state !== 'Failed')
        .filter(({ startMs, endMs }) => startMs <= latestMs && endMs >= sinceMs - BEFORE_MS)
        .map(({ name }) => ({ name, ownerUid: ref.uid })),
    )[0];

/** An autoscaler follows the traffic, so its scaling comes with any scanner. An unknown manager may be one. */
export const isManualScaling = (change: WorkloadChange): boolean =>
  change.kind === 'Replicas' &&
  !isHomeostatChange(change) &&
  (change.manager.startsWith('kubectl') || isDeployTool(change.manager)) &&
  !/keda|scaler/i.test(change.manager);

/**
 * Returns whether Homeostat had undone a change well before the responses shifted, or the change is that undo. The
 * writes of a revert may lack a field manager.
 */
const wasUndone = (change: WorkloadChange, { workload, sinceMs }: Shift, state: State): boolean =>
  state.changes
    .of(workload, sinceMs - PROGRESS_DEADLINE_MS)
    .filter((each) =>
      isHomeostatChange(each) ? !isRestartOnly(each) : each.isUndo && !each.manager,
    )
    .some(
      (each) =>
        changesSamePart(each, change) &&
        each.atMs >= change.atMs &&
        each.atMs < sinceMs - AFTER_UNDO_MS,
    );

/** Picks the change of a workload that came just before its responses shifted. An edit goes before a scaling. */
export const changeBehind = (shift: Shift, state: State): WorkloadChange | undefined =>
  changesBefore(state, shift.workload, shift)
    .filter((each) => !wasUndone(each, shift, state))
    .find((each) => changesProgram(each) || each.kind === 'Route' || each.kind === 'Service') ??
  changesBefore(state, shift.workload, shift, isManualScaling)[0];

/**
 * Picks the change to blame for a stop, and the workload that gets the Incident; `undefined`: no change explains it.
 * @param isWatched whether a workload can have an Incident
 */
export const blameFor = (
  stop: StoppedRoute,
  state: State,
  isWatched: (uid: string) => boolean,
): Blame | undefined => {
  const { workload, service, proxy, sign, isOfAllRoutes } = stop;
  if (!couldServe(stop, state) || !state.routes.hasService(workload.namespace, service))
    return undefined;
  const workloadChange = changesBefore(state, workload, stop).find((each) =>
    fitsWorkload(each, stop),
  );
  const workloadBlame = workloadChange && { stop, workload, change: workloadChange };
  // The proxy is a suspect if most of its routes have stopped while requests still arrive, or if it rejects this one
  // itself.
  const pointsToProxy = isOfAllRoutes ? sign !== 'none' : sign === 'proxy';
  if (!proxy || !pointsToProxy) return workloadBlame;
  const proxyChange = changesBefore(state, proxy, stop).find(
    (each) => changesProgram(each) || each.kind === 'Service',
  );
  if (!proxyChange) return workloadBlame;
  if (workloadChange && !proxyComesFirst(workloadChange, proxyChange, stop)) return workloadBlame;
  // The proxy's change is to blame. If only this route suffers, or the proxy can have no Incident, the workload gets
  // it.
  return isOfAllRoutes && isWatched(proxy.uid)
    ? { stop, workload: proxy, change: proxyChange }
    : { stop, workload };
};
