// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when a restart may take its next step. With ReplacementFirst, the pod has been released from its ReplicaSet
 * (see execute/shared/replacement/release.ts), and is evicted once enough other pods serve. After the eviction, the
 * restart waits until the replacement is Ready.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import { getsTraffic, type PodFacts } from '../../../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import { DEADLOCK } from '../../../../base/domain/evidence/deadlock.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import { isZero } from '../../../safety/second-pod.ts';
import type { SettleInput, SettleResult } from '../../execute/action.ts';
import { whyMemberStays } from '../../execute/shared/replacement/choice.ts';
import { releaseAnnotationOf } from '../../execute/shared/replacement/release.ts';
import { beganAtMs } from '../../execute/shared/replacement/replace.ts';
import { measure } from './verify.ts';

/**
 * Finds the replacement: a pod of the same workload that was created after the action, and for a StatefulSet has the
 * same name, for a DaemonSet the same node. Only a DaemonSet's action records `target.nodeName`. A Ready pod is
 * preferred, then the oldest.
 */
export const findReplacement = (
  record: HealingAction,
  pods: readonly ObservedPod[],
): ObservedPod | null => {
  const { target, peersBefore, workload } = record.spec;
  const sinceMs = beganAtMs(record);
  const candidates = pods.filter(
    (pod) =>
      pod.facts.uid !== target.uid &&
      !peersBefore.includes(pod.facts.uid) &&
      !pod.facts.deleting &&
      pod.facts.createdAtMs >= sinceMs &&
      (!hasOrdinals(workload.kind) || pod.facts.name === target.name) &&
      (target.nodeName === undefined || pod.facts.nodeName === target.nodeName),
  );
  const byPreference = candidates.toSorted(
    (a, b) =>
      Number(b.readySinceMs !== null) - Number(a.readySinceMs !== null) ||
      a.facts.createdAtMs - b.facts.createdAtMs,
  );
  return byPreference[0] ?? null;
};

/** Returns why the replacement is not usable yet; `null` if it is Ready. */
const notReadyReason = (replacement: ObservedPod | null): string | null => {
  if (replacement === null) return 'no replacement';
  return replacement.readySinceMs === null
    ? `replacement ${replacement.facts.name} is not Ready`
    : null;
};

/** A released pod, and how many replicas served before. */
interface Released {
  readonly uid: string;
  readonly servedBefore: number;
}

/**
 * True if a released pod can safely be given back although its ReplicaSet is not the current one.
 *
 * That is so if the rollout was stuck before the restart, which shows in an unready pod of the current template that is
 * older than the unready replacement. A stuck rollout does not shrink the old ReplicaSet. So when that gets the
 * released pod back, it has one pod too many, and deletes the unready replacement.
 */
const wasRolloutStuckBefore = (
  pods: readonly PodFacts[],
  oldHash: string | undefined,
  currentHash: string | null,
): boolean => {
  const unready = pods.filter(({ ready }) => !ready);
  const replacements = unready.filter((pod) => pod.templateHash === oldHash && !pod.deleting);
  const stuckPods = unready.filter((pod) => pod.templateHash === currentHash);
  return replacements.some(({ createdAtMs }) =>
    stuckPods.some((stuck) => stuck.createdAtMs < createdAtMs),
  );
};

/**
 * Decides what happens to a released pod.
 *
 * - `settled`: it may be evicted, because as many other pods serve as the workload wants, or as served before.
 * - `waiting`: it is given back at the timeout. `keepWaiting` prevents that where it would do harm. In particular, a
 *   ReplicaSet that is no longer the current one would delete the pod at once, bypassing any PodDisruptionBudget.
 * - `obsolete`: the workload is scaled to 0, so the pod is given back at once, to be deleted.
 */
export const settleRelease = (
  { uid, servedBefore }: Released,
  { pods, workload, templateHash }: SeenWorkload,
  nowMs: UnixMs,
): SettleResult => {
  const released = pods.find(({ facts }) => facts.uid === uid);
  if (released === undefined || released.facts.deleting) return { kind: 'settled' };
  // There is no ReplicaSet to which the pod could be given back.
  if (workload === null)
    return { kind: 'waiting', what: 'the workload was deleted', keepWaiting: true };
  if (workload.desiredReplicas === 0) {
    return { kind: 'obsolete', what: `${workload.ref.kind} ${workload.ref.name} was scaled to 0` };
  }
  // The released pod itself may be starting on its data, and must not be stopped meanwhile.
  const starting = startingWithData([released.facts], nowMs);
  if (starting !== null) return { kind: 'waiting', what: starting, keepWaiting: true };
  const minReadyMs = (workload.rollout?.minReadySeconds ?? 0) * 1000;
  const serving = pods.filter(
    ({ facts, readySinceMs }) =>
      facts.uid !== released.facts.uid &&
      !facts.deleting &&
      getsTraffic(workload, facts) &&
      readySinceMs !== null &&
      // The age compares our clock with the kubelet's, which may differ, so it counts only with minReadySeconds.
      (minReadyMs === 0 || nowMs - readySinceMs >= minReadyMs),
  );
  const wanted = Math.min(workload.desiredReplicas, Math.max(1, servedBefore));
  const peers = pods.map(({ facts }) => facts);
  const whyWait =
    serving.length >= wanted
      ? whyMemberStays(released.facts, { peers, desiredReplicas: workload.desiredReplicas, nowMs })
      : `${serving.length} of ${wanted} replicas are Ready beside ${released.facts.name}`;
  if (whyWait === null) return { kind: 'settled' };
  const hash = releaseAnnotationOf(released.facts)?.hash;
  const canBeGivenBack = hash === templateHash || wasRolloutStuckBefore(peers, hash, templateHash);
  return { kind: 'waiting', what: whyWait, keepWaiting: !canBeGivenBack };
};

