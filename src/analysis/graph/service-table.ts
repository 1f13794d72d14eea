// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { saidByOf } from '../../base/domain/telemetry/identity-claim.ts';
import type { ServiceId } from '../../base/domain/telemetry/service-graph.ts';
import type { SpanSender } from '../../base/domain/telemetry/telemetry.ts';
import { Quota, senderTenant, type Tenant } from '../core/quota.ts';
import { type NodeTable, OVERFLOW_NODE } from './node-table.ts';

/** Stands for all services beyond the limit. */
export const OVERFLOW_SERVICE = 0;
/** Longer names are truncated; no real service has one. */
const MAX_TEXT = 128;
/** For each service name, how many values of `service.namespace` have their first Kubernetes namespace remembered. */
const MAX_NAMESPACES = 64;
/** Several services have the name. */
const AMBIGUOUS = -1;

const truncate = (text: string): string =>
  text.length > MAX_TEXT ? text.slice(0, MAX_TEXT) : text;

/** One version of a service. */
export interface ServiceEntry extends ServiceId {
  /** Node id, the same for all versions. */
  readonly node: number;
  readonly tenant: Tenant;
  /** Operations that have series of their own. */
  operations: number;
  lastSeenMs: UnixMs;
}

/** A bounded table of the services that send spans, with an id for each version. */
export class ServiceTable {
  readonly quota: Quota;
  readonly #nodes: NodeTable;
  readonly #ids = new Map<string, number>();
  readonly #free: number[] = [];
  readonly #entries: (ServiceEntry | undefined)[];
  readonly #nodeIds: Uint32Array;
  /**
   * The node of the only service with a name; -1: there are several. Services of restricted senders are kept apart, and
   * used only when no other service has the name.
   */
  #byName = new Map<string, number>();
  #byRestrictedName = new Map<string, number>();
  /** By service name, the Kubernetes namespace whose pods first used each `service.namespace` with it. */
  readonly #firstNamespaces = new Map<string, Map<string, string>>();
  /** Lookups that returned the overflow service. */
  overflows = 0;

  constructor(maxServices: number, nodes: NodeTable) {
    this.quota = new Quota(maxServices);
    this.#nodes = nodes;
    this.#nodeIds = new Uint32Array(maxServices + 1).fill(OVERFLOW_NODE);
    const unnamed = { namespace: '', name: '', version: '', tenant: senderTenant(undefined) };
    this.#entries = [{ ...unnamed, node: OVERFLOW_NODE, operations: 0, lastSeenMs: 0 }];
  }

  /** Each version counts separately. */
  get size(): number {
    return this.#ids.size;
  }

  get(id: number): ServiceEntry {
    return this.#entries[id] ?? this.#entries[OVERFLOW_SERVICE]!;
  }

  nodeOf(id: number): number {
    return this.#nodeIds[id]!;
  }

  /**
   * Finds or creates the service of a sender. Staging and production often use the same names and must not be added up,
   * so `service.namespace` is prefixed with the Kubernetes namespace, except in the first one to use the name.
   * @param home the namespace of the sender's pod, or else the one that it names; empty: unknown
   * @returns {@link OVERFLOW_SERVICE} if the tenant's quota is used up
   */
  id(sender: SpanSender, home: string, tenant: Tenant, nowMs: UnixMs): number {
    const name = truncate(sender.service.name);
    let namespace = truncate(sender.service.namespace);
    if (home === '') return this.#idOf(sender, { namespace, name, tenant }, nowMs);
    const firstNamespaces = this.#firstNamespaces.get(name) ?? new Map<string, string>();
    while ((firstNamespaces.get(namespace) ?? home) !== home) {
      namespace = namespace === '' ? home : `${home}/${namespace}`;
    }
    const id = this.#idOf(sender, { namespace, name, tenant }, nowMs);
    if (id !== OVERFLOW_SERVICE && firstNamespaces.size < MAX_NAMESPACES) {
      this.#firstNamespaces.set(name, firstNamespaces.set(namespace, home));
    }
    return id;
  }

  #idOf(
    sender: SpanSender,
    { namespace, name, tenant }: Pick<ServiceEntry, 'namespace' | 'name' | 'tenant'>,
    nowMs: UnixMs,
  ): number {
    const version = truncate(sender.version);
    const saidBy = saidByOf(sender.claim);
    const key = `${namespace}\0${name}\0${version}\0${saidBy ?? ''}`;
    const known = this.#ids.get(key);
    if (known !== undefined) {
      this.get(known).lastSeenMs = nowMs;
      return known;
    }
    const said = saidBy === undefined ? {} : { saidBy };
    if (!this.quota.take(tenant)) {
      this.overflows += 1;
      return OVERFLOW_SERVICE;
    }
    const node = this.#nodes.idOfSender(
      { kind: 'service', namespace, name, system: '', ...said },
      tenant,
    );
    const id = this.#free.pop() ?? this.#entries.length;
    this.#entries[id] = {
      namespace,
      name,
      version,
      ...said,
      node,
      tenant,
      operations: 0,
      lastSeenMs: nowMs,
    };
    this.#nodeIds[id] = node;
    this.#ids.set(key, id);
    this.#indexName(this.get(id));
    return id;
  }

  /** The node of the only service with a name; -1: none, or several. */
  nodeNamed(name: string): number {
    return this.#byName.get(name) ?? this.#byRestrictedName.get(name) ?? AMBIGUOUS;
  }

  /** Removes versions that have no series and were not seen since `beforeMs`. @returns how many */
  expire(beforeMs: UnixMs): number {
    let expired = 0;
    for (const [key, id] of this.#ids) {
      const entry = this.get(id);
      if (entry.operations > 0 || entry.lastSeenMs >= beforeMs) continue;
      this.#ids.delete(key);
      this.quota.giveBack(entry.tenant);
      this.#entries[id] = undefined;
      this.#free.push(id);
      expired += 1;
    }
    if (expired > 0) {
      this.#rebuildNames();
      this.#releaseNames();
    }
    return expired;
  }

  nodes(): readonly number[] {
    return [...this.#ids.values()].map((id) => this.get(id).node);
  }

  /** A name is released when all its services are gone, so that none changes its identity while it sends. */
  #releaseNames(): void {
    for (const name of this.#firstNamespaces.keys()) {
      if (!this.#byName.has(name) && !this.#byRestrictedName.has(name))
        this.#firstNamespaces.delete(name);
    }
  }

  #indexName({ name, node, saidBy }: ServiceEntry): void {
    const names = saidBy === undefined ? this.#byName : this.#byRestrictedName;
    const known = names.get(name);
    names.set(name, known === undefined || known === node ? node : AMBIGUOUS);
  }

  #rebuildNames(): void {
    this.#byName = new Map();
    this.#byRestrictedName = new Map();
    for (const id of this.#ids.values()) this.#indexName(this.get(id));
  }
}
