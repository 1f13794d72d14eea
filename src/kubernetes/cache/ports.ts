// SPDX-License-Identifier: Apache-2.0

import type { ClusterPort, EventSink } from '../../base/domain/cluster/cluster.ts';
import type { Shard } from '../../base/domain/cluster/shards.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import type { ClusterState } from './cluster-state.ts';

/** What every part of the control loop is given. Each adds what only it uses in its own `ports.ts`. */
export interface ControllerPorts {
  readonly clock: Clock;
  /** The watch cache. */
  readonly state: ClusterState;
  /** The API server. Writes pass only while this replica holds the Lease. */
  readonly cluster: ClusterPort;
  readonly events: EventSink;
  readonly log: Log;
  /** Absent without shards. When a namespace leaves the shard, its objects vanish from `state` without being deleted. */
  readonly shard?: Shard | undefined;
}
