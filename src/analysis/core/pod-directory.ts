// SPDX-License-Identifier: Apache-2.0
/**
 * Resolves the identity that telemetry claims against the pods of the API server. A mismatch is refused, not guessed.
 */

import {
  type ContainerFacts,
  type ContainerRef,
  containerKey,
  type ObjectDelta,
  type WorkloadName,
  workloadKey,
} from '../../base/domain/cluster/entity.ts';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type IdentityClaim, saidByOf } from '../../base/domain/telemetry/identity-claim.ts';
import type { DropReason } from './drop-reason.ts';
import { namespaceTenant, senderTenant, type Tenant } from './quota.ts';

/** The container of a valid claim, or the reason for refusing it. */
export type Identity =
  | { readonly kind: 'container'; readonly key: string; readonly facts: ContainerFacts }
  | { readonly kind: 'refused'; readonly reason: DropReason };

/**
 * The time from which a container's samples count: its start or, while it is not running, the end of its previous run.
 * Never earlier than its pod's creation.
 */
export const runStartMs = (facts: ContainerFacts): UnixMs =>
  Math.max(
    facts.podCreatedAtMs,
    facts.startedAtMs ?? facts.lastTermination?.finishedAtMs ?? facts.podCreatedAtMs,
  );

export interface EndedRun {
  /** See `containerKey`. */
  readonly key: string;
  /** When the next run began; `null`: the container is gone. */
  readonly nextMs: UnixMs | null;
}

/** A change of a pod, with what it means for state that is kept by pod or container. */
export type PodChange = ObjectDelta & {
  readonly isNew: boolean;
  readonly ended: readonly EndedRun[];
};

const endedRun = (before: ContainerFacts, now: ContainerFacts | undefined): EndedRun[] => {
  const key = containerKey(before.ref.pod.uid, before.ref.container);
  if (now === undefined) return [{ key, nextMs: null }];
  const nextMs = runStartMs(now);
  const isSame = now.restartCount === before.restartCount && nextMs <= runStartMs(before);
  return isSame ? [] : [{ key, nextMs }];
};

interface Pod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly createdAtMs: number;
  readonly containers: readonly ContainerFacts[];
  /** Empty: not scheduled, or not known. */
  readonly nodeName: string;
  readonly ips: readonly string[];
  /** Key of its workload; empty: none. */
  readonly workload: string;
}

const containerOf = (pod: Pod | undefined, name: string): ContainerFacts | undefined =>
  pod?.containers.find(({ ref }) => ref.container === name);

/** Reference counts of the names that pods use. */
class UseCounts {
  readonly #counts = new Map<string, number>();

  has(name: string): boolean {
    return this.#counts.has(name);
  }

  add(name: string, by: 1 | -1): void {
    if (name === '') return;
    const count = (this.#counts.get(name) ?? 0) + by;
    if (count > 0) this.#counts.set(name, count);
    else this.#counts.delete(name);
  }
}

/** How many uids and names of deleted pods are remembered: a pod's last telemetry arrives after its deletion. */
const MAX_DELETED = 4_096;

const refused = (reason: DropReason): Identity => ({ kind: 'refused', reason });

const isSet = (text: string | undefined): text is string => text !== undefined && text !== '';

const nameKey = (namespace: string, name: string): string => `${namespace}/${name}`;

export class PodDirectory {
  readonly #byUid = new Map<string, Pod>();
  readonly #byName = new Map<string, Pod>();
  readonly #nodes = new UseCounts();
  readonly #namespaces = new UseCounts();
  readonly #deleted = new FairMap<true>(MAX_DELETED);
  /** Uids of the pods of each workload. */
  readonly #workloads = new Map<string, Set<string>>();

  /** Changes whenever a pod does. */
  generation = 0;

  get size(): number {
    return this.#byUid.size;
  }

  apply(delta: ObjectDelta): PodChange {
    this.generation += 1;
    const before = this.#byUid.get(delta.podUid);
    const now = delta.kind === 'upsert' ? this.#put(delta) : undefined;
    this.#count(before, -1);
    this.#count(now, 1);
    if (now === undefined && before !== undefined) this.#remove(before);
    const ended = (before?.containers ?? []).flatMap((facts) =>
      endedRun(facts, containerOf(now, facts.ref.container)),
    );
    return { ...delta, isNew: before === undefined, ended };
  }

