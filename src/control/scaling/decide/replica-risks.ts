// SPDX-License-Identifier: Apache-2.0
/**
 * What `addReplicas` must know to run without approval: that another pod may run, and that the pods it has added
 * work. Both follow from the ReplicaHold and the cluster, so a new leader decides the same. Pure.
 */
import { isNotReadyYet } from '../../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../../base/domain/cluster/workload-kinds.ts';
import {
  exclusiveResource,
  singleNodeClaim,
  strategyWithoutSurge,
} from '../../safety/second-pod.ts';
import type { ScalingFacts } from './facts.ts';

type Pod = ScalingFacts['pods'][number];

/** Longer than the kubelet's longest back-off, so that a pod in a crash loop always has a crash within it. */
const CRASH_MEMORY_MS = 600_000;

/** A workload to which its owner has given several replicas shows that they can run together, whatever its strategy. */
const singleton = ({ workload }: ScalingFacts, ownReplicas: number): string | null => {
  if (ownReplicas > 1) return null;
  if (workload.rollout === null)
    return `${workload.ref.kind} ${workload.ref.name} has one replica, and never starts a second by itself`;
  const strategy = strategyWithoutSurge(workload);
  return strategy && `there is one replica, and ${strategy}`;
};

const secondPodBlocker = (facts: ScalingFacts, ownReplicas: number): string | null => {
  const { newestPod } = facts;
  if (newestPod?.kind !== 'known')
    return `the pod or its claims could not be read: ${newestPod?.missing}`;
  const { pod, accessModes, writableHostPath } = newestPod.value;
  return (
    exclusiveResource(pod) ??
    singleNodeClaim(pod, accessModes) ??
    (writableHostPath && `the pods can write to their node through volume ${writableHostPath}`) ??
    (pod.runsStore ? 'each pod runs a data store, and would have other data' : null) ??
    singleton(facts, ownReplicas)
  );
};

/**
 * Says why another pod is not known to be harmless; `null`: it is.
 * @param ownReplicas the replicas without those that the rule has added
 */
export const secondPodRisk = (facts: ScalingFacts, ownReplicas: number): string | null => {
  const { workload, pods } = facts;
  if (hasOrdinals(workload.ref.kind) && pods.some(({ writableVolume }) => writableVolume))
    return 'the added pods may take over data, and are removed without handing it back';
  const blocker = secondPodBlocker(facts, ownReplicas);
  return blocker && `another pod may not start, or may corrupt data or repeat work: ${blocker}`;
};

const hasCrashedSince = ({ containers }: Pod, sinceMs: number): boolean =>
  containers.some(({ lastTermination }) => (lastTermination?.finishedAtMs ?? 0) > sinceMs);

/** Returns whether the only pods that are not Ready are still within the time that their probes give them to start. */
export const areStarting = ({ pods, nowMs }: ScalingFacts): boolean => {
  const unready = pods.filter(({ ready }) => !ready);
  const isStarting = (pod: Pod): boolean =>
    isNotReadyYet(pod) && nowMs < (pod.startsUntilMs ?? 0) && !hasCrashedSince(pod, 0);
  return unready.length > 0 && unready.every(isStarting);
};

/**
 * Says why the last increase is not known to have worked; `null`: it has. Every pod counts, because the added ones may
 * have taken what the others need. A pod without a readiness probe is Ready between its crashes.
 */
export const unreadyRisk = (
  { pods, nowMs }: ScalingFacts,
  { replicas, increasedAtMs }: { readonly replicas: number; readonly increasedAtMs: number },
): string | null => {
  const sinceMs = Math.max(increasedAtMs, nowMs - CRASH_MEMORY_MS);
  const working = pods.filter((pod) => pod.ready && !hasCrashedSince(pod, sinceMs)).length;
  return working >= replicas
    ? null
    : `only ${working} of ${replicas} pods are Ready without a crash since the last increase, so more may exhaust what they share, such as the connections of a database`;
};
