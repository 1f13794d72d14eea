// SPDX-License-Identifier: Apache-2.0
/** The checks in which the pods of a backend explain its client. They read objects only, so they may merge Incidents. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isEdit, isOwnChange, isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  type Disturbance,
  isSure,
  type Suspect,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { type FaultKind, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import { AFTERMATH_MS, beganAtMs, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { detectsRequestFaults, isFinding, isLeaking } from '../faults/cases.ts';
import type { Backend, Fault, Surroundings } from '../model.ts';
import {
  clientOf,
  declaredBackendsOf,
  isStore,
  isWithoutReason,
  livingPods,
  movedTo,
  onsetOf,
  suspectAt,
} from './surroundings.ts';

/** A client's probes and pools notice an outage late, and its onset is the start of a scrape. */
const NEAR_MS = { before: 120_000, after: 75_000 } as const;
/** A change of the client within this time before the onset competes with its backend. */
const CHANGED_MS = 90_000;
/** With more, a crash loop may be days old. */
const MAX_NEW_RESTARTS = 6;
const CLIENT_DETECTORS = [
  'ErrorRate',
  'Latency',
  'CrashLoop',
  'NewLogPattern',
  'RolloutRegression',
];

export const isNear = (atMs: UnixMs, fault: Fault): boolean =>
  atMs >= onsetOf(fault) - NEAR_MS.before && atMs <= onsetOf(fault) + NEAR_MS.after;

const wasJustChanged = (workload: WorkloadRef, fault: Fault, { state }: Surroundings): boolean => {
  const fromMs = onsetOf(fault) - CHANGED_MS;
  return state.changes
    .of(workload, 0)
    .filter((each) => ['Template', 'ConfigMap', 'Flag'].includes(each.kind) && isEdit(each))
    .filter((each) => !isOwnChange(each) && !(each.kind === 'Template' && isRestartOnly(each)))
    .some(
      ({ atMs, loadedMs = 0 }) =>
        atMs >= fromMs || (loadedMs >= fromMs && loadedMs <= onsetOf(fault)),
    );
};

/** Finds the client, unless it has a reason of its own. */
const unexplainedClient = (fault: Fault, around: Surroundings): WorkloadRef | undefined => {
  const [{ disturbance, symptoms }, client] = [fault, clientOf(fault)];
  if (client === undefined || isFinding(fault) || isLeaking(fault)) return undefined;
  const { kind = 'Code', release, flag, podUid } = disturbance?.suspects[0] ?? {};
  const hasOtherReadyPod = livingPods(around, client.uid).some(
    ({ facts }) => podUid && facts.uid !== podUid && facts.ready,
  );
  const isProven =
    disturbance !== null && isSure(disturbance) && Boolean(release || flag || hasOtherReadyPod);
  const mayBeVictim =
    (isWithoutReason(kind) || isCausedByChange(kind)) &&
    symptoms.every(({ outage, detector }) =>
      outage
        ? isProgramFailure(outage.reason) && outage.reason !== 'OOMKilled'
        : CLIENT_DETECTORS.includes(detector),
    );
  return mayBeVictim && !isProven && !wasJustChanged(client, fault, around) ? client : undefined;
};

/** A Secret or a release does not say who calls whom, unless only one of the two is a store. The deepest come first. */
const calledBy = (client: WorkloadRef, around: Surroundings): readonly Backend[] =>
  declaredBackendsOf(around, client.uid)
    .filter(
      ({ sources, server }) =>
        sources.some(({ type }) => type === 'Setting') || isStore(around, server),
    )
    .filter(
      ({ server }) =>
        isStore(around, server) ||
        !declaredBackendsOf(around, server.uid).some((each) => each.server.uid === client.uid),
    )
    .toReversed();

const hasCrashed = ({ facts }: ObservedPod, fault: Fault): boolean =>
  facts.containers.some(
    ({ lastTermination: end, restartCount }) =>
      restartCount > 1 && end !== null && end.finishedAtMs >= onsetOf(fault) - NEAR_MS.before,
  );

const factAt = ({ server }: Backend, kind: FaultKind, text: string): Suspect => ({
  ...suspectAt(server, kind, 1, text),
  isFact: true,
});

export interface BackendFacts extends Surroundings {
  /** All faults of the pass. */
  readonly faults: readonly Fault[];
}