  /** `null`: the API server has no such container. */
  facts(podUid: string, container: string): ContainerFacts | null {
    return containerOf(this.#byUid.get(podUid), container) ?? null;
  }

  /** Resolves a claim to its pod, ignoring the container; `null`: the claim is refused. */
  podUid(claim: IdentityClaim): string | null {
    const pod = this.#podOf(claim);
    return typeof pod === 'string' ? null : pod.uid;
  }

  /** Finds the pod that a claim refers to, even if the claim is refused; `null`: there is none. */
  podReferredTo({ podUid, podName, namespace }: IdentityClaim): string | null {
    const named = isSet(podName) && isSet(namespace) ? nameKey(namespace, podName) : '';
    const pod = this.#byUid.get(podUid ?? '') ?? this.#byName.get(named);
    return pod?.uid ?? null;
  }

  /** Resolves a claim to its pod, or returns why it is refused. */
  identifyPod(claim: IdentityClaim): Pick<Pod, 'uid' | 'createdAtMs'> | DropReason {
    return this.#podOf(claim);
  }

  /** Finds a pod by its IP address, with a linear search over all pods. */
  podAt(namespace: string, ip: string): ContainerRef | null {
    const pod = [...this.#byUid.values()].find(
      (each) => each.namespace === namespace && each.ips.includes(ip),
    );
    return pod?.containers[0]?.ref ?? null;
  }

  /** Whether any known pod runs on the node. */
  hasNode(name: string): boolean {
    return this.#nodes.has(name);
  }

  hasPodsIn(namespace: string): boolean {
    return this.#namespaces.has(namespace);
  }

  /**
   * Who is charged for the telemetry of a claim: the namespace of its pod, or the one that it names. Senders can invent
   * namespaces, so all without pods count as one. That also limits what arrives after a start, before any pod is known.
   */
  tenantOf(claim: IdentityClaim): Tenant {
    const pod = this.#podOf(claim);
    const named = pod === 'not_entitled' ? '' : (claim.namespace ?? '');
    const namespace = typeof pod === 'string' ? named : pod.namespace;
    if (this.hasPodsIn(namespace)) return namespaceTenant(namespace);
    const saidBy = saidByOf(claim);
    return saidBy === undefined ? namespaceTenant('') : senderTenant(saidBy);
  }

  hasIp(podUid: string, ip: string): boolean {
    return this.#byUid.get(podUid)?.ips.includes(ip) === true;
  }

  /** Whether the API server has the claimed pod, or had it recently. */
  hasHad({ podUid, namespace = '', podName = '' }: IdentityClaim): boolean {
    const key = isSet(podUid) ? podUid : nameKey(namespace, podName);
    return this.#byUid.has(key) || this.#byName.has(key) || this.#deleted.get(key) === true;
  }

  hasWorkload(workload: WorkloadName): boolean {
    return this.#workloads.has(workloadKey(workload));
  }

  /** Returns pod uids. */
  podsOf(workload: WorkloadName): readonly string[] {
    return [...(this.#workloads.get(workloadKey(workload)) ?? [])];
  }

  /** Empty if the API server does not have the pod. */
  containersOf(podUid: string): readonly ContainerFacts[] {
    return this.#byUid.get(podUid)?.containers ?? [];
  }

  /**
   * Resolves a claim by uid, or else by namespace and pod name. Every other field must agree, and the sender must be
   * authorized for the pod's real namespace.
   */
  identify(claim: IdentityClaim): Identity {
    const pod = this.#podOf(claim);
    if (typeof pod === 'string') return refused(pod);
    if (isSet(claim.container)) {
      const facts = containerOf(pod, claim.container);
      if (facts === undefined) return refused('unknown_container');
      return { kind: 'container', key: containerKey(pod.uid, claim.container), facts };
    }
    const [only] = pod.containers;
    if (only === undefined) return refused('unknown_container');
    if (pod.containers.length > 1) return refused('ambiguous_container');
    return { kind: 'container', key: containerKey(pod.uid, only.ref.container), facts: only };
  }

  #podOf(claim: IdentityClaim): Pod | DropReason {
    const { speaksFor, namespace } = claim;
    const isForbidden = (name: string): boolean =>
      speaksFor !== undefined && !speaksFor.includes(name);
    // Checked before any lookup, so that the response does not reveal which pods exist.
    if (isSet(namespace) && isForbidden(namespace)) return 'not_entitled';
    if (isSet(claim.podUid)) {
      const pod = this.#byUid.get(claim.podUid);
      if (pod === undefined) return 'unknown_pod';
      if (isForbidden(pod.namespace)) return 'not_entitled';
      const agrees =
        (!isSet(claim.podName) || claim.podName === pod.name) &&
        (!isSet(namespace) || namespace === pod.namespace);
      return agrees ? pod : 'identity_conflict';
    }
    if (!isSet(claim.podName) || !isSet(namespace)) return 'no_identity';
    return this.#byName.get(nameKey(namespace, claim.podName)) ?? 'unknown_pod';
  }

  #count(pod: Pod | undefined, by: 1 | -1): void {
    if (pod === undefined) return;
    this.#nodes.add(pod.nodeName, by);
    this.#namespaces.add(pod.namespace, by);
    if (pod.workload === '') return;
    const pods = this.#workloads.get(pod.workload) ?? new Set();
    if (by === 1) pods.add(pod.uid);
    else pods.delete(pod.uid);
    if (pods.size > 0) this.#workloads.set(pod.workload, pods);
    else this.#workloads.delete(pod.workload);
  }

  #put(delta: ObjectDelta & { kind: 'upsert' }): Pod | undefined {
    const { podUid: uid, containers, placement } = delta;
    const [first] = containers;
    if (first === undefined) return undefined;
    const { namespace, name } = first.ref.pod;
    const pod: Pod = {
      uid,
      namespace,
      name,
      createdAtMs: first.podCreatedAtMs,
      containers: containers.slice(),
      nodeName: placement?.nodeName ?? '',
      ips: placement?.ips ?? [],
      workload: first.ref.workload === null ? '' : workloadKey(first.ref.workload),
    };
    this.#byUid.set(uid, pod);
    // A replacement under the same name may be seen before its predecessor's deletion.
    const holder = this.#byName.get(nameKey(namespace, name));
    if (holder === undefined || holder.uid === uid || holder.createdAtMs <= pod.createdAtMs) {
      this.#byName.set(nameKey(namespace, name), pod);
    }
    return pod;
  }

  #remove(pod: Pod): void {
    this.#byUid.delete(pod.uid);
    const key = nameKey(pod.namespace, pod.name);
    if (this.#byName.get(key)?.uid === pod.uid) this.#byName.delete(key);
    for (const each of [pod.uid, key]) this.#deleted.set(pod.namespace, each, true);
  }
}
