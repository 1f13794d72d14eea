// SPDX-License-Identifier: Apache-2.0
/**
 * The checks `BackendDown` and `BackendRestarted`, in which the pods of a backend explain why its client fails. They
 * rest on Kubernetes objects, so their result is trusted to merge two Incidents. A log can only keep those apart.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import {
  isEdit,
  isHomeostatChange,
  isRestartOnly,
} from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  type Disturbance,
  isSure,
  type Suspect,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { type FaultKind, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import {
  AFTERMATH_MS,
  beganAtMs,
  type Evidence,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { BACKLOG } from '../../../../base/domain/telemetry/queue.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { endOfEffects, endOfPlannedGap } from '../faults/backend-restart.ts';
import { detectsRequestFaults, isFinding, isLeaking } from '../faults/cases.ts';
import type { Backend, Fault, Surroundings } from '../model.ts';
import { failsByItself } from './own-errors.ts';
import {
  blameBackend,
  clientOf,
  declaredBackendsOf,
  isStore,
  isWithoutReason,
  livingPods,
  onsetOf,
  suspectAt,
} from './surroundings.ts';

/** The window is wide because a client's probes and pools notice an outage late, and onsets are estimates. */
const NEAR_ONSET_MS = { before: 120_000, after: 75_000 } as const;
/** A change of the client within this time before the onset competes with its backend. */
const CHANGED_MS = 90_000;
/** A crash loop with more restarts may be days old. */
const MAX_NEW_RESTARTS = 6;
/** The symptoms that a failing backend can cause in its client. */
const CLIENT_DETECTORS = [
  BACKLOG,
  'ErrorRate',
  'Latency',
  'CrashLoop',
  'NewLogPattern',
  'RolloutRegression',
];

export const isNearOnset = (atMs: UnixMs, fault: Fault): boolean =>
  atMs >= onsetOf(fault) - NEAR_ONSET_MS.before && atMs <= onsetOf(fault) + NEAR_ONSET_MS.after;

/** Returns whether a user's edit of the template, a ConfigMap or a flag was made or loaded around the onset. */
const wasJustChanged = (workload: WorkloadRef, fault: Fault, { state }: Surroundings): boolean => {
  const onsetMs = onsetOf(fault);
  const fromMs = onsetMs - CHANGED_MS;
  return state.changes
    .of(workload, fromMs)
    .filter((each) => ['Template', 'ConfigMap', 'Flag'].includes(each.kind) && isEdit(each))
    .filter(
      (each) => !isHomeostatChange(each) && !(each.kind === 'Template' && isRestartOnly(each)),
    )
    .some(
      ({ atMs, loadedMs = 0 }) => atMs >= fromMs || (loadedMs >= fromMs && loadedMs <= onsetMs),
    );
};

/** Returns whether a failing backend can cause this symptom. It cannot cause a missing image or an OOM kill. */
const mayComeFromBackend = ({ outage, detector }: Evidence): boolean => {
  if (!outage) return CLIENT_DETECTORS.includes(detector);
  return isProgramFailure(outage.reason) && outage.reason !== 'OOMKilled';
};

/** Returns whether the client's own release, flag or single pod is the confirmed cause. */
const hasProvenOwnCause = (
  client: WorkloadRef,
  { disturbance }: Fault,
  around: Surroundings,
): boolean => {
  if (disturbance === null || !isSure(disturbance)) return false;
  const [{ release, flag, podUid, isFact }] = disturbance.suspects;
  if (release || flag) return true;
  // Probes strike replicas at different moments, so the state of one pod proves nothing against a backend that was away.
  if (!podUid || isFact) return false;
  // A fault in one pod is the client's own only if another pod is Ready, since both use the same backends.
  return livingPods(around, client.uid).some(({ facts }) => facts.uid !== podUid && facts.ready);
};

/** Returns the failing workload, unless it has a reason of its own to fail. */
export const unexplainedClient = (fault: Fault, around: Surroundings): WorkloadRef | undefined => {
  const client = clientOf(fault);
  if (client === undefined || isFinding(fault) || isLeaking(fault)) return undefined;
  const kind = fault.disturbance?.suspects[0].kind ?? 'Code';
  // A kind such as `Memory` names a reason. One that blames a change is let through, because the analysis blames any
  // recent deploy. Whether that change counts is decided below.
  if (!isWithoutReason(kind) && !isCausedByChange(kind)) return undefined;
  if (!fault.symptoms.every(mayComeFromBackend)) return undefined;
  if (hasProvenOwnCause(client, fault, around) || wasJustChanged(client, fault, around))
    return undefined;
  return client;
};

