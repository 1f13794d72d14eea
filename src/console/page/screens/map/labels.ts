// SPDX-License-Identifier: Apache-2.0
import type { Badge, Health } from '../../../model/parts.ts';
import type { MapNode, Traffic } from '../../../model/service-map.ts';
import { valueText } from '../../format.ts';

const HEALTH: Readonly<Record<Health, string>> = {
  critical: 'Failing',
  warning: 'Degraded',
  unknown: 'Unknown',
  ok: 'Healthy',
  neutral: 'Not evaluated',
};

const ROLES = { rootCause: 'Root cause', suspect: 'Suspect', affected: 'Affected' } as const;

const KINDS: Readonly<Record<MapNode['kind'], string>> = {
  service: 'service',
  workload: 'workload',
  'kubernetes-service': 'Service',
  database: 'database',
  queue: 'queue',
  external: 'external',
  user: 'clients',
  overflow: 'other services',
};

/** The state of a node or an edge: its part in an Incident, else its health. */
export const stateOf = ({
  health,
  role = null,
}: {
  health: Health;
  role?: MapNode['role'];
}): Badge => ({
  // As in the cause chain, so that the root cause stands out among failing services.
  health: role === 'affected' ? 'warning' : health,
  text: role === null ? HEALTH[health] : ROLES[role],
});

/** What a node is, such as `postgresql database`. */
export const kindOf = ({ kind, system }: MapNode): string => `${system} ${KINDS[kind]}`.trim();

/** `namespace/name`, or the name of a node outside the cluster. */
export const fullName = ({ namespace, name }: MapNode): string =>
  namespace ? `${namespace}/${name}` : name;

/** Rate, errors and latency as text. */
export const trafficOf = ({ perSecond, errorRatio, p95Ms }: Traffic) => ({
  rate: valueText(perSecond, 'perSecond'),
  errors: valueText(errorRatio, 'ratio'),
  latency: valueText(p95Ms, 'milliseconds'),
});

/** Whether it needs attention. */
export const isUnhealthy = ({ health }: { health: Health }): boolean =>
  health === 'critical' || health === 'warning';