/**
 * Deadlocked pods that wait for each other's calls are evicted without a pause. After `timeout` the rest is given up,
 * because a late eviction would only restart a single pod.
 */
const nextOfCycle = ({ record: { spec, status }, done, nowMs }: SettleInput): SettleResult =>
  nowMs - Date.parse(status?.actedAt ?? '') >= durationMs(spec.limits.timeout)
    ? {
        kind: 'obsolete',
        reason: 'Refused',
        what: `only ${done} of ${spec.intents.length} pods could be evicted within \`timeout\` (${spec.limits.timeout})`,
      }
    : { kind: 'settled' };

/**
 * How many pods must serve before the released pod is evicted. Usually that is the number predicted when the action was
 * created. After a wait for approval that number may be outdated, so the replacement decides instead: until it is
 * Ready, the result is Infinity, which `settleRelease` caps at the desired replicas. Then the pods that are Ready now
 * are enough.
 */
const requiredServingPods = ({ record, pods }: SettleInput): number => {
  const { mode, predicted, target } = record.spec;
  if (mode !== 'Approve') return predicted.readyReplicas.at(-1) ?? predicted.desiredReplicas;
  if (notReadyReason(findReplacement(record, pods)) !== null) return Number.POSITIVE_INFINITY;
  return pods.filter(({ facts }) => facts.uid !== target.uid && facts.ready && !facts.deleting)
    .length;
};

/**
 * True if the replacement finds no node, the OOM kill is near, and the workload can do without one pod. The wait is
 * then cut short, because evicting the leaking pod first would free its place.
 */
const needsPlaceOfOldPod = ({ record, pods, workload, nowMs }: SettleInput): boolean => {
  const { spec } = record;
  const isUnschedulable = findReplacement(record, pods)?.obstacle?.reason === 'Unschedulable';
  const mayLosePod =
    (workload?.desiredReplicas ?? 0) > 2 && !isZero(workload?.rollout?.maxUnavailable ?? '');
  const oomKillAtMs =
    Date.parse(spec.cause.observedAt) + (measure(spec, 'lower80TimeToOomMs') ?? Infinity);
  const replacedAtMs = nowMs + (measure(spec, 'replacementMs') ?? 0);
  return isUnschedulable && mayLosePod && replacedAtMs >= oomKillAtMs;
};

/** Undoes the restart if the replacement has pulled another image, and fails with it. */
const ifImageFailed = ({
  record: { spec, status },
  templateHash,
}: SettleInput): SettleResult | null => {
  if (status?.newImage?.verdict !== 'Failed') return null;
  // After a deploy the old pod cannot be given back, and its replacement no longer matters.
  const wasDeployedSince = templateHash !== null && templateHash !== spec.images?.revision;
  if (wasDeployedSince) return null;
  return { kind: 'obsolete', reason: 'Ineffective', what: status.newImage.message };
};

/** A restart has settled when the replacement is Ready; a released pod, when enough other pods serve. */
export const settleRestart = (observation: SettleInput): SettleResult => {
  const { record, pods, done, nowMs } = observation;
  const { target, intents, together, cause } = record.spec;
  const failed = ifImageFailed(observation);
  if (failed) return failed;
  const isEvictionPending = done < intents.length;
  if (isEvictionPending) {
    const isCallCycle = together !== undefined;
    if (isCallCycle) return nextOfCycle(observation);
    const result = settleRelease(
      { uid: target.uid, servedBefore: requiredServingPods(observation) },
      observation,
      nowMs,
    );
    return result.kind === 'waiting' && needsPlaceOfOldPod(observation)
      ? { ...result, isUrgent: true }
      : result;
  }
  // A stuck process often ignores SIGTERM, and keeps its locks until the kubelet kills it.
  if (cause.type === DEADLOCK && pods.some(({ facts }) => facts.uid === target.uid))
    return { kind: 'waiting', what: `pod ${target.name} is still terminating` };
  const replacement = findReplacement(record, pods);
  const whyNotReady = notReadyReason(replacement);
  if (replacement === null || whyNotReady !== null)
    return { kind: 'waiting', what: whyNotReady ?? '' };
  const { name, uid } = replacement.facts;
  const readyAt = new Date(replacement.readySinceMs ?? 0).toISOString();
  return { kind: 'settled', replacement: { name, uid, readyAt } };
};
