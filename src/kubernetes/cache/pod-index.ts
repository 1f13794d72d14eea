// SPDX-License-Identifier: Apache-2.0

import type { Controller, WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { RELEASED, SERVING, WITHDRAWN } from '../../base/domain/cluster/marks.ts';
import { FORCE } from '../../base/domain/cluster/repair-site.ts';
import { sharingParts } from '../../base/domain/runtime/shared-parts.ts';
import { hasWatchOnlyOwner, inferredWorkloads, type OtherPod } from '../objects/other-owners.ts';
import type { ObservedPod } from '../objects/pod-facts.ts';
import { ObjectStore } from './object-store.ts';

/** A pod with its owner, as it is sent to the analysis worker, whether or not a policy selects it. */
export interface KnownPod {
  readonly pod: ObservedPod;
  /** `null`: it has no controller, or its owner is not known. */
  readonly owner: WorkloadRef | null;
}

/** Changes of pods and of their owners. */
export interface PodChanges {
  /** Pods that came or changed, or whose owner did, by uid; `null`: gone. */
  readonly pods: ReadonlyMap<string, KnownPod | null>;
  /** Uids of workloads that own another pod than before, or one that changed. */
  readonly owners: ReadonlySet<string>;
}

const REPLICA_SET = 'ReplicaSet';

/** Compares two objects shallowly, ignoring some fields. */
const differ = <T extends object>(a: T, b: T, except: readonly (keyof T)[]): boolean =>
  (Object.keys({ ...a, ...b }) as (keyof T)[]).some(
    (name) => a[name] !== b[name] && !except.includes(name),
  );

/** True when a field that the controllers read has changed. Most updates of a pod change none. */
const hasRelevantChange = (before: ObservedPod, now: ObservedPod): boolean =>
  [RELEASED, FORCE].some((key) => before.facts.annotations[key] !== now.facts.annotations[key]) ||
  differ(before.facts, now.facts, ['resourceVersion', 'annotations']) ||
  differ(before, now, ['facts']);

const endedAtMs = ({ facts }: ObservedPod): number =>
  Math.max(0, ...facts.containers.map(({ lastTermination }) => lastTermination?.finishedAtMs ?? 0));

/** The kubelet reports only the latest termination of a container. */
const withServed = (known: ObservedPod | undefined, pod: ObservedPod): ObservedPod => {
  if (known === undefined || pod.oomRunsMs === undefined) return pod;
  const [endMs, { servedMs, readySinceMs }] = [endedAtMs(pod), known];
  if (endMs <= endedAtMs(known)) return servedMs ? { ...pod, servedMs } : pod;
  const last = Math.max(0, endMs - (readySinceMs ?? endMs));
  return { ...pod, servedMs: { first: servedMs?.first ?? last, last } };
};

/** A map of sets that holds no empty one. */
class Groups {
  readonly #groups = new Map<string, Set<string>>();

  of(key: string): Iterable<string> {
    return this.#groups.get(key) ?? [];
  }

  add(key: string, member: string): void {
    this.#groups.getOrInsert(key, new Set()).add(member);
  }

  delete(key: string, member: string): void {
    const group = this.#groups.get(key);
    group?.delete(member);
    if (group?.size === 0) this.#groups.delete(key);
  }
}

/**
 * Knows which workload owns which pods, directly or through a ReplicaSet, whichever of them is seen
 * first. One change costs as much as the pods that it concerns, however many others there are.
 */
export class PodIndex {
  readonly #pods = new Map<string, ObservedPod>();
  /** Uids of pods by that of their controller. */
  readonly #controlled = new Groups();
  /** Owner of each ReplicaSet that has one, by uid. */
  readonly #replicaSets = new Map<string, Controller>();
  /** Uids of ReplicaSets by that of their owner. */
  readonly #replicaSetsOf = new Groups();
  readonly #released = new Set<string>();
  readonly #withdrawn = new Set<string>();
  readonly #forced = new Set<string>();
  /** Pods that {@link hasWatchOnlyOwner}, by namespace and uid. */
  readonly #others = new ObjectStore<OtherPod>();
  #changed = new Set<string>();
  #owners = new Set<string>();

  /** One pod by uid. */
  get(uid: string): ObservedPod | undefined {
    return this.#pods.get(uid);
  }

  /** Pods that carry the mark of having been taken out of their ReplicaSet. */
  released(): readonly ObservedPod[] {
    return this.#read(this.#released);
  }

  /** Pods that clients are kept off. */
  withdrawn(): readonly ObservedPod[] {
    return this.#read(this.#withdrawn);
  }

  /** Pods that a recovery has restarted as a group of one. */
  forced(): readonly ObservedPod[] {
    return this.#read(this.#forced);
  }

  /** The pods that a workload owns. */
  of(workloadUid: string): readonly ObservedPod[] {
    const direct = this.#read(this.#controlled.of(workloadUid)).filter(
      ({ facts }) => facts.controller?.kind !== REPLICA_SET,
    );
    const sets = [...this.#replicaSetsOf.of(workloadUid)];
    return [...direct, ...sets.flatMap((set) => this.#read(this.#controlled.of(set)))];
  }

  /** Stores the current version of a pod. @returns false when no field that is read has changed */
  put(pod: ObservedPod): boolean {
    const { uid, controller, annotations, labels } = pod.facts;
    const known = this.#pods.get(uid);
    const [sibling = ''] = this.#controlled.of(controller?.uid ?? '');
    const now = sharingParts(known ?? this.#pods.get(sibling), withServed(known, pod));
    this.#pods.set(uid, now);
    if (known !== undefined && !hasRelevantChange(known, now)) return false;
    const before = known?.facts.controller;
    if (before != null && before.uid !== controller?.uid) this.#unlink(uid, before);
    if (controller !== null) this.#controlled.add(controller.uid, uid);
    if (Object.hasOwn(annotations, RELEASED)) this.#released.add(uid);
    else this.#released.delete(uid);
    if (labels[SERVING] === WITHDRAWN) this.#withdrawn.add(uid);
    else this.#withdrawn.delete(uid);
    if (Object.hasOwn(annotations, FORCE)) this.#forced.add(uid);
    else this.#forced.delete(uid);
    this.#changed.add(uid);
    this.#touch(controller);
    this.#classify(now);
    return true;
  }

  /** Forgets a pod. */
  delete({ facts }: ObservedPod): void {
    const { uid } = facts;
    const controller = this.#pods.get(uid)?.facts.controller;
    if (controller != null) this.#unlink(uid, controller);
    this.#pods.delete(uid);
    this.#others.set(facts.namespace, uid, null);
    this.#released.delete(uid);
    this.#withdrawn.delete(uid);
    this.#forced.delete(uid);
    this.#changed.add(uid);
  }

  /** Sets the owner of a ReplicaSet; `null`: it has none, or was deleted. */
  own(replicaSetUid: string, owner: Controller | null): void {
    const before = this.#replicaSets.get(replicaSetUid);
    if (before?.uid === owner?.uid) return;
    if (before !== undefined) {
      this.#replicaSets.delete(replicaSetUid);
      this.#replicaSetsOf.delete(before.uid, replicaSetUid);
      this.#owners.add(before.uid);
    }
    if (owner !== null) {
      this.#replicaSets.set(replicaSetUid, owner);
      this.#replicaSetsOf.add(owner.uid, replicaSetUid);
      this.#owners.add(owner.uid);
    }
    for (const pod of this.#read(this.#controlled.of(replicaSetUid))) {
      this.#changed.add(pod.facts.uid);
      this.#classify(pod);
    }
  }

  /** The owners of kinds that are not watched; the same array until one of their pods changes. */
  otherOwners(namespace: string): readonly WorkloadFacts[] {
    return inferredWorkloads(this.#others.list(namespace));
  }

  #classify(pod: ObservedPod): void {
    const owner = this.#ownerOf(pod);
    const { namespace, uid } = pod.facts;
    this.#others.set(
      namespace,
      uid,
      owner && hasWatchOnlyOwner(pod, owner) ? { pod, owner } : null,
    );
  }

  /** What changed since the last call. */
  takeChanges(): PodChanges {
    const pods = new Map<string, KnownPod | null>();
    for (const uid of this.#changed) {
      const pod = this.#pods.get(uid);
      pods.set(uid, pod === undefined ? null : { pod, owner: this.#ownerOf(pod) });
    }
    const changes = { pods, owners: this.#owners };
    this.#changed = new Set();
    this.#owners = new Set();
    return changes;
  }

  #read(uids: Iterable<string>): readonly ObservedPod[] {
    const found: ObservedPod[] = [];
    for (const uid of uids) {
      const pod = this.#pods.get(uid);
      if (pod !== undefined) found.push(pod);
    }
    return found;
  }

  /** The top-level owner: the controller itself, or the owner of the ReplicaSet. */
  #top(controller: Controller | null): Controller | null {
    return controller?.kind === REPLICA_SET
      ? (this.#replicaSets.get(controller.uid) ?? null)
      : controller;
  }

  #ownerOf({ facts }: ObservedPod): WorkloadRef | null {
    const owner = this.#top(facts.controller);
    if (owner === null) return null;
    const { apiVersion, kind, name, uid } = owner;
    return { apiVersion, kind, namespace: facts.namespace, name, uid };
  }

  #unlink(podUid: string, controller: Controller): void {
    this.#controlled.delete(controller.uid, podUid);
    this.#touch(controller);
  }

  #touch(controller: Controller | null): void {
    const owner = this.#top(controller);
    if (owner !== null) this.#owners.add(owner.uid);
  }
}
