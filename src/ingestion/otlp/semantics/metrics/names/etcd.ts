// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, level, type Quantity } from './quantity.ts';

const PEERS = ['Local', 'Remote'] as const;

/** Etcd, by its own names in Prometheus format: they are the canonical ones. */
export const ETCD: readonly Quantity[] = [
  level('etcd_server_has_leader', 'count'),
  level('etcd_server_is_leader', 'count'),
  level('etcd_server_is_learner', 'count'),
  increment('etcd_server_leader_changes_seen_total', 'count'),
  // The server declares both as gauges; each is a raft index, which only grows.
  increment('etcd_server_proposals_committed_total', 'count', { isCounterGauge: true }),
  increment('etcd_server_proposals_applied_total', 'count', { isCounterGauge: true }),
  level('etcd_server_proposals_pending', 'count'),
  increment('etcd_server_proposals_failed_total', 'count'),
  increment('etcd_server_heartbeat_send_failures_total', 'count'),
  increment('etcd_server_slow_apply_total', 'count'),
  increment('etcd_server_slow_read_indexes_total', 'count'),
  increment('etcd_server_health_failures', 'count'),
  level('etcd_network_active_peers', 'count'),
  increment('etcd_network_disconnected_peers_total', 'count', { attributes: PEERS }),
  increment('etcd_network_peer_sent_failures_total', 'count', { attributes: ['To'] }),
  increment('etcd_network_peer_received_bytes_total', 'memory', { attributes: ['From'] }),
  increment('etcd_network_peer_received_failures_total', 'count', { attributes: ['From'] }),
  distribution('etcd_network_peer_round_trip_time_seconds', 'time', { attributes: ['To'] }),
  distribution('etcd_disk_wal_fsync_duration_seconds', 'time'),
  distribution('etcd_disk_backend_commit_duration_seconds', 'time'),
  level('etcd_mvcc_db_total_size_in_bytes', 'memory'),
  level('etcd_server_quota_backend_bytes', 'memory'),
];
