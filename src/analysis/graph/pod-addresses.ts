// SPDX-License-Identifier: Apache-2.0
import type { ObjectDelta, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { canonicalHost } from './host-text.ts';
import type { NodeTable } from './node-table.ts';

/** Several services send spans from one pod or workload, so none of them identifies it. */
const AMBIGUOUS = -1;

type Selector = Readonly<Record<string, string>>;

/** Node of the service that sends spans from a pod or workload; `null`: none has. */
type ServiceNode = number | null;

export interface OwnedPod {
  readonly name: string;
  readonly owner: WorkloadRef | null;
}

interface Pod extends OwnedPod {
  readonly namespace: string;
  /** Name of the pod's workload, or of the pod if it has no owner. */
  readonly workload: string;
  readonly ips: readonly string[];
  node: ServiceNode;
}

/** The pods of one namespace that have one label. */
interface PodsWithLabel<Pod> {
  readonly key: string;
  readonly pods: Set<Pod>;
}

const keyOf = (namespace: string, label: string, value: string): string =>
  `${namespace}\0${label}\0${value}`;

/** An index of pods by label. A selector starts from its rarest label, so no operation scans all pods. */
class PodLabels<Pod extends object> {
  readonly #byLabel = new Map<string, PodsWithLabel<Pod>>();
  readonly #labelsOf = new Map<Pod, readonly PodsWithLabel<Pod>[]>();

  /** The pod must not be in the index yet. */
  add(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): void {
    const labelled = Object.entries(labels).map(([label, value]) => {
      const key = keyOf(namespace, label, value);
      const same = this.#byLabel.getOrInsertComputed(key, () => ({ key, pods: new Set() }));
      same.pods.add(pod);
      return same;
    });
    this.#labelsOf.set(pod, labelled);
  }

  /** True when a pod has exactly these labels. */
  has(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): boolean {
    return (
      Object.keys(labels).length === this.#labelsOf.get(pod)?.length &&
      this.matches(pod, namespace, labels)
    );
  }

  /** True when a pod has all these labels. */
  matches(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): boolean {
    return Object.entries(labels).every(([label, value]) =>
      this.#byLabel.get(keyOf(namespace, label, value))?.pods.has(pod),
    );
  }

  remove(pod: Pod): void {
    for (const { key, pods } of this.#labelsOf.get(pod) ?? []) {
      pods.delete(pod);
      if (pods.size === 0) this.#byLabel.delete(key);
    }
    this.#labelsOf.delete(pod);
  }

  /** An empty selector selects no pods. */
  select(namespace: string, selector: Readonly<Record<string, string>>): readonly Pod[] {
    const labelled = Object.entries(selector)
      .map(([label, value]) => this.#byLabel.get(keyOf(namespace, label, value))?.pods)
      .map((pods) => pods ?? new Set<Pod>())
      .sort((a, b) => a.size - b.size);
    const [rarest = new Set<Pod>(), ...others] = labelled;
    return [...rarest].filter((pod) => others.every((pods) => pods.has(pod)));
  }
}

const isKnown = (service: ServiceNode): service is number =>
  service !== null && service !== AMBIGUOUS;

/** Combines the services of two pods, or of two reports from one pod. */
const joined = (a: ServiceNode, b: ServiceNode): ServiceNode => {
  if (a === null || a === b) return b;
  return b === null ? a : AMBIGUOUS;
};

/** Keeps the pod's known service. `null`: the delta has no container, and so no pod name. */
const podOf = (delta: ObjectDelta & { kind: 'upsert' }, before: Pod | undefined): Pod | null => {
  const [first] = delta.containers;
  if (first === undefined) return null;
  const { pod, workload } = first.ref;
  return {
    namespace: pod.namespace,
    name: pod.name,
    owner: workload,
    workload: workload?.name ?? pod.name,
    ips: (delta.placement?.ips ?? []).map(canonicalHost),
    node: before?.node ?? null,
  };
};

const isAlike = (a: Pod, b: Pod): boolean =>
  a.namespace === b.namespace &&
  a.workload === b.workload &&
  a.owner?.uid === b.owner?.uid &&
  a.ips.join() === b.ips.join();

/** Resolves addresses and selectors to pods, and tracks which service sends spans from each pod. */
export class PodAddresses {
  readonly #nodes: NodeTable;
  readonly #pods = new Map<string, Pod>();
  readonly #byIp = new Map<string, string>();
  readonly #labels = new PodLabels<Pod>();
  /** Changes whenever cached lookups may be stale. */
  epoch = 0;
  /** Called before a pod of a workload is removed or changed. `isSelected` tests a selector against that pod. */
  onRemove: (owner: WorkloadRef, isSelected: (selector: Selector) => boolean) => void = () => {};

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  get size(): number {
    return this.#byIp.size;
  }

  /** A change of readiness or a restart leaves the epoch as it is. */
  apply(deltas: readonly ObjectDelta[]): void {
    for (const delta of deltas) {
      const before = this.#pods.get(delta.podUid);
      const now = delta.kind === 'upsert' ? podOf(delta, before) : null;
      const labels = delta.kind === 'upsert' ? (delta.labels ?? {}) : {};
      const isSame = before !== undefined && now !== null && isAlike(before, now);
      if (isSame && this.#labels.has(before, before.namespace, labels)) continue;
      this.#remove(delta.podUid);
      if (now !== null) this.#add(delta.podUid, now, labels);
      this.epoch += 1;
    }
  }

  /** Records that a service's spans come from a pod. */
  noteService(podUid: string, node: number): void {
    const pod = this.#pods.get(podUid);
    if (pod === undefined || pod.node === node || pod.node === AMBIGUOUS) return;
    pod.node = joined(pod.node, node);
    this.epoch += 1;
  }

  /** The node of the only service whose spans come from a pod; -1: none, or several. */
  serviceNodeOf(podUid: string): number {
    return this.#pods.get(podUid)?.node ?? AMBIGUOUS;
  }

  /** Empty for an unknown pod. */
  namespaceOf(podUid: string | null): string {
    return (podUid === null ? undefined : this.#pods.get(podUid))?.namespace ?? '';
  }

  /**
   * The default service of a pod whose telemetry names none: its workload, in its namespace. `null`: unknown pod.
   * Source: OpenTelemetry, "Specify resource attributes using Kubernetes annotations", service attributes.
   */
  serviceOf(podUid: string | null): { readonly namespace: string; readonly name: string } | null {
    const pod = podUid === null ? undefined : this.#pods.get(podUid);
    return pod === undefined ? null : { namespace: pod.namespace, name: pod.workload };
  }

  /** The node of the pod at a canonical address: its service, or else its workload. -1: no pod has the address. */
  node(ip: string): number {
    const uid = this.#byIp.get(ip);
    const pod = uid === undefined ? undefined : this.#pods.get(uid);
    if (pod === undefined) return -1;
    return this.#nodeOf(pod.node, pod);
  }

  /**
   * The node that all selected pods share; -1: there are several, or no pod is selected. A pod that has sent nothing
   * yet takes the service of its workload's other pods, so a new pod does not change the result.
   */
  selectedNode(namespace: string, selector: Readonly<Record<string, string>>): number {
    const services = new Map<string, ServiceNode>();
    for (const { workload, node } of this.#labels.select(namespace, selector)) {
      services.set(workload, joined(services.get(workload) ?? null, node));
    }
    const [first, ...others] = services;
    if (first === undefined) return -1;
    const [workload, service] = first;
    const isOne = others.every(([, other]) => isKnown(other) && other === service);
    return isOne ? this.#nodeOf(service, { namespace, workload }) : -1;
  }

  /** `ip` must be in canonical form. */
  at(ip: string): OwnedPod | undefined {
    return this.#pods.get(this.#byIp.get(ip) ?? '');
  }

  uidAt(ip: string): string | undefined {
    return this.#byIp.get(ip);
  }

  selected(namespace: string, selector: Selector): readonly OwnedPod[] {
    return this.#labels.select(namespace, selector);
  }

  /** Clears references to nodes that were removed. */
  retain(used: ReadonlySet<number>): void {
    for (const pod of this.#pods.values()) {
      if (isKnown(pod.node) && !used.has(pod.node)) pod.node = null;
    }
    this.epoch += 1;
  }

  #nodeOf(
    service: ServiceNode,
    { namespace, workload }: Pick<Pod, 'namespace' | 'workload'>,
  ): number {
    if (isKnown(service)) return service;
    return this.#nodes.id({ kind: 'workload', namespace, name: workload, system: '' });
  }

  #add(podUid: string, pod: Pod, labels: Readonly<Record<string, string>>): void {
    this.#pods.set(podUid, pod);
    this.#labels.add(pod, pod.namespace, labels);
    for (const ip of pod.ips) this.#byIp.set(ip, podUid);
  }

  #remove(podUid: string): void {
    const pod = this.#pods.get(podUid);
    if (pod === undefined) return;
    if (pod.owner !== null) {
      this.onRemove(pod.owner, (selector) => this.#labels.matches(pod, pod.namespace, selector));
    }
    this.#pods.delete(podUid);
    this.#labels.remove(pod);
    for (const ip of pod.ips) if (this.#byIp.get(ip) === podUid) this.#byIp.delete(ip);
  }
}
