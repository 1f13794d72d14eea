// SPDX-License-Identifier: Apache-2.0
/** Adds to the service map the dependencies that open Incidents have found without traces. */

import { workloadKey } from '../../base/domain/cluster/entity.ts';
import { shownDoubt } from '../../control/incidents/text/diagnosis.ts';
import { sourcesText } from '../../control/incidents/text/investigation.ts';
import type { Health } from '../model/parts.ts';
import type { MapEdge, MapNode } from '../model/service-map.ts';
import { incidentHealth } from './incident-row.ts';
import { roleOfSubject } from './involvement.ts';
import { type AnyIncident, isUnresolved } from './objects.ts';

const NO_TRAFFIC = { perSecond: null, errorRatio: null, p95Ms: null } as const;

/** A backend that is Ready may still refuse every call. */
const healthOf = (state: string): Health => {
  if (state === 'Degraded') return 'warning';
  return ['Down', 'Stopped', 'Missing'].includes(state) ? 'critical' : 'unknown';
};

const roleOf = (incident: AnyIncident, name: string): MapNode['role'] => {
  const { spec, status, metadata } = incident;
  const { cause, symptoms = [] } = status?.diagnosis ?? {};
  if (spec.subject.workload.name === name) return roleOfSubject(incident);
  if (cause?.name === name)
    return shownDoubt(status?.diagnosis) === undefined ? 'rootCause' : 'suspect';
  return symptoms.some(({ workload }) => workload === `${metadata.namespace}/${name}`)
    ? 'affected'
    : null;
};

const nodeOf = (
  incident: AnyIncident,
  workload: string | undefined,
  host = '',
  state = '',
): MapNode => {
  const { namespace } = incident.metadata;
  const [workloadKind = '', name = host] = workload?.split('/') ?? [];
  const kind = workload ? 'workload' : state === 'Outside' ? 'external' : 'kubernetes-service';
  const role = roleOf(incident, name);
  return {
    id: [kind, namespace, name, '', ''].map(encodeURIComponent).join(':'),
    kind,
    name,
    namespace,
    system: '',
    ...NO_TRAFFIC,
    health: role ? incidentHealth(incident) : healthOf(state),
    role,
    incident: role && { namespace, name: incident.metadata.name },
    workload: workload ? { namespace, kind: workloadKind, name } : null,
    hiddenNeighbors: 0,
  };
};

/** Returns only the nodes and edges that the traces do not have. */
export const untracedLinks = (
  incidents: readonly AnyIncident[],
  traced: { readonly nodes: readonly MapNode[]; readonly edges: readonly MapEdge[] },
) => {
  const byId = new Map(traced.nodes.map((node) => [node.id, node]));
  const byWorkload = new Map(
    traced.nodes.map((node) => [node.workload && workloadKey(node.workload), node]),
  );
  const callsOf = Map.groupBy(traced.edges, ({ from }) => from);
  const [nodes, edges] = [new Map<string, MapNode>(), new Map<string, MapEdge>()];
  const idOf = (node: MapNode): string => {
    const known =
      (node.workload && byWorkload.get(workloadKey(node.workload))) ?? byId.get(node.id);
    if (!known && (!nodes.has(node.id) || node.role)) nodes.set(node.id, node);
    return (known ?? node).id;
  };
  for (const incident of incidents.filter(isUnresolved))
    for (const row of incident.status?.investigation?.dependencies ?? []) {
      const from = idOf(nodeOf(incident, row.workload));
      const server = nodeOf(incident, row.server, row.host, row.state);
      const called = (callsOf.get(from) ?? []).flatMap(({ to }) => byId.get(to) ?? []);
      // Spans name a database by its host.
      if (
        called.some(({ name, workload }) =>
          [row.host, server.name].includes(workload?.name ?? name),
        )
      )
        continue;
      const to = idOf(server);
      edges.set(`${from} ${to}`, {
        from,
        to,
        isMessaging: false,
        ...NO_TRAFFIC,
        health: healthOf(row.state),
        source: sourcesText(row),
      });
    }
  return { nodes: [...nodes.values()], edges: [...edges.values()] };
};
