// SPDX-License-Identifier: Apache-2.0
/**
 * Identity: which container a resource really is. Telemetry claims, the API server knows; a claim
 * that does not fit is refused and never guessed right.
 */
import { dropOldest } from '../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import {
  type ContainerFacts,
  type ContainerRef,
  containerKey,
  type ObjectDelta,
} from '../../base/domain/entity.ts';
import type { IdentityClaim } from '../../base/domain/identity-claim.ts';
import type { DropReason } from './drop-reason.ts';

/** A claim that stands, with the key of the container; or why it does not. */
export type Identity =
  | { readonly kind: 'container'; readonly key: string; readonly facts: ContainerFacts }
  | { readonly kind: 'refused'; readonly reason: DropReason };

/**
 * When the life of a container began, after which its samples count: its start; while it is not
 * running, the end of the life before; and never earlier than its pod.
 */
export const lifeStartMs = (facts: ContainerFacts): UnixMs =>
  Math.max(
    facts.podCreatedAtMs,
    facts.startedAtMs ?? facts.lastTermination?.finishedAtMs ?? facts.podCreatedAtMs,
  );

/** A container run that is over. */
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
  const nextMs = lifeStartMs(now);
  const isSame = now.restartCount === before.restartCount && nextMs <= lifeStartMs(before);
  return isSame ? [] : [{ key, nextMs }];
};

interface Pod {
  readonly uid: string;
  readonly namespace: string;
  readonly name: string;
  readonly createdAtMs: number;
  readonly containers: ReadonlyMap<string, ContainerFacts>;
  /** Empty: not scheduled, or not known. */
  readonly nodeName: string;
  readonly ips: readonly string[];
  /** Key of its workload; empty: none. */
  readonly workload: string;
}

/** Names a workload as a sender may claim it. */
interface WorkloadName {
  readonly namespace: string;
  readonly kind: string;
  readonly name: string;
}

const workloadKey = ({ namespace, kind, name }: WorkloadName): string =>
  `${namespace}/${kind}/${name}`;

/** Counts by how many pods a name is used; one that no pod uses is not known. */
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

/** Uids and names of deleted pods that are remembered: their last telemetry comes after the deletion. */
const MAX_DELETED = 4_096;

const refused = (reason: DropReason): Identity => ({ kind: 'refused', reason });

const isSaid = (text: string | undefined): text is string => text !== undefined && text !== '';

const nameKey = (namespace: string, name: string): string => `${namespace}/${name}`;

/** Holds what the API server says of pods, and checks claims against it. */
export class PodDirectory {
  readonly #byUid = new Map<string, Pod>();
  readonly #byName = new Map<string, Pod>();
  readonly #nodes = new UseCounts();
  readonly #namespaces = new UseCounts();
  /** Oldest first. */
  readonly #deleted = new Set<string>();
  /** Uids of the pods of each workload. */
  readonly #workloads = new Map<string, Set<string>>();

  /** Changes whenever a pod does. */
  generation = 0;

