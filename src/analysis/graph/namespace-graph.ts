// SPDX-License-Identifier: Apache-2.0
/**
 * The service graph as the tenants of some namespaces may see it: their services, and what their own spans name.
 * All other services are one node, so neither their names nor their number shows.
 */
import type { TraceRange } from '../../base/domain/messages/analysis.ts';
import {
  type GraphEdge,
  type GraphNode,
  type ServiceGraph,
  serviceIn,
} from '../../base/domain/telemetry/service-graph.ts';
import { EDGE_HISTOGRAM, EDGE_SUM } from './edge-store.ts';
import type { GraphStore } from './graph-store.ts';
import { type Limited, quantilesOf, sumOf } from './read-graph.ts';
import { bucketNumber } from './time-buckets.ts';

const OTHERS: GraphNode = { kind: 'overflow', namespace: '', name: 'other namespaces', system: '' };
/** Spans count at the time of their sender's clock, which may be ahead. */
const SKEW_MS = 60_000;

const keyOf = ({ kind, namespace, name, system }: GraphNode): string =>
  JSON.stringify([kind, namespace, name, system]);

/** Reads the edges that begin or end in the namespaces. Nothing in their order depends on other namespaces. */
export const readNamespaceGraph = (
  { nodes, edges, pool }: GraphStore,
  { sinceMs, untilMs, limit }: TraceRange,
  namespaces: ReadonlySet<string>,
): Limited<ServiceGraph> => {
  const range = [bucketNumber(sinceMs), bucketNumber(untilMs)] as const;
  const sum = (series: readonly number[], which: number): number =>
    series.reduce((total, id) => total + sumOf(edges.buckets, id, which, range), 0);
  const seen = (id: number): { node: GraphNode; isOwn: boolean } => {
    const node = nodes.get(id);
    const isObject = node.kind === 'workload' || node.kind === 'kubernetes-service';
    const owner = isObject ? node.namespace : nodes.senderOf(id, sinceMs - SKEW_MS);
    // A database, a queue or a host is on an edge of these namespaces only if their spans name it.
    if (owner === undefined) return { node, isOwn: false };
    if (!namespaces.has(owner)) return { node: OTHERS, isOwn: false };
    const { kind, system } = node;
    return { node: isObject ? node : { kind, ...serviceIn(owner, node), system }, isOwn: true };
  };
  const visible = [...edges.all()].flatMap(([id, edge]) => {
    const [client, server] = [seen(edge.client), seen(edge.server)];
    if (!(client.isOwn || server.isOwn) || sum([id], EDGE_SUM.requests) === 0) return [];
    return { id, client: client.node, server: server.node, connection: edge.connection };
  });
  const found = [
    ...Map.groupBy(visible, (each) => keyOf(each.client) + keyOf(each.server) + each.connection),
  ]
    .map(([key, same]) => {
      const series = same.map(({ id }) => id);
      return { ...same[0]!, key, series, requests: sum(series, EDGE_SUM.requests) };
    })
    .sort((a, b) => b.requests - a.requests || (a.key < b.key ? -1 : 1));
  const listed: GraphNode[] = [];
  const indexes = new Map<string, number>();
  const indexOf = (node: GraphNode): number =>
    indexes.getOrInsertComputed(keyOf(node), () => listed.push(node) - 1);
  const shown = found.slice(0, limit).map((edge): GraphEdge => {
    const { client, server, connection, series, requests } = edge;
    // How long another namespace waited or worked is its own telemetry.
    const timed = (histogram: number, ...ends: readonly GraphNode[]) =>
      quantilesOf(pool, edges.buckets, {
        series: ends.includes(OTHERS) ? [] : series,
        histogram,
        range,
      });
    return {
      client: indexOf(client),
      server: indexOf(server),
      connection,
      requests,
      failed: sum(series, EDGE_SUM.failed),
      clientDuration: timed(EDGE_HISTOGRAM.client, client),
      serverDuration: timed(EDGE_HISTOGRAM.server, server),
      gap: timed(EDGE_HISTOGRAM.gap, client, server),
    };
  });
  const value = { nodes: listed, edges: shown, pairing: [] };
  return { value, omitted: found.length - shown.length };
};
