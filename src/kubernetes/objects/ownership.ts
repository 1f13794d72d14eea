// SPDX-License-Identifier: Apache-2.0
/** Who owns a pod in the end: a StatefulSet directly, a Deployment through a ReplicaSet. */
import type { Controller } from '../../base/domain/actions/healing.ts';
import { controllerOf, type ObservedPod, observedPod } from './pod-facts.ts';
import { textAt } from './raw-json.ts';

const REPLICA_SET = 'ReplicaSet';

/** The owners that a pod may have, from one list of ReplicaSets. */
export type ReplicaSetOwners = ReadonlyMap<string, Controller>;

/** Maps the uid of each ReplicaSet to the owner that controls it. */
export const replicaSetOwners = (replicaSets: readonly unknown[]): ReplicaSetOwners => {
  const owners = new Map<string, Controller>();
  for (const each of replicaSets) {
    const owner = controllerOf(each);
    if (owner !== null) owners.set(textAt(each, 'metadata', 'uid'), owner);
  }
  return owners;
};

/** Finds the uid of the workload that owns a pod; `null`: none that we know. */
export const workloadUidOf = (pod: ObservedPod, owners: ReplicaSetOwners): string | null => {
  const { controller } = pod.facts;
  if (controller === null) return null;
  const top = controller.kind === REPLICA_SET ? owners.get(controller.uid) : controller;
  return top?.uid ?? null;
};

/** Reads pods from raw items; what is no pod is left out. */
export const observedPods = (items: readonly unknown[]): readonly ObservedPod[] =>
  items.map(observedPod).filter((pod): pod is ObservedPod => pod !== null);
