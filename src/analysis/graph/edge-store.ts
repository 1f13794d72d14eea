// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import { CONNECTION_TYPES, type ConnectionType } from '../../base/domain/service-graph.ts';
import type { HistogramPool } from './histogram-pool.ts';
import { OVERFLOW_NODE } from './node-table.ts';
import { SymbolCache } from './symbol-cache.ts';
import { type BucketShape, TimeBuckets } from './time-buckets.ts';
import { type TotalDurations, Totals } from './totals.ts';

/** The sums of a time bucket. */
export const EDGE_SUM = { requests: 0, failed: 1 } as const;
/** The histograms of a time bucket. */
export const EDGE_HISTOGRAM = { client: 0, server: 1, gap: 2 } as const;
/** Rows of {@link Totals} for each edge: both ends, without and with errors. */
const TOTALS = 4;
const FIRST_EDGES = 16;

const SHAPE: BucketShape = { sums: 2, histograms: 3, firstOwner: 2 ** 24 };

/** Numbers of {@link CONNECTION_TYPES}. */
export const CONNECTION: Readonly<Record<ConnectionType, number>> = {
  request: 0,
  messaging: 1,
  database: 2,
  virtual: 3,
};

/** One request between two nodes; a duration that is not known is negative. */
export interface EdgeRequest {
  readonly isFailed: boolean;
  readonly weight: number;
  readonly clientNs: number;
  readonly serverNs: number;
  readonly gapNs: number;
  /** Negative: no bucket is kept for its time. */
  readonly bucket: number;
}

/** What an edge joins. */
export interface Edge {
  readonly client: number;
  readonly server: number;
  readonly connection: ConnectionType;
  lastSeenMs: UnixMs;
}

/** Totals of an edge since it was first seen. */
export interface EdgeTotals {
  readonly requests: number;
  readonly client: TotalDurations;
  readonly server: TotalDurations;
}

/** The edges of the service graph, at most so many; what finds no room counts as one edge. */
export class EdgeStore {
  readonly buckets: TimeBuckets;
  readonly #maxEdges: number;
  readonly #pool: HistogramPool;
  readonly #totals = new Totals();
  readonly #cache = new SymbolCache();
  readonly #ids = new Map<string, number>();
  readonly #edges: (Edge | undefined)[] = [];
  readonly #free: number[] = [];
  /** Requests of each edge, without and with errors. */
  #requests = new Float64Array(FIRST_EDGES * 2);
  /** Requests of edges that found no room. */
  overflows = 0;
  /** Edges that were idle and went. */
  expired = 0;

  constructor(maxEdges: number, pool: HistogramPool) {
    this.#maxEdges = maxEdges;
    this.#pool = pool;
    this.buckets = new TimeBuckets(SHAPE, pool);
  }

  /** Bytes that so many edges may come to hold. */
  static maxBytes(edges: number): number {
    return TimeBuckets.maxBytes(edges, SHAPE) + Totals.maxBytes(edges * TOTALS) + edges * 512;
  }

  /** Edges held now. */
  get size(): number {
    return this.#ids.size;
  }

  /** Counts a request on the edge of two nodes. */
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

  /** All edges with their numbers. */
  *all(): Generator<readonly [id: number, edge: Edge]> {
    for (const id of this.#ids.values()) yield [id, this.#edges[id]!];
  }

  /** Totals of an edge, of the requests that failed or of the others. */
  totalsOf(id: number, isFailed: boolean): EdgeTotals {
    const failure = isFailed ? 1 : 0;
    return {
      requests: this.#requests[id * 2 + failure]!,
      client: this.#totals.get(id * TOTALS + failure * 2),
      server: this.#totals.get(id * TOTALS + failure * 2 + 1),
    };
  }

  /** Forgets edges without a request since a time. */
  expire(beforeMs: UnixMs): void {
    const before = this.expired;
    for (const [key, id] of this.#ids) {
      if (this.#edges[id]!.lastSeenMs >= beforeMs) continue;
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

  /** @returns -1: there is no room; the overflow edge always finds some */
  #make(client: number, server: number, connection: number, key: string): number {
    const isOverflow = client === OVERFLOW_NODE && server === OVERFLOW_NODE;
    if (this.#ids.size >= this.#maxEdges && !(isOverflow && connection === 0)) return -1;
    const id = this.#free.pop() ?? this.#edges.length;
    const type = CONNECTION_TYPES[connection] ?? 'request';
    this.#edges[id] = { client, server, connection: type, lastSeenMs: 0 };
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
