// SPDX-License-Identifier: Apache-2.0

import { isDeepStrictEqual } from 'node:util';
import {
  type ServiceDelta,
  type ServiceFacts,
  serviceKey,
  type WorkloadRef,
} from '../../base/domain/cluster/entity.ts';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import { canonicalHost } from './host-text.ts';
import type { NodeTable } from './node-table.ts';
import type { PodAddresses } from './pod-addresses.ts';

interface IndexedService {
  readonly facts: ServiceFacts;
  /** In canonical form. */
  readonly ips: readonly string[];
  /** Cached node id, valid for `epoch`. */
  node: number;
  epoch: number;
  /** The workload of the last pod that left the Service; used while the Service has no pods. */
  previous: WorkloadRef | null;
}

const MAX_DELETED = 256;

/**
 * Resolves cluster addresses and DNS names to graph nodes, using data from the API server. A Service resolves to the
 * node of its pods. If they have several nodes, or there are no pods, the Service is a node itself.
 *
 * Pods are found by the Service's selector, not by its endpoints: endpoints disappear while pods are not Ready, which
 * is when calls to them matter most.
 */
export class ClusterAddresses {
  readonly pods: PodAddresses;
  readonly #nodes: NodeTable;
  readonly #services = new Map<string, IndexedService>();
  readonly #byIp = new Map<string, IndexedService>();
  readonly #byNamespace = new Map<string, Set<IndexedService>>();
  /** The workloads that deleted Services led to. */
  readonly #deleted = new FairMap<WorkloadRef>(MAX_DELETED);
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

  /** Changes whenever cached lookups may be stale. */
  get epoch(): number {
    return this.#changes + this.pods.epoch;
  }

  apply(deltas: readonly ServiceDelta[]): void {
    for (const delta of deltas) {
      if (delta.kind === 'routes') continue;
      const key = serviceKey(delta.service);
      const before = this.#services.get(key);
      const orphan = delta.kind === 'delete' ? this.#workloadOf(before) : null;
      if (orphan === null) this.#deleted.delete(key);
      else this.#deleted.set(orphan.namespace, key, orphan);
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

  /** The node of the pod or Service with a canonical address; -1: none. */
  node(ip: string): number {
    const pod = this.pods.node(ip);
    return pod >= 0 ? pod : this.#nodeOf(this.#byIp.get(ip));
  }

  /**
   * The node of the Service with a canonical DNS name; -1: none.
   * @param home the caller's namespace; if empty (unknown), only names that include a namespace resolve
   */
  named(host: string, home: string): number {
    return this.#nodeOf(this.#services.get(keyOfName(host, home)));
  }

  /** True when a pod or Service has this canonical address. */
  has(ip: string): boolean {
    return this.pods.at(ip) !== undefined || this.#byIp.has(ip);
  }

  /** The workload behind the canonical address of a pod or Service. */
  workloadAt(ip: string): WorkloadRef | null {
    return this.pods.at(ip)?.owner ?? this.#workloadOf(this.#byIp.get(ip));
  }

  /**
   * The workload behind the canonical DNS name of a Service, or of one of its pods.
   * @param home the caller's namespace; empty: unknown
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

  /** The workload behind a canonical address or DNS name. @param home the caller's namespace; empty: unknown */
  workloadOfHost(host: string, home: string): WorkloadRef | null {
    return this.workloadAt(host) ?? this.workloadNamed(host, home);
  }

  /** `name` is not parsed as a DNS name, which could lead into another namespace. */
  workloadOfService(namespace: string, name: string): WorkloadRef | null {
    return this.#workloadOf(this.#services.get(serviceKey({ namespace, name })));
  }

  /** The same for a Service that was deleted, which a proxy may still route to. */
  workloadOfDeleted(namespace: string, name: string): WorkloadRef | null {
    return this.#deleted.get(serviceKey({ namespace, name })) ?? null;
  }

  /** StatefulSet pods have stable names, so the name of a deleted pod still identifies its StatefulSet. */
  #ownerOfPod(service: IndexedService, podName: string): WorkloadRef | null {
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

  /** Ignores pods without an owner: a restart detaches a pod from its workload while it still serves. */
  #workloadOf(service: IndexedService | undefined): WorkloadRef | null {
    if (service === undefined) return null;
    const pods = this.pods.selected(service.facts.namespace, service.facts.selector);
    if (pods.length === 0) return service.previous;
    const [first = null, ...others] = pods.flatMap(({ owner }) => owner ?? []);
    return others.every(({ kind, name }) => kind === first?.kind && name === first.name)
      ? first
      : null;
  }

  #nodeOf(service: IndexedService | undefined): number {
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

/** Parses a name as cluster DNS does: `cart`, `cart.shop` or `cart.shop.svc[.domain]`, optionally after a pod name. */
const keyOfName = (host: string, home: string): string => {
  const labels = host.split('.');
  const [first = '', second = home, third = '', fourth] = labels;
  const isPod = labels.length > 2 && third !== 'svc';
  if (!isPod) return serviceKey({ namespace: second, name: first });
  return fourth === 'svc' ? serviceKey({ namespace: third, name: second }) : '';
};
