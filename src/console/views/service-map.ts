// SPDX-License-Identifier: Apache-2.0
/** Picks the part of the service graph that is worth drawing. */

import type {
  GraphEdge,
  GraphNode,
  ServiceWorkload,
} from '../../base/domain/telemetry/service-graph.ts';
import { shownDoubt } from '../../control/incidents/text/diagnosis.ts';
import type { Health, WorkloadId } from '../model/parts.ts';
import type { MapEdge, MapNode, ServiceMap, Traffic } from '../model/service-map.ts';
import type { GraphAnswer } from '../reader.ts';
import { incidentHealth } from './incident-row.ts';
import { type Involvement, involvementsOf } from './involvement.ts';
import { type AnyIncident, isUnresolved } from './objects.ts';
import { worstFirst } from './parts.ts';
import { untracedLinks } from './untraced-links.ts';

/** More than this cannot be read on one screen. */
const LIMITS = { nodes: 50, edges: 120, table: 1_000 } as const;
/** Shares of failed requests from which an edge is drawn as unhealthy. */
const FAILING = { warning: 0.01, critical: 0.05 } as const;

/** What the map is made of. */
export interface MapFacts {
  readonly graph: GraphAnswer;
  readonly incidents: readonly AnyIncident[];
  /** Only the services of this namespace, and their neighbors. */
  readonly namespace: string | null;
  readonly focus: string | null;
}

const idOf = ({ kind, namespace, name, system, saidBy = '' }: GraphNode): string =>
  [kind, namespace, name, system, saidBy].map(encodeURIComponent).join(':');

const UNNAMED: Readonly<Record<string, string>> = { user: 'users', overflow: 'other services' };

/** Percentiles cannot be added up, so that of several edges is the highest. */
const trafficOf = (edges: readonly GraphEdge[], seconds: number): Traffic => {
  const requests = edges.reduce((sum, edge) => sum + edge.requests, 0);
  if (requests === 0) return { perSecond: null, errorRatio: null, p95Ms: null };
  const p95s = edges.flatMap((edge) => edge.clientDuration.p95 ?? edge.serverDuration.p95 ?? []);
  return {
    perSecond: requests / seconds,
    errorRatio: edges.reduce((sum, edge) => sum + edge.failed, 0) / requests,
    p95Ms: p95s.length === 0 ? null : Math.max(...p95s),
  };
};

const healthOf = ({ errorRatio }: Traffic): Health => {
  if (errorRatio === null) return 'unknown';
  if (errorRatio >= FAILING.critical) return 'critical';
  return errorRatio >= FAILING.warning ? 'warning' : 'ok';
};

const isUnhealthy = ({ health }: { readonly health: Health }): boolean =>
  health === 'critical' || health === 'warning';

/** Returns a function that finds the workloads behind a node. */
const workloadsBehind = ({ workloads }: GraphAnswer) => {
  const byService = Map.groupBy(workloads, ({ service }) =>
    idOf({ ...service, kind: 'service', system: '' }),
  );
  return (node: GraphNode): readonly ServiceWorkload['workload'][] =>
    (byService.get(idOf(node)) ?? []).map(({ workload }) => workload);
};

/** Returns a function that gives the share of failed requests to a workload, as the map has it. */
export const errorRatiosIn = (graph: GraphAnswer) => {
  const keyOf = ({ namespace, kind, name }: WorkloadId) => `${namespace}/${kind}/${name}`;
  // The requests of a service cannot be divided among several workloads.
  const keys = graph.nodes.map(workloadsBehind(graph)).map((all) => all.map(keyOf).join());
  const incoming = Map.groupBy(graph.edges, ({ server }) => keys[server]);
  return (workload: WorkloadId) => trafficOf(incoming.get(keyOf(workload)) ?? [], 1).errorRatio;
};

/**
 * Returns a function that finds the Incident of a node that sends no spans, by the name that a diagnosis gives it.
 * Every team has a database called `postgres`, so the Incident must also involve one of the node's callers.
 */
