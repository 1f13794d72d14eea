// SPDX-License-Identifier: Apache-2.0
import type { IncidentState } from '../../api/incident.ts';
import type { ClusterPort, EventSink } from '../../base/domain/cluster/cluster.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';

/** Counts what happens to Incidents. It must not block or throw. */
export interface IncidentObserver {
  /** An Incident has entered a state. */
  incident?(state: IncidentState): void;
}

/** All that writing Incidents needs. */
export interface IncidentPorts {
  readonly clock: Pick<Clock, 'wallMs' | 'monoMs'>;
  readonly cluster: ClusterPort;
  readonly state: Pick<ClusterState, 'actions' | 'podsOf' | 'proposals'>;
  readonly events: EventSink;
  readonly log: Log;
  readonly observer?: IncidentObserver;
}
