// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, level, type Quantity } from './quantity.ts';

const OPERATION = [
  'db.system.name',
  'db.namespace',
  'db.collection.name',
  'db.operation.name',
  'db.query.summary',
  'db.response.status_code',
  'server.address',
  'server.port',
  'error.type',
] as const;
const POOL = ['db.client.connection.pool.name'] as const;
/** Names of the first conventions, from before `db.client.connections` had a prefix of its own. */
const SHORT = {
  state: 'db.client.connection.state',
  'pool.name': 'db.client.connection.pool.name',
};

/** Clients of databases. */
export const DB: readonly Quantity[] = [
  distribution('db.client.operation.duration', 'time', { attributes: OPERATION }),
  distribution('db.client.response.returned_rows', 'count', { attributes: OPERATION }),
  level('db.client.connection.count', 'count', {
    rename: SHORT,
    old: ['db.client.connections.usage'],
  }),
  level('db.client.connection.limit', 'count', {
    rename: SHORT,
    old: ['db.client.connection.max', 'db.client.connections.max'],
  }),
  level('db.client.connection.idle.max', 'count', {
    rename: SHORT,
    old: ['db.client.connections.idle.max'],
  }),
  level('db.client.connection.idle.min', 'count', {
    rename: SHORT,
    old: ['db.client.connections.idle.min'],
  }),
  level('db.client.connection.pending_requests', 'count', {
    rename: SHORT,
    old: ['db.client.connections.pending_requests'],
  }),
  increment('db.client.connection.timeouts', 'count', {
    attributes: POOL,
    rename: SHORT,
    old: ['db.client.connections.timeouts'],
  }),
  distribution('db.client.connection.create_time', 'time', {
    attributes: POOL,
    rename: SHORT,
    old: [{ name: 'db.client.connections.create_time', unit: 'ms' }],
  }),
  distribution('db.client.connection.wait_time', 'time', {
    attributes: POOL,
    rename: SHORT,
    old: [{ name: 'db.client.connections.wait_time', unit: 'ms' }],
  }),
  distribution('db.client.connection.use_time', 'time', {
    attributes: POOL,
    rename: SHORT,
    old: [{ name: 'db.client.connections.use_time', unit: 'ms' }],
  }),
];