const involvementByName = (incidents: readonly AnyIncident[]) => {
  const causes = Map.groupBy(
    incidents.filter(isUnresolved),
    (each) => each.status?.diagnosis?.cause?.name,
  );
  return (
    { kind, namespace, name }: GraphNode,
    callers: () => readonly ServiceWorkload['workload'][],
  ): Involvement | undefined => {
    const isMeant = ({ metadata, status }: AnyIncident): boolean =>
      kind === 'workload' || kind === 'kubernetes-service'
        ? metadata.namespace === namespace
        : callers().some(
            (caller) =>
              caller.namespace === metadata.namespace ||
              status?.diagnosis?.chain.some(({ workloadUid }) => workloadUid === caller.uid),
          );
    const found = causes.get(name)?.find(isMeant);
    if (found === undefined) return undefined;
    return {
      role: shownDoubt(found.status?.diagnosis) === undefined ? 'rootCause' : 'suspect',
      incident: found,
      isSubject: false,
    };
  };
};

const nameOf = ({ kind, name, system }: GraphNode): string =>
  name || system || (UNNAMED[kind] ?? 'unnamed');

const healthIn = ({ incident, role, isSubject }: Involvement): Health =>
  isSubject || role === 'rootCause' ? incidentHealth(incident) : 'warning';

/** Callers from outside receive no requests, so nothing is missing about them. */
const nodeHealth = ({ kind }: GraphNode, traffic: Traffic, involvement?: Involvement): Health => {
  const measured = kind === 'user' ? 'neutral' : healthOf(traffic);
  const reported = involvement ? healthIn(involvement) : measured;
  return worstFirst(reported, measured) < 0 ? reported : measured;
};

const nodesOf = ({ graph, incidents, namespace }: MapFacts, seconds: number) => {
  const incoming = Map.groupBy(graph.edges, ({ server }) => server);
  const [behind, byName] = [workloadsBehind(graph), involvementByName(incidents)];
  const involvements = involvementsOf(incidents);
  return graph.nodes.map((node, index) => {
    const all = behind(node);
    const own = all.filter((each) => namespace === null || each.namespace === namespace);
    const [involved] = own
      .flatMap(({ uid }) => involvements.get(uid) ?? [])
      .sort((a, b) => worstFirst(healthIn(a), healthIn(b)));
    const callers = () =>
      (incoming.get(index) ?? [])
        .flatMap(({ client }) => graph.nodes[client] ?? [])
        .flatMap(behind);
    const involvement = all.length === 0 ? byName(node, callers) : involved;
    const traffic = trafficOf(incoming.get(index) ?? [], seconds);
    const only = own.length === 1 ? own[0] : undefined;
    const row: MapNode = {
      id: idOf(node),
      kind: node.kind,
      name: nameOf(node),
      namespace: only?.namespace ?? node.namespace,
      system: node.system,
      ...traffic,
      health: nodeHealth(node, traffic, involvement),
      role: involvement?.role ?? null,
      incident: involvement
        ? {
            namespace: involvement.incident.metadata.namespace,
            name: involvement.incident.metadata.name,
          }
        : null,
      workload: only ? { namespace: only.namespace, kind: only.kind, name: only.name } : null,
      hiddenNeighbors: 0,
    };
    return { row, isInScope: namespace === null || own.length > 0 || node.namespace === namespace };
  });
};

const edgesOf = (graph: GraphAnswer, nodes: readonly MapNode[], seconds: number): MapEdge[] =>
  [...Map.groupBy(graph.edges, ({ client, server }) => `${client} ${server}`).values()].flatMap(
    (same) => {
      const [from, to] = [nodes[same[0]?.client ?? -1], nodes[same[0]?.server ?? -1]];
      if (from === undefined || to === undefined) return [];
      const traffic = trafficOf(same, seconds);
      // A slow call does not fail, but it is part of an Incident if both of its ends are.
      const isAffected = from.role !== null && to.role !== null;
      const health = healthOf(traffic);
      return {
        from: from.id,
        to: to.id,
        isMessaging: same.every(({ connection }) => connection === 'messaging'),
        ...traffic,
        health: isAffected && health === 'ok' ? 'warning' : health,
      };
    },
  );

const ROLES = ['rootCause', 'suspect', 'affected', null] as const;

/** Rates count by their power of two: their noise must not change which nodes are drawn. */
const magnitude = ({ perSecond }: Traffic): number => Math.floor(Math.log2(1 + (perSecond ?? 0)));

