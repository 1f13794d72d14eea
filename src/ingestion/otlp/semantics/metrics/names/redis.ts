// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

/** Redis, by the redis receiver. */
export const REDIS: readonly Quantity[] = [
  level('redis.role', 'count'),
  level('redis.slaves.connected', 'count'),
  level('redis.replication.offset', 'count'),
  level('redis.replication.replica_offset', 'count'),
  level('redis.replication.backlog_first_byte_offset', 'count'),
  level('redis.cmd.latency', 'time'),
  level('redis.commands', 'count'),
  increment('redis.commands.processed', 'count'),
  level('redis.clients.connected', 'count'),
  level('redis.clients.blocked', 'count'),
  level('redis.memory.used', 'memory'),
  level('redis.memory.rss', 'memory'),
  level('redis.maxmemory', 'memory'),
  increment('redis.connections.received', 'count'),
  increment('redis.connections.rejected', 'count'),
  increment('redis.keys.evicted', 'count'),
  increment('redis.keyspace.hits', 'count'),
  increment('redis.keyspace.misses', 'count'),
  increment('redis.uptime', 'time'),
];
