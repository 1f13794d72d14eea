// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GraphNode } from '../../base/domain/telemetry/service-graph.ts';
import { PEER_KIND, type SpanRows } from '../../base/domain/telemetry/telemetry.ts';
import { Quota, type Tenant } from '../core/quota.ts';
import type { ClusterAddresses } from './cluster-addresses.ts';
import { canonicalHost } from './host-text.ts';
import type { NodeTable } from './node-table.ts';
import type { ServiceTable } from './service-table.ts';
import { SymbolCache } from './symbol-cache.ts';

export const NO_PEER = 0;
const MAX_TEXT = 128;
/** Three symbols below this limit, a kind and a namespace fit into the two numbers of a cache key. */
const PACKED_SYMBOLS = 2 ** 14;
const PACKED_KINDS = 2 ** 3;
const MAX_NAMESPACES = 2 ** 15;
const MAX_CONTEXTS = 2 ** 30;
const BACKEND_KINDS: readonly number[] = [
  PEER_KIND.database,
  PEER_KIND.messaging,
  PEER_KIND.source,
];
/** A host name without a dot, which resolves relative to the caller's namespace. */
const SHORT_NAME = /^[^.:]+(?::[0-9]+)?$/;
/** A short name, or a pod of a headless Service in the caller's namespace: `db-0.db`. */
const RELATIVE = /^[^.:]+(?:\.[^.:]+)?$/;
/** An IPv4 or IPv6 address or `localhost`, with or without a port. */
const ADDRESS =
  /^(?:(?:localhost|[0-9.]+)(?::[0-9]+)?|\[?[0-9a-fA-F:.]*:[0-9a-fA-F:.]*(?:\](?::[0-9]+)?)?)$/;

/** A public service has any number of clients. All that are no pods share one quota, and crowd out nobody's callees. */
const OUTSIDE_CLIENTS: Tenant = { name: '*', factor: 1 };

/** The sender of a span. */
export interface PeerSender {
  /** The {@link PeerTable.namespaceId} in which its short host names are resolved. */
  readonly home: number;
  readonly tenant: Tenant;
}

/** The other end of a call, as a span's attributes describe it. */
interface Peer {
  readonly kind: number;
  readonly system: string;
  readonly name: string;
  /** In canonical form. */
  readonly address: string;
  /** The host that was called, in canonical form. */
  readonly host: string;
  /** The caller's namespace if the name is relative to it; otherwise empty. */
  readonly home: string;
  /** Who named it first. */
  readonly tenant: Tenant;
  lastSeenMs: UnixMs;
  /** Cached node id, valid for `epoch`; -1: none. */
  node: number;
  epoch: number;
  /** Cached workload, valid for `workloadEpoch`. */
  workload: WorkloadRef | null;
  workloadEpoch: number;
}

/** Gives each distinct peer an id that outlives the batch. A peer gets a node only when a span finds no counterpart. */
export class PeerTable {
  readonly quota: Quota;
  readonly #nodes: NodeTable;
  readonly #services: ServiceTable;
  readonly #cluster: ClusterAddresses;
  /** Namespaces of senders by id; 0: none. */
  #namespaces = [''];
  #namespaceIds = new Map([['', 0]]);
  readonly #cache = new SymbolCache();
  /** Ids for the parts of a peer that do not fit into the key of `#cache`. */
  readonly #contexts = new SymbolCache();
  #nextContext = 0;
  readonly #ids = new Map<string, number>();
  readonly #peers: (Peer | undefined)[] = [undefined];
  readonly #free: number[] = [];
  /** Changes whenever cached node ids may be stale. */
  #epoch = 0;
  /** Spans whose peer is treated as unknown because a quota was used up. */
  overflows = 0;

  constructor(
    maxPeers: number,
    parts: {
      readonly nodes: NodeTable;
      readonly services: ServiceTable;
      readonly cluster: ClusterAddresses;
    },
  ) {
    this.quota = new Quota(maxPeers);
    this.#nodes = parts.nodes;
    this.#services = parts.services;
    this.#cluster = parts.cluster;
  }