/**
 * Returns the backends that the client is known to call, the deepest first. A shared Secret or release does not say who
 * calls whom, so such a link counts only for a store. Any other backend must be named in the client's settings, and
 * must not be linked back to the client, which would leave the direction open.
 */
const calledBackendsOf = (client: WorkloadRef, around: Surroundings): readonly Backend[] => {
  const isCalled = ({ sources, server }: Backend): boolean => {
    if (isStore(around, server)) return true;
    if (!sources.some(({ type }) => type === 'Setting')) return false;
    const callsClient = declaredBackendsOf(around, server.uid).some(
      (each) => each.server.uid === client.uid,
    );
    return !callsClient;
  };
  return declaredBackendsOf(around, client.uid).filter(isCalled).toReversed();
};

const hasCrashed = ({ facts }: ObservedPod, fault: Fault): boolean =>
  facts.containers.some(
    ({ lastTermination: end, restartCount }) =>
      restartCount > 1 && end !== null && end.finishedAtMs >= onsetOf(fault) - NEAR_ONSET_MS.before,
  );

const certainSuspect = ({ server }: Backend, kind: FaultKind, text: string): Suspect => ({
  ...suspectAt(server, kind, 1, text),
  isFact: true,
});

export interface BackendFacts extends Surroundings {
  /** All faults of the pass. */
  readonly faults: readonly Fault[];
}

type Check = (fault: Fault, around: BackendFacts) => Disturbance | undefined;

const symptomsByWorkload = oncePer((faults: readonly Fault[]) =>
  Map.groupBy(
    faults.flatMap(({ symptoms }) => symptoms),
    subjectKey,
  ),
);

/**
 * Estimates when a backend went down, or returns Infinity if nothing shows that. The times of a pod in a crash loop
 * move with each run, so an earlier symptom of the backend takes precedence.
 */
const downSinceMs = ({ server: { uid }, changes }: Backend, around: BackendFacts): UnixMs => {
  const symptomTimes = (symptomsByWorkload(around.faults).get(uid) ?? [])
    .filter((each) => each.outage || each.detector === 'CrashLoop')
    .map(beganAtMs);
  const pods = livingPods(around, uid).map(({ facts }) => facts);
  if (pods.length === 0) {
    // A StatefulSet creates the next pod only when the previous one is gone, so a restart can leave no pod.
    const restartMs = changes.findLast(isRestartOnly)?.atMs ?? Infinity;
    return Math.min(restartMs, ...symptomTimes);
  }
  const isOldCrashLoop = pods.every(({ containers }) =>
    containers.some(({ restartCount }) => restartCount > MAX_NEW_RESTARTS),
  );
  // The pods may have been crashing long before their last exit, so only a symptom can date the outage.
  if (isOldCrashLoop) return Math.min(...symptomTimes);
  const lastPodDownMs = Math.max(...pods.map((pod) => pod.notReadySinceMs ?? pod.createdAtMs));
  return Math.min(lastPodDownMs, ...symptomTimes);
};

/** Returns whether a change of the backend may be the cause. The gap of its rollout says nothing against it. */
const hasSuspectChange = (server: WorkloadRef, fault: Fault, around: Surroundings): boolean =>
  wasJustChanged(server, fault, around) && endOfPlannedGap(server, fault, around) === undefined;

const wentDownAtOnset = (backend: Backend, fault: Fault, around: BackendFacts): boolean => {
  const pods = livingPods(around, backend.server.uid);
  // Without a readiness probe, a crashing pod is Ready for a moment after each start.
  const isBetweenCrashes = (pod: ObservedPod): boolean =>
    hasCrashed(pod, fault) && around.nowMs - (pod.readySinceMs ?? 0) < AFTERMATH_MS;
  if (!pods.every((pod) => !pod.facts.ready || isBetweenCrashes(pod))) return false;
  // The backend was scaled to zero, or (below) a deploy is replacing its pods. The cause is then that change, which the
  // step `changes` weighs.
  if (backend.state === 'Stopped') return false;
  if (pods.every(({ isStarting }) => isStarting) && hasSuspectChange(backend.server, fault, around))
    return false;
  return isNearOnset(downSinceMs(backend, around), fault);
};

