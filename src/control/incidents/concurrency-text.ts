// SPDX-License-Identifier: Apache-2.0
/** A concurrency finding in words, the same in the CLI, in notifications and in the console. */
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import { CONCURRENCY_KINDS } from '../../base/domain/evidence/concurrency.ts';

/** A wait-for graph as an Incident stores it. */
export type StoredGraph = NonNullable<StoredFinding['waitFor']>;
/** Its ends are indexes of nodes. */
export type StoredEdge = StoredGraph['edges'][number];

const TITLES: ReadonlyMap<string, string> = new Map(Object.entries(CONCURRENCY_KINDS));

/** Names the kind of a finding; an unknown one keeps its constant. */
export const findingTitle = ({ kind }: StoredFinding): string => TITLES.get(kind) ?? kind;

/** Such as `Lost update (suspected): POST /deposit`. */
export const findingHeadline = (finding: StoredFinding): string =>
  `${findingTitle(finding)} (${finding.certainty.toLowerCase()}): ${finding.subject}`;

/** `FieldManager` becomes `field manager`. */
export const nodeTypeText = (type: string): string =>
  type.replaceAll(/(?<=[a-z])[A-Z]/g, ' $&').toLowerCase();

/** Such as `pod orders-1`. */
export const nodeText = ({ nodes }: StoredGraph, index: number): string => {
  const { type = '', name = 'unknown' } = nodes[index] ?? {};
  return `${nodeTypeText(type)} ${name}`.trim();
};

/** Such as `pod orders-1 waits for a row of table orders`. */
export const edgeText = (graph: StoredGraph, { from, to, label }: StoredEdge): string =>
  `${nodeText(graph, from)} ${label} ${nodeText(graph, to)}`;

/** Such as `+0.4 ms`. */
export const offsetText = (ms: number): string => {
  const [value, unit] = Math.abs(ms) < 1_000 ? [ms, 'ms'] : [ms / 1_000, 's'];
  return `${value < 0 ? '' : '+'}${Number(value.toFixed(unit === 's' || value < 10 ? 2 : 1))} ${unit}`;
};

/** The shortest path from a node to each one that it waits for, directly or not; to itself if it is on a cycle. */
const pathsFrom = (
  { edges }: StoredGraph,
  start: number,
): ReadonlyMap<number, readonly StoredEdge[]> => {
  const paths = new Map<number, readonly StoredEdge[]>();
  const extend = (node: number, path: readonly StoredEdge[]): void => {
    for (const edge of edges)
      if (edge.from === node && !paths.has(edge.to)) paths.set(edge.to, [...path, edge]);
  };
  extend(start, []);
  for (const [node, path] of paths) extend(node, path);
  return paths;
};

/** Returns whether an edge is part of a cycle. */
export const isOnCycle = (graph: StoredGraph, { from, to }: StoredEdge): boolean =>
  pathsFrom(graph, to).has(from);

/** The edges that explain a graph best: a cycle, through a blocker if there is one, else the longest wait. */
export const mainPathOf = (graph: StoredGraph): readonly StoredEdge[] => {
  const all = graph.nodes.flatMap((_, start) =>
    [...pathsFrom(graph, start)].map(([end, path]) => ({
      path,
      isCycle: Number(end === start),
      endsAtBlocker: Number(graph.nodes[end]?.isBlocker === true),
    })),
  );
  all.sort(
    (a, b) =>
      b.isCycle - a.isCycle || b.endsAtBlocker - a.endsAtBlocker || b.path.length - a.path.length,
  );
  return all[0]?.path ?? [];
};

/** Returns whether a path ends where it began. */
export const isCycle = (path: readonly StoredEdge[]): boolean =>
  path.length > 0 && path[0]?.from === path.at(-1)?.to;