  /** Number of pods known. */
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
    const ended = [...(before?.containers ?? [])].flatMap(([name, facts]) =>
      endedRun(facts, now?.containers.get(name)),
    );
    return { ...delta, isNew: before === undefined, ended };
  }

  /** Returns the facts of a container, or `null` when the API server has no such one. */
  facts(podUid: string, container: string): ContainerFacts | null {
    return this.#byUid.get(podUid)?.containers.get(container) ?? null;
  }

  /** Finds the pod that a claim speaks for, whichever of its containers; `null`: the claim does not stand. */
  podUid(claim: IdentityClaim): string | null {
    const pod = this.#podOf(claim);
    return typeof pod === 'string' ? null : pod.uid;
  }

  /** Finds the pod that a claim means, also when it does not stand; `null`: the API server has none like it. */
  podMeant({ podUid, podName, namespace }: IdentityClaim): string | null {
    const named = isSaid(podName) && isSaid(namespace) ? nameKey(namespace, podName) : '';
    const pod = this.#byUid.get(podUid ?? '') ?? this.#byName.get(named);
    return pod?.uid ?? null;
  }

  /** Finds the pod that a claim speaks for, or says why it does not stand. */
  identifyPod(claim: IdentityClaim): Pick<Pod, 'uid' | 'createdAtMs'> | DropReason {
    return this.#podOf(claim);
  }

  /** Finds the pod of a namespace that has an address. It searches all pods. */
  podAt(namespace: string, ip: string): ContainerRef | null {
    const pod = [...this.#byUid.values()].find(
      (each) => each.namespace === namespace && each.ips.includes(ip),
    );
    return pod?.containers.values().next().value?.ref ?? null;
  }

  /** True when some pod runs on the node. */
  hasNode(name: string): boolean {
    return this.#nodes.has(name);
  }

  /** True when the namespace is watched, and has a pod. */
  hasPodsIn(namespace: string): boolean {
    return this.#namespaces.has(namespace);
  }

  /** True when the pod has this address. */
  hasIp(podUid: string, ip: string): boolean {
    return this.#byUid.get(podUid)?.ips.includes(ip) === true;
  }

  /** True when the API server has the pod that a claim names, or had it lately. */
  hasHad({ podUid, namespace = '', podName = '' }: IdentityClaim): boolean {
    const key = isSaid(podUid) ? podUid : nameKey(namespace, podName);
    return this.#byUid.has(key) || this.#byName.has(key) || this.#deleted.has(key);
  }

  /** True when some pod belongs to the workload. */
  hasWorkload(workload: WorkloadName): boolean {
    return this.#workloads.has(workloadKey(workload));
  }

  /** The uids of the pods of a workload. */
  podsOf(workload: WorkloadName): readonly string[] {
    return [...(this.#workloads.get(workloadKey(workload)) ?? [])];
  }

  /** The containers of a pod; none: the API server does not have it. */
  containersOf(podUid: string): readonly ContainerFacts[] {
    return [...(this.#byUid.get(podUid)?.containers.values() ?? [])];
  }

  /**
   * Checks a claim: the uid wins, else namespace and pod name; every other field must agree. The
   * sender must be entitled to the namespace that the pod is really in, whatever the claim says.
   */
  identify(claim: IdentityClaim): Identity {
    const pod = this.#podOf(claim);
    if (typeof pod === 'string') return refused(pod);
    if (isSaid(claim.container)) {
      const facts = pod.containers.get(claim.container);
      if (facts === undefined) return refused('unknown_container');
      return { kind: 'container', key: containerKey(pod.uid, claim.container), facts };
    }
    const [only] = pod.containers;
    if (only === undefined) return refused('unknown_container');
    if (pod.containers.size > 1) return refused('ambiguous_container');
    return { kind: 'container', key: containerKey(pod.uid, only[0]), facts: only[1] };
  }

  #podOf(claim: IdentityClaim): Pod | DropReason {
    const { speaksFor, namespace } = claim;
    const mayNot = (name: string): boolean => speaksFor !== undefined && !speaksFor.includes(name);
    // Decided before any look-up, so that the answer tells nothing about pods.
    if (isSaid(namespace) && mayNot(namespace)) return 'not_entitled';
    if (isSaid(claim.podUid)) {
      const pod = this.#byUid.get(claim.podUid);
      if (pod === undefined) return 'unknown_pod';
      if (mayNot(pod.namespace)) return 'not_entitled';
      const agrees =
        (!isSaid(claim.podName) || claim.podName === pod.name) &&
        (!isSaid(namespace) || namespace === pod.namespace);
      return agrees ? pod : 'identity_conflict';
    }
    if (!isSaid(claim.podName) || !isSaid(namespace)) return 'no_identity';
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
      containers: new Map(containers.map((facts) => [facts.ref.container, facts])),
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
    for (const each of [pod.uid, key]) {
      this.#deleted.delete(each);
      this.#deleted.add(each);
    }
    dropOldest(this.#deleted, MAX_DELETED);
  }
}
