// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  CONNECTION_TYPES,
  type ConnectionType,
} from '../../base/domain/telemetry/service-graph.ts';
import { Quota, type Tenant } from '../core/quota.ts';
import type { HistogramPool } from './histogram-pool.ts';
import { type NodeTable, OVERFLOW_NODE } from './node-table.ts';
import { SymbolCache } from './symbol-cache.ts';
import { type BucketShape, TimeBuckets } from './time-buckets.ts';
import { type TotalDurations, Totals } from './totals.ts';

export const EDGE_SUM = { requests: 0, failed: 1 } as const;
export const EDGE_HISTOGRAM = { client: 0, server: 1, gap: 2 } as const;
/** Rows of {@link Totals} for each edge: client and server, each for successes and failures. */
const TOTALS = 4;
const FIRST_EDGES = 16;

const SHAPE: BucketShape = { sums: 2, histograms: 3, firstOwner: 2 ** 24 };

/** Indexes into {@link CONNECTION_TYPES}. */
export const CONNECTION: Readonly<Record<ConnectionType, number>> = {
  request: 0,
  messaging: 1,
  database: 2,
  virtual: 3,
};

/** One request between two nodes. Unknown durations are negative. */
export interface EdgeRequest {
  readonly isFailed: boolean;
  readonly weight: number;
  readonly clientNs: number;
  readonly serverNs: number;
  readonly gapNs: number;
  /** Negative: outside the time buckets. */
  readonly bucket: number;
}

export interface Edge {
  readonly client: number;
  readonly server: number;
  readonly connection: ConnectionType;
  /** `null`: the overflow edge. */
  readonly tenant: Tenant | null;
  lastSeenMs: UnixMs;
}

/** Totals of an edge since it was first seen. */
export interface EdgeTotals {
  readonly requests: number;
  readonly client: TotalDurations;
  readonly server: TotalDurations;
}

/** The edges of the service graph. Requests on edges beyond the limit are counted on one overflow edge. */
export class EdgeStore {
  readonly buckets: TimeBuckets;
  readonly quota: Quota;
  readonly #nodes: NodeTable;
  readonly #pool: HistogramPool;
  readonly #totals = new Totals();
  readonly #cache = new SymbolCache();
  readonly #ids = new Map<string, number>();
  readonly #edges: (Edge | undefined)[] = [];
  readonly #free: number[] = [];
  /** Two counts for each edge: successes and failures. */
  #requests = new Float64Array(FIRST_EDGES * 2);
  /** Requests counted on the overflow edge. */
  overflows = 0;
  /** Idle edges that were removed. */
  expired = 0;

  constructor(maxEdges: number, pool: HistogramPool, nodes: NodeTable) {
    this.quota = new Quota(maxEdges);
    this.#nodes = nodes;
    this.#pool = pool;
    this.buckets = new TimeBuckets(SHAPE, pool);
  }

  /** Upper bound of the memory that this many edges need. */
  static maxBytes(edges: number): number {
    return TimeBuckets.maxBytes(edges, SHAPE) + Totals.maxBytes(edges * TOTALS);
  }

  get size(): number {
    return this.#ids.size;
  }

  record(
    client: number,
    server: number,
    connection: number,
    request: EdgeRequest & { readonly nowMs: UnixMs },
  ): void {
    const edge = this.#edge(client, server, connection);
    const { isFailed, weight, clientNs, serverNs, gapNs, bucket, nowMs } = request;
    this.#edges[edge]!.lastSeenMs = nowMs;
    const failure = isFailed ? 1 : 0;
    const at = edge * 2 + failure;
    this.#requests[at] = this.#requests[at]! + weight;
    const totals = edge * TOTALS + failure * 2;
    if (clientNs >= 0) this.#totals.add(totals, clientNs, weight);
    if (serverNs >= 0) this.#totals.add(totals + 1, serverNs, weight);
    const slot = bucket < 0 ? -1 : this.buckets.slot(edge, bucket);
    if (slot < 0) return;
    this.buckets.add(slot, EDGE_SUM.requests, weight);
    if (isFailed) this.buckets.add(slot, EDGE_SUM.failed, weight);
    this.#observe(slot, EDGE_HISTOGRAM.client, clientNs, weight);
    this.#observe(slot, EDGE_HISTOGRAM.server, serverNs, weight);
    this.#observe(slot, EDGE_HISTOGRAM.gap, gapNs, weight);
  }

  *all(): Generator<readonly [id: number, edge: Edge]> {
    for (const id of this.#ids.values()) yield [id, this.#edges[id]!];
  }

  totalsOf(id: number, isFailed: boolean): EdgeTotals {
    const failure = isFailed ? 1 : 0;
    return {
      requests: this.#requests[id * 2 + failure]!,
      client: this.#totals.get(id * TOTALS + failure * 2),
      server: this.#totals.get(id * TOTALS + failure * 2 + 1),
    };
  }

  /** Removes edges that have had no request since `beforeMs`. */
  expire(beforeMs: UnixMs): void {
    const before = this.expired;
    for (const [key, id] of this.#ids) {
      const { lastSeenMs, tenant } = this.#edges[id]!;
      if (lastSeenMs >= beforeMs) continue;
      if (tenant !== null) this.quota.giveBack(tenant);
      this.#ids.delete(key);
      this.#edges[id] = undefined;
      this.#free.push(id);
      this.expired += 1;
    }
    if (this.expired > before) this.#cache.clear();
  }

  #observe(slot: number, histogram: number, ns: number, weight: number): void {
    if (ns >= 0) this.#pool.add(this.buckets.page(slot, histogram), ns, weight);
  }

  #edge(client: number, server: number, connection: number): number {
    const first = client * 4 + connection;
    const known = this.#cache.get(first, server);
    if (known >= 0) return known;
    const key = `${first} ${server}`;
    const id = this.#ids.get(key) ?? this.#make(client, server, connection, key);
    if (id < 0) {
      this.overflows += 1;
      return this.#edge(OVERFLOW_NODE, OVERFLOW_NODE, 0);
    }
    this.#cache.set(first, server, id);
    return id;
  }

  /** @returns -1: the quota is used up, which never applies to the overflow edge */
  #make(client: number, server: number, connection: number, key: string): number {
    const isOverflow = client === OVERFLOW_NODE && server === OVERFLOW_NODE && connection === 0;
    const tenant = isOverflow ? null : this.#nodes.tenantOfEdge(client, server);
    if (tenant !== null && !this.quota.take(tenant)) return -1;
    const id = this.#free.pop() ?? this.#edges.length;
    const type = CONNECTION_TYPES[connection] ?? 'request';
    this.#edges[id] = { client, server, connection: type, tenant, lastSeenMs: 0 };
    this.#ids.set(key, id);
    this.buckets.begin(id);
    this.#totals.begin(id * TOTALS, TOTALS);
    if (id * 2 + 1 >= this.#requests.length) {
      const grown = new Float64Array(2 * this.#requests.length);
      grown.set(this.#requests);
      this.#requests = grown;
    }
    this.#requests.fill(0, id * 2, id * 2 + 2);
    return id;
  }
}
