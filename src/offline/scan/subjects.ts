// SPDX-License-Identifier: Apache-2.0
/** Gives every pod a workload, also where its owners were not read or it has none. */

import type { PodFacts, WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { typeOf } from '../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { hasEnded } from '../../control/healing/detect/availability/evictions.ts';
import {
  controllerOf,
  type ObservedPod,
  workloadFacts,
} from '../../kubernetes/objects/pod-facts.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { type Inventory, keyOf } from './inventory.ts';

export interface Subject {
  readonly workload: WorkloadFacts;
  readonly pods: readonly ObservedPod[];
}

/** A ReplicaSet has the name of its owner and the hash of its template. */
const ownerOf = (pod: PodFacts): WorkloadRef => {
  const { controller, namespace, name, uid, labels, templateHash, isStatic } = pod;
  if (controller === null || isStatic)
    return { apiVersion: 'v1', kind: 'Pod', namespace, name, uid };
  if (controller.kind !== 'ReplicaSet' || !controller.name.endsWith(`-${templateHash}`))
    return { ...controller, namespace };
  return {
    ...typeOf('pod-template-hash' in labels ? 'Deployment' : 'Rollout'),
    namespace,
    name: controller.name.slice(0, -templateHash.length - 1),
    uid: controller.uid,
  };
};

/** A pod that runs to completion need not be Ready, and those of a CI runner or a workflow may queue or fail. */
const isExpectedReady = ({ facts, trouble, obstacle, runsToCompletion }: ObservedPod): boolean => {
  if (hasEnded(facts) || (facts.deleting && trouble === undefined)) return false;
  if (!runsToCompletion) return true;
  const [isPending, isStuck] = [facts.phase === 'Pending', obstacle?.container !== undefined];
  return facts.controller === null || isBatch(facts.controller)
    ? isPending || isStuck
    : isPending && isStuck;
};

/** It wants as many pods as it has. Without its object a Job has no runs, so it is evaluated by its pods too. */
const inferred = (all: readonly ObservedPod[]): readonly Subject[] => {
  const owner = ownerOf((all[0] as ObservedPod).facts);
  const type = { kind: owner.kind, apiVersion: isBatch(owner) ? '' : owner.apiVersion };
  const pods = all.filter(
    (pod) => isExpectedReady(pod) || hasEnded(pod.facts) || pod.facts.deleting,
  );
  const desiredReplicas = pods.filter(isExpectedReady).length;
  const facts = workloadFacts({ metadata: { ...owner, resourceVersion: '0' } }, type);
  return facts ? [{ workload: { ...facts, desiredReplicas, isInferred: true }, pods }] : [];
};

/** A ReplicaSet whose pods are refused has none from which its workload could be inferred. */
const refusedIn = (inventory: Inventory, namespace: string): readonly WorkloadFacts[] =>
  inventory.refused.flatMap((raw) => {
    const owner = controllerOf(raw);
    if (
      at(raw, 'metadata', 'namespace') !== namespace ||
      (owner && !inventory.isUnread(owner.kind))
    )
      return [];
    return workloadFacts(raw, { apiVersion: 'apps/v1', kind: 'ReplicaSet' }) ?? [];
  });

/** The uids of the objects that create the pods of a workload. */
export const creatorsOf = ({ state }: Inventory, { ref }: WorkloadFacts): readonly string[] =>
  isBatch(ref) ? (state.runsOf(ref) ?? []).map(({ uid }) => uid) : [ref.uid];

export const subjectsIn = (inventory: Inventory, namespace: string): readonly Subject[] => {
  const { state } = inventory;
  const workloads = [
    ...state.allWorkloads(namespace).filter(({ isInferred }) => !isInferred),
    ...refusedIn(inventory, namespace),
  ];
  const podsOf = (workload: WorkloadFacts) =>
    creatorsOf(inventory, workload)
      .flatMap((uid) => state.podsOf(uid))
      .filter(({ facts }) => facts.namespace === namespace);
  const owned = new Set(workloads.flatMap(podsOf).map(({ facts }) => facts.uid));
  const others = Map.groupBy(
    state.pods(namespace).filter(({ facts }) => !owned.has(facts.uid)),
    ({ facts }) => keyOf(ownerOf(facts)),
  );
  const known = workloads.map((workload) => {
    const pods = [...podsOf(workload), ...(others.get(keyOf(workload.ref)) ?? [])];
    others.delete(keyOf(workload.ref));
    return { workload, pods };
  });
  return [...known, ...[...others.values()].flatMap(inferred)];
};