  begin(spans: SpanRows): void {
    this.#cache.begin(spans.generation);
    this.#contexts.begin(spans.generation);
    if (this.#namespaces.length < MAX_NAMESPACES) return;
    this.#namespaces = [''];
    this.#namespaceIds = new Map([['', 0]]);
    this.#cache.clear();
  }

  /** An id for a sender's namespace, valid for this batch; 0: no namespace, or too many. */
  namespaceId(namespace: string): number {
    const known = this.#namespaceIds.get(namespace);
    if (known !== undefined) return known;
    if (this.#namespaces.length === MAX_NAMESPACES) return 0;
    const id = this.#namespaces.push(namespace) - 1;
    this.#namespaceIds.set(namespace, id);
    return id;
  }

  /**
   * Finds or creates the peer of a row.
   * @returns {@link NO_PEER} if the span names none, or the quota is used up
   */
  peerOf(spans: SpanRows, row: number, sender: PeerSender, nowMs: UnixMs): number {
    const kind = spans.peerKind[row]!;
    const address = spans.peerAddress[row]!;
    if (kind === PEER_KIND.none && address === 0) return NO_PEER;
    const system = spans.peerSystem[row]!;
    const name = spans.peer[row]!;
    if (system >= PACKED_SYMBOLS || name >= PACKED_SYMBOLS || address >= PACKED_SYMBOLS) {
      return this.#find(spans, row, sender, nowMs);
    }
    const host = spans.peerHost[row]!;
    // Short host names depend on the namespace, and so does a refusal.
    const place = sender.home * PACKED_KINDS;
    const first = this.#contextOf((place + kind) * PACKED_SYMBOLS + system, host);
    const second = name * PACKED_SYMBOLS + address;
    const known = this.#cache.get(first, second);
    if (known >= 0) {
      const peer = this.#peers[known];
      if (peer !== undefined) peer.lastSeenMs = nowMs;
      return known;
    }
    const id = this.#find(spans, row, sender, nowMs);
    this.#cache.set(first, second, id);
    return id;
  }

  kind(id: number): number {
    return this.#peers[id]?.kind ?? PEER_KIND.none;
  }

  /** Finds or creates the node that a caller's peer refers to. @returns -1: the peer does not identify one */
  calleeNode(id: number): number {
    const peer = this.#peers[id];
    if (peer === undefined) return -1;
    const epoch = this.#epoch + this.#cluster.epoch;
    if (peer.epoch === epoch) return peer.node;
    peer.node = this.#nodeOf(peer);
    // Creating a node does not change the epoch.
    peer.epoch = epoch;
    return peer.node;
  }

  /** The workload that runs a peer; `null`: none, several, or outside this cluster. */
  workload(id: number): WorkloadRef | null {
    const peer = this.#peers[id];
    if (peer === undefined) return null;
    const cluster = this.#cluster;
    if (peer.workloadEpoch === cluster.epoch) return peer.workload;
    const { address, host, home } = peer;
    const found = cluster.workloadAt(address) ?? cluster.workloadOfHost(host, home);
    // Callers keep calling the address of a deleted pod.
    const isVacant = ADDRESS.test(host || address) && !cluster.has(address) && !cluster.has(host);
    peer.workload = found ?? (isVacant ? peer.workload : null);
    peer.workloadEpoch = cluster.epoch;
    return peer.workload;
  }

  /** UIDs of the workloads that run the known databases and message destinations. */
  backends(): ReadonlySet<string> {
    const ids = [...this.#ids.values()].filter((id) => BACKEND_KINDS.includes(this.kind(id)));
    return new Set(ids.flatMap((id) => this.workload(id)?.uid ?? []));
  }

  /** The node of the pod at the peer's address; -1: no pod has it. */
  podNode(id: number): number {
    const address = this.#peers[id]?.address ?? '';
    return address === '' ? -1 : this.#cluster.pods.node(address);
  }

  /** Call when services are added or removed: a peer's name may then refer to another node. */
  servicesChanged(): void {
    this.#epoch += 1;
  }

  /** Removes peers not seen since `beforeMs`, and invalidates all cached nodes. */
  expire(beforeMs: UnixMs): void {
    this.#epoch += 1;
    let isChanged = false;
    for (const [key, id] of this.#ids) {
      if (this.#peers[id]!.lastSeenMs >= beforeMs) continue;
      this.#ids.delete(key);
      this.quota.giveBack(this.#peers[id]!.tenant);
      this.#peers[id] = undefined;
      this.#free.push(id);
      isChanged = true;
    }
    if (isChanged) this.#cache.clear();
  }

  /** An id for a pair that is unique within `#cache`. The same pair may get another id later. */
  #contextOf(packed: number, host: number): number {
    const known = this.#contexts.get(packed, host);
    if (known >= 0) return known;
    if (this.#nextContext === MAX_CONTEXTS) {
      this.#nextContext = 0;
      this.#contexts.clear();
      this.#cache.clear();
    }
    this.#contexts.set(packed, host, this.#nextContext);
    return this.#nextContext++;
  }

  #find(spans: SpanRows, row: number, sender: PeerSender, nowMs: UnixMs): number {
    const kind = spans.peerKind[row]!;
    const textOf = (symbol: number): string => spans.name(symbol).slice(0, MAX_TEXT);
    const system = textOf(spans.peerSystem[row]!);
    const name = textOf(spans.peer[row]!);
    const address = canonicalHost(textOf(spans.peerAddress[row]!));
    const host = canonicalHost(textOf(spans.peerHost[row]!));
    const isShort = (kind === PEER_KIND.address && SHORT_NAME.test(name)) || RELATIVE.test(host);
    const namespace = isShort ? this.#namespaces[sender.home]! : '';
    const key = [kind, system, name, address, host, namespace].join('\0');
    const known = this.#ids.get(key);
    if (known !== undefined) {
      this.#peers[known]!.lastSeenMs = nowMs;
      return known;
    }
    const isOutside = kind === PEER_KIND.none && !this.#cluster.has(address);
    const tenant = isOutside ? OUTSIDE_CLIENTS : sender.tenant;
    if (!this.quota.take(tenant)) {
      this.overflows += 1;
      return NO_PEER;
    }
    const id = this.#free.pop() ?? this.#peers.length;
    this.#peers[id] = {
      kind,
      system,
      name,
      address,
      host,
      home: namespace,
      tenant,
      lastSeenMs: nowMs,
      node: -1,
      epoch: -1,
      workload: null,
      workloadEpoch: -1,
    };
    this.#ids.set(key, id);
    return id;
  }

  #nodeOf(peer: Peer): number {
    const { kind, system, name, address, tenant } = peer;
    const idOf = (node: Omit<GraphNode, 'namespace'>): number =>
      this.#nodes.id(
        { kind: node.kind, namespace: '', name: node.name, system: node.system },
        tenant,
      );
    switch (kind) {
      case PEER_KIND.database:
        return idOf({ kind: 'database', name: name || system, system });
      case PEER_KIND.messaging:
      case PEER_KIND.source:
        if (system === '' && name === '') return -1;
        return idOf({ kind: 'queue', name: name || system, system });
      case PEER_KIND.service: {
        const known = this.#services.nodeNamed(name);
        if (known >= 0) return known;
        return idOf({ kind: 'service', name, system: '' });
      }
      default: {
        const known = this.#inCluster(peer);
        if (known >= 0) return known;
        const host = name === '' ? address : name;
        if (host === '') return -1;
        // All unknown addresses share one node; a node for each would flood the graph.
        const isAddress = ADDRESS.test(host);
        return idOf({ kind: 'external', name: isAddress ? '' : host, system: '' });
      }
    }
  }

  /** Tries the address first, because a name may resolve to many. */
  #inCluster({ address, name, home }: Peer): number {
    const host = canonicalHost(name);
    for (const ip of [address, host]) {
      const node = ip === '' ? -1 : this.#cluster.node(ip);
      if (node >= 0) return node;
    }
    return this.#cluster.named(host, home);
  }
}
