// SPDX-License-Identifier: Apache-2.0
import type { ObjectDelta, WorkloadRef } from '../../base/domain/entity.ts';
import { canonicalHost } from './host-text.ts';
import type { NodeTable } from './node-table.ts';

/** Two services speak for one pod, or one workload: none of them is taken for it. */
const AMBIGUOUS = -1;

type Selector = Readonly<Record<string, string>>;

/** Node of the service whose spans come from somewhere; `null`: none did. */
type Speaker = number | null;

/** A pod's name and the workload that owns it. */
export interface OwnedPod {
  readonly name: string;
  readonly owner: WorkloadRef | null;
}

interface Pod extends OwnedPod {
  readonly namespace: string;
  /** The pod's workload, or the pod itself when nobody owns it. */
  readonly workload: string;
  readonly ips: readonly string[];
  node: Speaker;
}

/** The pods of one namespace that have one label. */
interface Labelled<Pod> {
  readonly key: string;
  readonly pods: Set<Pod>;
}

const keyOf = (namespace: string, label: string, value: string): string =>
  `${namespace}\0${label}\0${value}`;

/**
 * Pods by their labels. A selector is answered by the rarest of its labels: neither a change of a pod
 * nor a selector looks at all pods.
 */
class PodLabels<Pod extends object> {
  readonly #byLabel = new Map<string, Labelled<Pod>>();
  readonly #labelsOf = new Map<Pod, readonly Labelled<Pod>[]>();

  /** Adds a pod that is not there yet. */
  add(pod: Pod, namespace: string, labels: Readonly<Record<string, string>>): void {
    const labelled = Object.entries(labels).map(([label, value]) => {
      const key = keyOf(namespace, label, value);
      const same = this.#byLabel.get(key) ?? { key, pods: new Set() };
      this.#byLabel.set(key, same);
      same.pods.add(pod);
      return same;
    });
    this.#labelsOf.set(pod, labelled);
  }

  /** True when a pod has these labels and no others. */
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

  /** Removes a pod. */
  remove(pod: Pod): void {
    for (const { key, pods } of this.#labelsOf.get(pod) ?? []) {
      pods.delete(pod);
      if (pods.size === 0) this.#byLabel.delete(key);
    }
    this.#labelsOf.delete(pod);
  }

  /** Finds the pods of a namespace that have all labels of a selector; an empty one selects none. */
  select(namespace: string, selector: Readonly<Record<string, string>>): readonly Pod[] {
    const labelled = Object.entries(selector)
      .map(([label, value]) => this.#byLabel.get(keyOf(namespace, label, value))?.pods)
      .map((pods) => pods ?? new Set<Pod>())
      .sort((a, b) => a.size - b.size);
    const [rarest = new Set<Pod>(), ...others] = labelled;
    return [...rarest].filter((pod) => others.every((pods) => pods.has(pod)));
  }
}

const isKnown = (speaker: Speaker): speaker is number => speaker !== null && speaker !== AMBIGUOUS;

/** Who speaks for a whole when two parts of it are spoken for. */
const joined = (a: Speaker, b: Speaker): Speaker => {
  if (a === null || a === b) return b;
  return b === null ? a : AMBIGUOUS;
};

/** Reads a pod, spoken for as it was before; `null`: it has no container, and so no name. */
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

/**
 * Which pod an address belongs to, and which pods a selector selects, as the API server says; and which
 * service speaks for them.
 */
export class PodAddresses {
  readonly #nodes: NodeTable;
  readonly #pods = new Map<string, Pod>();
  readonly #byIp = new Map<string, string>();
  readonly #labels = new PodLabels<Pod>();
  /** Changes with everything that may change an answer. */
  epoch = 0;
  /** Is called before a pod of a workload is removed or changed, with a test of whether a selector selects it. */
  onRemove: (owner: WorkloadRef, isSelected: (selector: Selector) => boolean) => void = () => {};

  constructor(nodes: NodeTable) {
    this.#nodes = nodes;
  }

  /** Addresses known now. */
  get size(): number {
    return this.#byIp.size;
  }

  /** Applies changes of pods. One that is only Ready again, or restarted, changes no answer. */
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

  /** Notes that a service's spans come from a pod. */
  speaks(podUid: string, node: number): void {
    const pod = this.#pods.get(podUid);
    if (pod === undefined || pod.node === node || pod.node === AMBIGUOUS) return;
    pod.node = joined(pod.node, node);
    this.epoch += 1;
  }

  /** Gives the node of the only service whose spans come from a pod; -1: there is none, or several. */
  speakerOf(podUid: string): number {
    return this.#pods.get(podUid)?.node ?? AMBIGUOUS;
  }

  /** Gives the namespace of a pod; empty: there is no such pod. */
  namespaceOf(podUid: string | null): string {
    return (podUid === null ? undefined : this.#pods.get(podUid))?.namespace ?? '';
  }

  /**
   * Names the service that a pod is when its telemetry does not say: its workload, in its namespace.
   * Source: OpenTelemetry, "Specify resource attributes using Kubernetes annotations", service attributes.
   * @returns `null`: there is no such pod
   */
  serviceOf(podUid: string | null): { readonly namespace: string; readonly name: string } | null {
    const pod = podUid === null ? undefined : this.#pods.get(podUid);
    return pod === undefined ? null : { namespace: pod.namespace, name: pod.workload };
  }

  /**
   * Finds the node of a canonical address: the service that speaks for the pod, else its workload.
   * @returns -1: no pod has it
   */
  node(ip: string): number {
    const uid = this.#byIp.get(ip);
    const pod = uid === undefined ? undefined : this.#pods.get(uid);
    if (pod === undefined) return -1;
    return this.#nodeOf(pod.node, pod);
  }

  /**
   * Finds the one node of all pods that a selector selects. A pod that has sent nothing yet is what
   * the others of its workload are, so that a new one changes no answer.
   * @returns -1: there are several, or no pod is selected
   */
  selectedNode(namespace: string, selector: Readonly<Record<string, string>>): number {
    const speakers = new Map<string, Speaker>();
    for (const { workload, node } of this.#labels.select(namespace, selector)) {
      speakers.set(workload, joined(speakers.get(workload) ?? null, node));
    }
    const [first, ...others] = speakers;
    if (first === undefined) return -1;
    const [workload, speaker] = first;
    const isOne = others.every(([, other]) => isKnown(other) && other === speaker);
    return isOne ? this.#nodeOf(speaker, { namespace, workload }) : -1;
  }

  /** Finds the pod that has a canonical address. */
  at(ip: string): OwnedPod | undefined {
    return this.#pods.get(this.#byIp.get(ip) ?? '');
  }

  /** Finds the pods that a selector selects, Ready or not. */
  selected(namespace: string, selector: Selector): readonly OwnedPod[] {
    return this.#labels.select(namespace, selector);
  }

  /** Forgets nodes that are gone. */
  retain(used: ReadonlySet<number>): void {
    for (const pod of this.#pods.values()) {
      if (isKnown(pod.node) && !used.has(pod.node)) pod.node = null;
    }
    this.epoch += 1;
  }

  #nodeOf(speaker: Speaker, { namespace, workload }: Pick<Pod, 'namespace' | 'workload'>): number {
    if (isKnown(speaker)) return speaker;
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