const byImportance = (a: MapNode, b: MapNode): number =>
  ROLES.indexOf(a.role) - ROLES.indexOf(b.role) ||
  (isUnhealthy(a) || isUnhealthy(b) ? worstFirst(a.health, b.health) : 0) ||
  magnitude(b) - magnitude(a) ||
  a.id.localeCompare(b.id);

const neighborsIn = (edges: readonly MapEdge[]) => {
  const ends = edges.flatMap(({ from, to }) => [[from, to] as const, [to, from] as const]);
  const byNode = Map.groupBy(ends, ([id]) => id);
  return (id: string): ReadonlySet<string> => new Set(byNode.get(id)?.map(([, other]) => other));
};

const select = (
  ranked: readonly MapNode[],
  neighborsOf: (id: string) => ReadonlySet<string>,
  focus: string | null,
): { readonly selection: ServiceMap['selection']; readonly shown: readonly MapNode[] } => {
  const around = (seeds: readonly MapNode[]): readonly MapNode[] => {
    const near = new Set(seeds.flatMap(({ id }) => [...neighborsOf(id)]));
    const others = ranked.filter((node) => near.has(node.id));
    return [...new Set([...seeds, ...others])].slice(0, LIMITS.nodes);
  };
  const focused = ranked.filter(({ id }) => id === focus);
  if (focused.length > 0) return { selection: 'focus', shown: around(focused) };
  if (ranked.length <= LIMITS.nodes / 2) return { selection: 'all', shown: ranked };
  const unhealthy = ranked.filter(isUnhealthy).slice(0, LIMITS.nodes);
  if (unhealthy.length > 0) return { selection: 'unhealthy', shown: around(unhealthy) };
  if (ranked.length <= LIMITS.nodes) return { selection: 'all', shown: ranked };
  return { selection: 'busiest', shown: around(ranked.slice(0, LIMITS.nodes / 5)) };
};

/** Builds the map. */
export const serviceMap = (facts: MapFacts): ServiceMap => {
  const { graph, focus } = facts;
  const windowMs = graph.untilMs - graph.sinceMs;
  const found = nodesOf(facts, windowMs / 1_000);
  const nodes = found.map(({ row }) => row);
  const traced = edgesOf(graph, nodes, windowMs / 1_000);
  const untraced = untracedLinks(
    facts.incidents.filter(
      ({ metadata: { namespace } }) => namespace === (facts.namespace ?? namespace),
    ),
    { nodes, edges: traced },
  );
  const rows = [...nodes, ...untraced.nodes];
  const inScope = new Set(found.filter(({ isInScope }) => isInScope).map(({ row }) => row.id));
  for (const { id } of untraced.nodes) inScope.add(id);
  const edges = [...traced, ...untraced.edges].filter(
    ({ from, to }) => inScope.has(from) || inScope.has(to),
  );
  const neighborsOf = neighborsIn(edges);
  const ranked = rows.filter(({ id }) => inScope.has(id) || neighborsOf(id).size > 0);
  ranked.sort(byImportance);
  const { selection, shown } = select(ranked, neighborsOf, focus);
  const ids = new Set(shown.map(({ id }) => id));
  const key = ({ from, to }: MapEdge): string => `${from} ${to}`;
  const drawn = edges
    .filter(({ from, to }) => ids.has(from) && ids.has(to))
    .sort(
      (a, b) =>
        Number([b.from, b.to].includes(focus ?? '')) -
          Number([a.from, a.to].includes(focus ?? '')) ||
        worstFirst(a.health, b.health) ||
        magnitude(b) - magnitude(a) ||
        key(a).localeCompare(key(b)),
    )
    .slice(0, LIMITS.edges);
  const drawnNeighbors = neighborsIn(drawn);
  return {
    selection,
    nodes: shown
      .map((node) => ({
        ...node,
        hiddenNeighbors: neighborsOf(node.id).size - drawnNeighbors(node.id).size,
      }))
      .sort((a, b) => a.id.localeCompare(b.id)),
    edges: drawn.sort((a, b) => key(a).localeCompare(key(b))),
    windowMs,
    allNodes: ranked.slice(0, LIMITS.table),
    totalNodes: ranked.length,
  };
};
