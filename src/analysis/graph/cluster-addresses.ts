// SPDX-License-Identifier: Apache-2.0
import { isDeepStrictEqual } from 'node:util';
import {
  type ServiceDelta,
  type ServiceFacts,
  serviceKey,
  type WorkloadRef,
} from '../../base/domain/entity.ts';
import { canonicalHost } from './host-text.ts';
import type { NodeTable } from './node-table.ts';
import type { PodAddresses } from './pod-addresses.ts';

interface Service {
  readonly facts: ServiceFacts;
  /** Canonical form of its addresses. */
  readonly ips: readonly string[];
  /** Number of its node as of `epoch`. */
  node: number;
  epoch: number;
  /** The workload of the last pod that left it: what it leads to while it has no pods. */
  previous: WorkloadRef | null;
}

/**
 * What the API server says of addresses and names inside the cluster, as nodes of the graph. A call to
 * a Kubernetes Service is a call to what is behind it: the node that its pods have. Where they have
 * several, or there are none, the Service is a node itself.
 *
 * Pods are found by the Service's selector and not by its endpoints: those go while pods are not ready,
 * which is when a call to them matters most.
 */
export class ClusterAddresses {
  /** What is said of pods alone. */
  readonly pods: PodAddresses;
  readonly #nodes: NodeTable;
  readonly #services = new Map<string, Service>();
  readonly #byIp = new Map<string, Service>();
  readonly #byNamespace = new Map<string, Set<Service>>();
  #changes = 0;

  constructor(nodes: NodeTable, pods: PodAddresses) {
    this.#nodes = nodes;
    this.pods = pods;
    pods.onRemove = (owner, isSelected) => {
      for (const service of this.#byNamespace.get(owner.namespace) ?? []) {
        if (isSelected(service.facts.selector)) service.previous = owner;
      }
    };
  }

  /** Changes with everything that may change an answer. */
  get epoch(): number {
    return this.#changes + this.pods.epoch;
  }

  /** Applies changes of Services. */
  apply(deltas: readonly ServiceDelta[]): void {
    for (const delta of deltas) {
      const key = serviceKey(delta.service);
      const before = this.#services.get(key);
      this.#remove(key);
      if (delta.kind === 'delete') continue;
      const ips = delta.service.ips.map(canonicalHost);
      const { namespace, selector } = delta.service;
      const isSame = before !== undefined && isDeepStrictEqual(before.facts.selector, selector);
      const previous = isSame ? before.previous : null;
      const service = { facts: delta.service, ips, node: -1, epoch: -1, previous };
      this.#byNamespace.set(
        namespace,
        (this.#byNamespace.get(namespace) ?? new Set()).add(service),
      );
      this.#services.set(key, service);
      for (const ip of ips) this.#byIp.set(ip, service);
    }
    this.#changes += deltas.length;
  }

  /** Finds the node of a canonical address, be it a pod's or a Service's. @returns -1: nobody has it */
  node(ip: string): number {
    const pod = this.pods.node(ip);
    return pod >= 0 ? pod : this.#nodeOf(this.#byIp.get(ip));
  }

  /**
   * Finds the node of a Service by the canonical name that the cluster's DNS gives it.
   * @param home namespace of the caller; empty: not known, and then a name without namespace is no name
   * @returns -1: there is no such Service
   */
  named(host: string, home: string): number {
    return this.#nodeOf(this.#services.get(keyOfName(host, home)));
  }

  /** True when a pod or a Service has a canonical address. */
  has(ip: string): boolean {
    return this.pods.at(ip) !== undefined || this.#byIp.has(ip);
  }

  /** Finds the workload behind a canonical address, be it a pod's or a Service's. */
  workloadAt(ip: string): WorkloadRef | null {
    return this.pods.at(ip)?.owner ?? this.#workloadOf(this.#byIp.get(ip));
  }

  /**
   * Finds the workload behind a canonical DNS name of a Service, or of one of its pods.
   * @param home namespace of the caller; empty: not known
   */
  workloadNamed(host: string, home: string): WorkloadRef | null {
    if (host === 'localhost') return null;
    const [first = '', second = '', third = home, fourth] = host.split('.');
    if (third === 'pod') return this.pods.at(first.replaceAll('-', '.'))?.owner ?? null;
    const ofPod = this.#services.get(serviceKey({ namespace: third, name: second }));
    const service = this.#services.get(keyOfName(host, home));
    const isClusterName = fourth === undefined || fourth === 'svc';
    const owner = ofPod !== undefined && isClusterName ? this.#ownerOfPod(ofPod, first) : null;
    return owner ?? this.#workloadOf(service);
  }

  /** Finds the workload behind a Service. The name is no DNS name, which could lead into another namespace. */
  workloadOfService(namespace: string, name: string): WorkloadRef | null {
    return this.#workloadOf(this.#services.get(serviceKey({ namespace, name })));
  }

  /** The pods of a StatefulSet keep their names, so the name of one that is gone still means it. */
  #ownerOfPod(service: Service, podName: string): WorkloadRef | null {
    const pods = this.pods.selected(service.facts.namespace, service.facts.selector);
    const setName = /^(.+)-[0-9]+$/.exec(podName)?.[1];
    return (
      pods.find(({ name }) => name === podName)?.owner ??
      [...pods.map(({ owner }) => owner), service.previous].find(
        (owner) => owner?.kind === 'StatefulSet' && owner.name === setName,
      ) ??
      null
    );
  }

  /** Pods without an owner do not count: a restart releases one from its workload while it still serves. */
  #workloadOf(service: Service | undefined): WorkloadRef | null {
    if (service === undefined) return null;
    const pods = this.pods.selected(service.facts.namespace, service.facts.selector);
    if (pods.length === 0) return service.previous;
    const [first = null, ...others] = pods.flatMap(({ owner }) => owner ?? []);
    return others.every(({ kind, name }) => kind === first?.kind && name === first.name)
      ? first
      : null;
  }

  #nodeOf(service: Service | undefined): number {
    if (service === undefined) return -1;
    const { epoch } = this;
    if (service.epoch === epoch) return service.node;
    const { namespace, name, selector } = service.facts;
    const node = this.pods.selectedNode(namespace, selector);
    const ownNode = { kind: 'kubernetes-service', namespace, name, system: '' } as const;
    service.node = node >= 0 ? node : this.#nodes.id(ownNode);
    service.epoch = epoch;
    return service.node;
  }

  #remove(key: string): void {
    const service = this.#services.get(key);
    if (service === undefined) return;
    this.#services.delete(key);
    const neighbours = this.#byNamespace.get(service.facts.namespace);
    neighbours?.delete(service);
    if (neighbours?.size === 0) this.#byNamespace.delete(service.facts.namespace);
    for (const ip of service.ips) if (this.#byIp.get(ip) === service) this.#byIp.delete(ip);
  }
}

/**
 * Reads a name as the cluster's DNS does: `cart`, `cart.shop`, `cart.shop.svc` and whatever domain
 * follows, with the name of a pod before it or without.
 */
const keyOfName = (host: string, home: string): string => {
  const labels = host.split('.');
  const [first = '', second = home, third = '', fourth] = labels;
  const isPod = labels.length > 2 && third !== 'svc';
  if (!isPod) return serviceKey({ namespace: second, name: first });
  return fourth === 'svc' ? serviceKey({ namespace: third, name: second }) : '';
};