/** Blames a backend that lost its last Ready pod at about the onset, and is still down. */
export const backendDown: Check = (fault, around) => {
  const client = unexplainedClient(fault, around);
  if (client === undefined) return undefined;
  const backend = calledBackendsOf(client, around).find(
    (each) =>
      wentDownAtOnset(each, fault, around) &&
      !failsByItself(around, client.uid, each.server.uid, downSinceMs(each, around)),
  );
  if (backend === undefined) return undefined;
  const isCrashing = livingPods(around, backend.server.uid).some((pod) => hasCrashed(pod, fault));
  const cause = isCrashing
    ? certainSuspect(backend, 'Crash', 'its containers keep terminating')
    : certainSuspect(backend, 'Unavailable', 'it has no Ready pod');
  return blameBackend(cause, client, fault, null);
};

/**
 * Returns the time until which a cause must have lasted to explain the client's latest failures. That is the time of
 * the last known failure, less the time for which failures go on after their cause has ended.
 */
export const mustLastUntilMs = (
  client: WorkloadRef,
  { symptoms }: Fault,
  around: Surroundings,
): UnixMs => {
  const pods = livingPods(around, client.uid).map(({ facts }) => facts);
  // A container that has run for a while and is still not Ready is failing now. One that is in its back-off, or has
  // only just started, is known to have failed only until its last exit.
  const podFailureTimes = pods
    .filter(({ ready }) => !ready)
    .flatMap(({ containers }) => containers)
    .map(({ startedAtMs, lastTermination: end }) =>
      startedAtMs !== null && startedAtMs < around.nowMs - AFTERMATH_MS
        ? around.nowMs
        : (end?.finishedAtMs ?? 0),
    );
  // Without a Ready pod, requests fail whatever the backend does, so they count only while some pod is Ready.
  const requestFailureTimes = symptoms
    .filter((each) => detectsRequestFaults(each) && pods.some(({ ready }) => ready))
    .map(
      ({ symptom, newestSampleMs }) => symptom?.failingMs ?? symptom?.harmSeenMs ?? newestSampleMs,
    );
  // A shift fires only while good responses are missing.
  const shiftTimes = symptoms.flatMap(({ outage }) => (outage?.shift ? around.nowMs : []));
  const backlogTimes = symptoms.flatMap((each) =>
    each.detector === BACKLOG ? each.newestSampleMs : [],
  );
  return (
    Math.max(...podFailureTimes, ...requestFailureTimes, ...shiftTimes, ...backlogTimes) -
    AFTERMATH_MS
  );
};

/**
 * Blames a backend that restarted at about the onset. Only one with a single pod counts, because replicas that are
 * replaced one by one interrupt nothing.
 */
export const backendRestarted: Check = (fault, around) => {
  const client = unexplainedClient(fault, around);
  if (client === undefined) return undefined;
  const restartedAtOnset = ({ server }: Backend): boolean => {
    const [pod, secondPod] = livingPods(around, server.uid);
    if (!pod?.readySinceMs || secondPod || hasSuspectChange(server, fault, around)) return false;
    const restartTimes = [
      pod.facts.createdAtMs,
      ...pod.facts.containers.flatMap(({ lastTermination }) => lastTermination?.finishedAtMs ?? []),
    ];
    const restartMs = restartTimes.find((ms) => isNearOnset(ms, fault));
    if (restartMs === undefined || failsByItself(around, client.uid, server.uid, restartMs))
      return false;
    // A pod that was back before this time explains neither the onset nor the latest failures.
    if (pod.readySinceMs < onsetOf(fault) - AFTER_MS.steps) return false;
    const endMs = endOfEffects(livingPods(around, client.uid), pod.readySinceMs, fault);
    return endMs >= mustLastUntilMs(client, fault, around);
  };
  const backend = calledBackendsOf(client, around).find(restartedAtOnset);
  if (backend === undefined) return undefined;
  const cause = certainSuspect(
    backend,
    'Unavailable',
    'its only pod restarted as the failures began',
  );
  return blameBackend(cause, client, fault, null);
};
