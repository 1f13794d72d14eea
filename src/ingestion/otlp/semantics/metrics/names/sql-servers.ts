// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity, type QuantityOptions } from './quantity.ts';

const DATABASE: QuantityOptions = {
  attributes: ['postgresql.database.name'],
  fromResource: ['postgresql.database.name', 'postgresql.table.name'],
};

/** PostgreSQL and MySQL, by their receivers. */
export const SQL_SERVERS: readonly Quantity[] = [
  level('postgresql.backends', 'count', DATABASE),
  level('postgresql.connection.max', 'count'),
  level('postgresql.database.locks', 'count', DATABASE),
  increment('postgresql.commits', 'count', DATABASE),
  increment('postgresql.rollbacks', 'count', DATABASE),
  increment('postgresql.deadlocks', 'count', DATABASE),
  increment('postgresql.blocks_read', 'count', { ...DATABASE, attributes: ['source'] }),
  increment('postgresql.index.scans', 'count', DATABASE),
  increment('postgresql.sequential_scans', 'count', DATABASE),
  increment('postgresql.temp_files', 'count', DATABASE),
  level('postgresql.rows', 'count', DATABASE),
  level('postgresql.db_size', 'memory', DATABASE),
  level('postgresql.replication.data_delay', 'memory', { isKeyedByInstance: true }),
  level('postgresql.wal.lag', 'time', { isKeyedByInstance: true }),
  level('postgresql.wal.delay', 'time', { isKeyedByInstance: true }),
  level('postgresql.wal.age', 'time'),
  level('mysql.threads', 'count'),
  increment('mysql.connection.count', 'count'),
  increment('mysql.connection.errors', 'count', { attributes: ['error'] }),
  increment('mysql.locks', 'count', { attributes: ['kind'] }),
  increment('mysql.row_locks', 'count', { attributes: ['kind'] }),
  increment('mysql.query.slow.count', 'count'),
  increment('mysql.commands', 'count', { attributes: ['command'] }),
  level('mysql.replica.time_behind_source', 'time'),
];
