// SPDX-License-Identifier: Apache-2.0
// Where the nodes of the service map go. dagre lays out a new map; after that a node keeps its place, and
// a node that appears gets a free one beside a neighbor.
import { Graph, layout } from '@dagrejs/dagre';

/** The size of a node, in pixels. */
export const NODE = { width: 156, height: 64 } as const;

const LABEL = { width: 76, height: 34 } as const;
const GAP = 18;
const MARGIN = 24;
const COLUMN_STEP = NODE.width + LABEL.width + 30;

/** A position in pixels; of a node, its center. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** What the layout needs to know of an edge. */
export interface Connection {
  readonly from: string;
  readonly to: string;
  /** Reserves space for a label. */
  readonly isLabeled: boolean;
}

/** The places of nodes, including those that have left and may return. */
export interface Layout {
  readonly nodes: ReadonlyMap<string, Point>;
  /** By {@link edgeKey}: the points that lead an edge around the nodes, and the place of its label. */
  readonly routes: ReadonlyMap<string, { readonly via: readonly Point[]; readonly label: Point }>;
}

/** Identifies the edges from one node to another. */
export const edgeKey = ({ from, to }: { from: string; to: string }): string =>
  JSON.stringify([from, to]);

const arrange = (ids: readonly string[], edges: readonly Connection[]): Layout => {
  // dagre uses names as keys of plain objects, so it gets numbers in place of names from telemetry.
  const numbers = new Map(ids.map((id, index) => [id, `n${index}`]));
  const nameOf = (id: string) => numbers.get(id) ?? '';
  const graph = new Graph();
  graph.setGraph({
    rankdir: 'LR',
    nodesep: GAP,
    edgesep: 6,
    ranksep: 30,
    marginx: MARGIN,
    marginy: MARGIN,
  });
  for (const id of ids) graph.setNode(nameOf(id), { ...NODE });
  const drawn = edges.filter(({ from, to }) => from !== to && numbers.has(from) && numbers.has(to));
  for (const { from, to, isLabeled } of drawn) {
    graph.setEdge(nameOf(from), nameOf(to), {
      width: LABEL.width,
      height: isLabeled ? LABEL.height : 1,
      labelpos: 'c',
    });
  }
  layout(graph);
  const pointOf = ({ x, y }: Point): Point => ({ x, y });
  return {
    nodes: new Map(ids.map((id) => [id, pointOf(graph.node(nameOf(id)))])),
    routes: new Map(
      drawn.map((edge) => {
        const route = graph.edge(nameOf(edge.from), nameOf(edge.to));
        return [edgeKey(edge), { via: route.points.slice(1, -1), label: pointOf(route) }];
      }),
    ),
  };
};

const freePlace = (wanted: Point, taken: readonly Point[]): Point => {
  const x = Math.max(wanted.x, MARGIN + NODE.width / 2);
  const isFree = (y: number) =>
    y >= MARGIN + NODE.height / 2 &&
    taken.every(
      (other) =>
        Math.abs(other.x - x) >= NODE.width + GAP || Math.abs(other.y - y) >= NODE.height + GAP,
    );
  for (let distance = 0; ; distance += GAP) {
    const y = [wanted.y + distance, wanted.y - distance].find(isFree);
    if (y !== undefined) return { x, y };
  }
};

const besideNeighbor = (
  id: string,
  edges: readonly Connection[],
  nodes: ReadonlyMap<string, Point>,
): Point => {
  for (const { from, to } of edges) {
    const caller = to === id && nodes.get(from);
    if (caller) return { x: caller.x + COLUMN_STEP, y: caller.y };
    const callee = from === id && nodes.get(to);
    if (callee) return { x: callee.x - COLUMN_STEP, y: callee.y };
  }
  return { x: 0, y: 0 };
};

/**
 * Gives every node a place. Those of `previous` keep theirs, unless it is mostly another map: more than half of the
 * nodes are new, or more have left than remain.
 */
export const layOut = (
  ids: readonly string[],
  edges: readonly Connection[],
  previous: Layout | null,
): Layout => {
  const added = ids.filter((id) => !previous?.nodes.has(id));
  const kept = ids.length - added.length;
  if (previous === null || added.length > kept || previous.nodes.size - kept > kept)
    return arrange(ids, edges);
  if (added.length === 0) return previous;
  const nodes = new Map(previous.nodes);
  for (const id of added)
    nodes.set(id, freePlace(besideNeighbor(id, edges, nodes), [...nodes.values()]));
  return { nodes, routes: previous.routes };
};

/** The size of the area that holds a layout. */
export const extentOf = ({ nodes, routes }: Layout): Point => {
  const bends = [...routes.values()].flatMap(({ via }) => via);
  const centers = [...nodes.values()];
  return {
    x:
      Math.max(0, ...centers.map(({ x }) => x + NODE.width / 2), ...bends.map(({ x }) => x)) +
      MARGIN,
    y:
      Math.max(
        0,
        ...centers.map(({ y }) => y + NODE.height / 2),
        ...bends.map(({ y }) => y + LABEL.height / 2),
      ) + MARGIN,
  };
};

/** The SVG path of an edge and the place of its label; `null` for a call of a node to itself. */
export const curveOf = (
  edge: { from: string; to: string },
  { nodes, routes }: Layout,
): { path: string; label: Point } | null => {
  const [from, to] = [nodes.get(edge.from), nodes.get(edge.to)];
  if (!from || !to || from === to) return null;
  const side = (to.x >= from.x ? 1 : -1) * (NODE.width / 2);
  const start = { x: from.x + side, y: from.y };
  const end = { x: to.x - side, y: to.y };
  const route = routes.get(edgeKey(edge));
  let last = start;
  let path = `M${start.x},${start.y}`;
  for (const next of [...(route?.via ?? []), end]) {
    const middle = (last.x + next.x) / 2;
    path += `C${middle},${last.y} ${middle},${next.y} ${next.x},${next.y}`;
    last = next;
  }
  return { path, label: route?.label ?? { x: (start.x + end.x) / 2, y: (start.y + end.y) / 2 } };
};
