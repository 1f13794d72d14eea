// SPDX-License-Identifier: Apache-2.0
import type { MapNode, ServiceMap } from '../../../model/service-map.ts';
import { isUnhealthy } from './labels.ts';

/** About as many nodes as one screen shows at a readable size. */
const SCREENFUL = 14;

/**
 * Keeps every unhealthy node, and as many of their neighbors as fill a screen: first those of the failing nodes.
 * The choice does not depend on traffic, which would change it with every update.
 */
export const unhealthyPart = (map: ServiceMap): ServiceMap => {
  const unhealthy = map.nodes.filter(isUnhealthy);
  if (map.nodes.length <= SCREENFUL || unhealthy.length === 0 || map.selection === 'focus')
    return map;
  const neighborsOf = (nodes: readonly MapNode[]) =>
    nodes.flatMap(({ id }) =>
      map.edges.flatMap(({ from, to }) => (from === id || to === id ? [from, to] : [])),
    );
  const nearest = [
    unhealthy.filter(({ role }) => role === 'rootCause'),
    unhealthy.filter(({ health }) => health === 'critical'),
    unhealthy,
  ].map((nodes) => new Set(neighborsOf(nodes)));
  const candidates = nearest.flatMap((ids) => map.nodes.filter(({ id }) => ids.has(id)));
  const chosen = [...new Set([...unhealthy, ...candidates])].slice(
    0,
    Math.max(SCREENFUL, unhealthy.length),
  );
  const kept = new Set(chosen.map(({ id }) => id));
  const cut = (node: MapNode) => new Set(neighborsOf([node]).filter((id) => !kept.has(id))).size;
  return {
    ...map,
    selection: 'unhealthy',
    nodes: chosen.map((node) => ({ ...node, hiddenNeighbors: node.hiddenNeighbors + cut(node) })),
    edges: map.edges.filter(({ from, to }) => kept.has(from) && kept.has(to)),
  };
};
