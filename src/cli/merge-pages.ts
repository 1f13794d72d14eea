// SPDX-License-Identifier: Apache-2.0
/** Joins the answers of several shards to one query. Pure. */
import type { GraphEdge, GraphNode, PairingRow } from '../base/domain/telemetry/service-graph.ts';
import { at, listAt } from '../kubernetes/objects/raw-json.ts';

/** Lists are joined and the counts of omitted rows added up; other fields are those of the first page. */
const joined = (pages: readonly unknown[]): Record<string, unknown> =>
  Object.fromEntries(
    Object.entries(pages[0] as object).map(([field, first]) => {
      if (Array.isArray(first)) return [field, pages.flatMap((page) => listAt(page, field))];
      if (!field.startsWith('omitted')) return [field, first];
      return [field, pages.reduce((sum: number, page) => sum + Number(at(page, field) ?? 0), 0)];
    }),
  );

/** Quantiles cannot be added, so those of the busier edge are kept. */
const summed = (a: GraphEdge, b: GraphEdge | undefined): GraphEdge =>
  b === undefined
    ? a
    : {
        ...(a.requests >= b.requests ? a : b),
        requests: a.requests + b.requests,
        failed: a.failed + b.failed,
      };

/** Edges name nodes by index, and shards may have nodes in common, such as a database. */
const joinedGraphs = (pages: readonly unknown[]) => {
  const nodes: GraphNode[] = [];
  const indexes = new Map<string, number>();
  const edges = new Map<string, GraphEdge>();
  const pairing: PairingRow[] = [];
  for (const page of pages) {
    const own = (listAt(page, 'nodes') as readonly GraphNode[]).map((node) => {
      const key = JSON.stringify([node.kind, node.namespace, node.name, node.system, node.saidBy]);
      return indexes.getOrInsertComputed(key, () => nodes.push(node) - 1);
    });
    for (const edge of listAt(page, 'edges') as readonly GraphEdge[]) {
      const [client = -1, server = -1] = [own[edge.client], own[edge.server]];
      const key = `${client} ${server} ${edge.connection}`;
      edges.set(key, summed({ ...edge, client, server }, edges.get(key)));
    }
    for (const row of listAt(page, 'pairing') as readonly PairingRow[])
      pairing.push({ ...row, node: own[row.node] ?? -1 });
  }
  return { nodes, edges: [...edges.values()], pairing };
};

/** Merges pages of the same query route. @param pages at least one */
export const mergePages = (pages: readonly unknown[]): unknown => {
  const [first] = pages;
  if (pages.length === 1 || typeof first !== 'object' || first === null) return first;
  return { ...joined(pages), ...('edges' in first && joinedGraphs(pages)) };
};