type Check = (fault: Fault, around: BackendFacts) => Disturbance | undefined;

/** In a crash loop a pod's own times move with each run, so a symptom dates the outage if there is one. Infinity: nothing does. */
const downSinceMs = ({ server: { uid }, changes }: Backend, around: BackendFacts): UnixMs => {
  const symptoms = around.faults
    .flatMap((each) => each.symptoms)
    .filter((each) => subjectKey(each) === uid && (each.outage || each.detector === 'CrashLoop'));
  const pods = livingPods(around, uid).map(({ facts }) => facts);
  const isUndated = pods.every(({ containers }) =>
    containers.some(({ restartCount }) => restartCount > MAX_NEW_RESTARTS),
  );
  const ofPods = Math.max(...pods.map((each) => each.notReadySinceMs ?? each.createdAtMs));
  // A StatefulSet creates the next pod only when the previous one is gone.
  const restart = pods.length === 0 ? changes.findLast(isRestartOnly) : undefined;
  return Math.min(restart?.atMs ?? (isUndated ? Infinity : ofPods), ...symptoms.map(beganAtMs));
};

export const backendDown: Check = (fault, around) => {
  const client = unexplainedClient(fault, around);
  if (client === undefined) return undefined;
  for (const backend of calledBy(client, around)) {
    const pods = livingPods(around, backend.server.uid);
    const crashes = pods.some((each) => hasCrashed(each, fault));
    // Without a readiness probe, a crashing pod is Ready for a moment after each start.
    const isDown = pods.every(
      (each) =>
        !each.facts.ready ||
        (hasCrashed(each, fault) && around.nowMs - (each.readySinceMs ?? 0) < AFTERMATH_MS),
    );
    // The verdict on its change decides while a deploy is replacing it, or has stopped it.
    const isChanging =
      backend.state === 'Stopped' ||
      (pods.every(({ isStarting }) => isStarting) && wasJustChanged(backend.server, fault, around));
    if (isDown && !isChanging && isNear(downSinceMs(backend, around), fault))
      return movedTo(
        crashes
          ? factAt(backend, 'Crash', 'its containers keep terminating')
          : factAt(backend, 'Unavailable', 'it has no Ready pod'),
        client,
        fault,
        null,
      );
  }
  return undefined;
};

/** Whatever ended before the returned time cannot explain the fault. A container in its back-off proves nothing. */
export const failsBeyondMs = (
  client: WorkloadRef,
  { symptoms }: Fault,
  around: Surroundings,
): UnixMs => {
  const pods = livingPods(around, client.uid).map(({ facts }) => facts);
  const ofPods = pods
    .filter(({ ready }) => !ready)
    .flatMap(({ containers }) => containers)
    .map(({ startedAtMs, lastTermination: end }) =>
      startedAtMs !== null && startedAtMs < around.nowMs - AFTERMATH_MS
        ? around.nowMs
        : (end?.finishedAtMs ?? 0),
    );
  const ofRequests = symptoms
    .filter((each) => detectsRequestFaults(each) && pods.some(({ ready }) => ready))
    .map(
      ({ symptom, newestSampleMs }) => symptom?.failingMs ?? symptom?.harmSeenMs ?? newestSampleMs,
    );
  return Math.max(...ofPods, ...ofRequests) - AFTERMATH_MS;
};

/** Replicas that are replaced one by one interrupt nothing. */
export const backendRestarted: Check = (fault, around) => {
  const client = unexplainedClient(fault, around);
  if (client === undefined) return undefined;
  const backend = calledBy(client, around).find((each) => {
    const [pod, second] = livingPods(around, each.server.uid);
    if (!pod?.readySinceMs || second || wasJustChanged(each.server, fault, around)) return false;
    const startsMs = [
      pod.facts.createdAtMs,
      ...pod.facts.containers.flatMap(({ lastTermination }) => lastTermination?.finishedAtMs ?? []),
    ];
    return (
      startsMs.some((ms) => isNear(ms, fault)) &&
      pod.readySinceMs >=
        Math.max(onsetOf(fault) - AFTER_MS.steps, failsBeyondMs(client, fault, around))
    );
  });
  return (
    backend &&
    movedTo(
      factAt(backend, 'Unavailable', 'its only pod restarted as the failures began'),
      client,
      fault,
      null,
    )
  );
};
