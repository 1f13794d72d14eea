// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GraphNode } from '../../base/domain/telemetry/service-graph.ts';
import { namespaceTenant, Quota, senderTenant, type Tenant } from '../core/quota.ts';

/** Stands for all nodes beyond the limit. */
export const OVERFLOW_NODE = 0;
/** The caller of requests that have no parent span. */
export const USER_NODE = 1;

const FIXED: readonly GraphNode[] = [
  { kind: 'overflow', namespace: '', name: '', system: '' },
  { kind: 'user', namespace: '', name: 'user', system: '' },
];

/** Share of the capacity reserved for services that send spans, because a sender can name any number of peers. */
const RESERVED_FOR_SENDERS = 1 / 4;

/** No namespace has this name. */
const NAMED = '*';

/** Pairing statistics cover the current and the previous period of this length. */
const GENERATION_MS = 300_000;

const keyOf = ({ kind, namespace, name, system, saidBy = '' }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].join('\0');

interface Charge {
  readonly tenant: Tenant;
  readonly isSender: boolean;
}

/** Whose spans come from a node. */
interface Senders {
  tenant: string;
  lastMs: UnixMs;
  /** When another tenant last sent under the same name. */
  otherMs: UnixMs;
}

/** A bounded table of the service graph's nodes by id, with statistics of how well the spans of each are paired. */
export class NodeTable {
  /** Of all nodes, and of those that are not the services of senders. */
  readonly quotas: { readonly all: Quota; readonly named: Quota };
  readonly #charges: Charge[] = FIXED.map(() => ({
    tenant: senderTenant(undefined),
    isSender: false,
  }));
  readonly #ids = new Map<string, number>();
  readonly #nodes: (GraphNode | undefined)[] = [...FIXED];
  readonly #senders = new Map<number, Senders>();
  readonly #free: number[] = [];
  /** Four values for each node: spans and unpaired spans, in the current and in the previous generation. */
  readonly #pairing: Float64Array;
  #generationSinceMs: UnixMs = 0;
  /** Lookups that returned the overflow node. */
  overflows = 0;

  constructor(maxNodes: number) {
    const max = Math.max(maxNodes, FIXED.length + 1);
    const all = max - FIXED.length;
    const named = all - Math.floor(max * RESERVED_FOR_SENDERS);
    this.quotas = { all: new Quota(all), named: new Quota(named) };
    this.#pairing = new Float64Array(max * 4);
  }

  /** Includes the fixed nodes. */
  get size(): number {
    return this.#ids.size + FIXED.length;
  }

  /**
   * Finds or creates the node of something that sends no spans.
   * @param tenant who names it; not needed for an object of the cluster
   * @returns {@link OVERFLOW_NODE} if the quota is used up
   */
  id(node: GraphNode, tenant = namespaceTenant(node.namespace)): number {
    return this.#find(node, { tenant, isSender: false });
  }

  /** Finds or creates the node of a service that sends spans. @returns {@link OVERFLOW_NODE} if its quota is used up */
  idOfSender(node: GraphNode, tenant: Tenant): number {
    return this.#find(node, { tenant, isSender: true });
  }

  /** Who is charged for an edge: the caller, unless that is a user or a queue, which all tenants have in common. */
  tenantOfEdge(client: number, server: number): Tenant {
    const isCommon = client < FIXED.length || this.get(client).kind === 'queue';
    return this.#charges[isCommon ? server : client]!.tenant;
  }

  /** Notes that a tenant has sent spans as a node. */
  noteSender(id: number, { name: tenant }: Tenant, nowMs: UnixMs): void {
    if (id === OVERFLOW_NODE) return;
    const known = this.#senders.get(id);
    if (known?.tenant === tenant) known.lastMs = nowMs;
    else this.#senders.set(id, { tenant, lastMs: nowMs, otherMs: known?.lastMs ?? -1 });
  }

  /** The tenant that sends as a node; empty if several have since a time. `undefined`: none ever has. */
  senderOf(id: number, sinceMs: UnixMs): string | undefined {
    const known = this.#senders.get(id);
    return known !== undefined && known.otherMs >= Math.max(0, sinceMs) ? '' : known?.tenant;
  }

  get(id: number): GraphNode {
    return this.#nodes[id] ?? FIXED[OVERFLOW_NODE]!;
  }

  retain(used: ReadonlySet<number>): void {
    for (const [key, id] of this.#ids) {
      if (used.has(id)) continue;
      this.#ids.delete(key);
      this.#charge(this.#charges[id]!, -1);
      this.#nodes[id] = undefined;
      this.#senders.delete(id);
      this.#free.push(id);
    }
  }

  /** Counts a span that should have a counterpart. */
  notePairing(id: number, isPaired: boolean, weight: number): void {
    const at = id * 4;
    this.#pairing[at] = this.#pairing[at]! + weight;
    if (!isPaired) this.#pairing[at + 1] = this.#pairing[at + 1]! + weight;
  }

  /** Recent spans that should have a counterpart, and how many of them found none. */
  pairing(id: number): { readonly spans: number; readonly unpaired: number } {
    const [spans = 0, unpaired = 0, before = 0, unpairedBefore = 0] = this.#pairing.subarray(
      id * 4,
      id * 4 + 4,
    );
    return { spans: spans + before, unpaired: unpaired + unpairedBefore };
  }

  /** Starts a new generation of pairing statistics when one is due. */
  age(nowMs: UnixMs): void {
    if (nowMs - this.#generationSinceMs < GENERATION_MS) return;
    const isStale = nowMs - this.#generationSinceMs >= 2 * GENERATION_MS;
    this.#generationSinceMs = nowMs;
    for (let at = 0; at < this.#pairing.length; at += 4) {
      this.#pairing[at + 2] = isStale ? 0 : this.#pairing[at]!;
      this.#pairing[at + 3] = isStale ? 0 : this.#pairing[at + 1]!;
      this.#pairing[at] = 0;
      this.#pairing[at + 1] = 0;
    }
  }

  #charge({ tenant, isSender }: Charge, units: number): void {
    // Named nodes must not use up the share that their tenant has for its services.
    this.quotas.all.add(isSender ? tenant.name : NAMED, units);
    if (!isSender) this.quotas.named.add(tenant.name, units);
  }

  #find(node: GraphNode, charge: Charge): number {
    const key = keyOf(node);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    const { all, named } = this.quotas;
    if (all.free === 0 || !(charge.isSender ? all : named).has(charge.tenant)) {
      this.overflows += 1;
      return OVERFLOW_NODE;
    }
    this.#charge(charge, 1);
    const id = this.#free.pop() ?? this.#nodes.length;
    this.#nodes[id] = node;
    this.#charges[id] = charge;
    this.#ids.set(key, id);
    this.#pairing.fill(0, id * 4, id * 4 + 4);
    return id;
  }
}
