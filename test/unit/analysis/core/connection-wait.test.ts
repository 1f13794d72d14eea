// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { connectionWaitOf } from '../../../../src/analysis/core/connection-wait.ts';

it.each([
  [
    'pool',
    [
      'pg-pool.connect',
      'pool.acquire',
      'db.acquire',
      'pool.acquireConnection',
      'HikariDataSource.getConnection',
      'prisma:engine:connection',
      'connect',
    ],
  ],
  [
    'new',
    [
      'pg.connect',
      'redis-connect',
      'postgres connect',
      'sql.connector.connect',
      'mysql.createConnection',
    ],
  ],
  [
    null,
    [
      'SELECT connection',
      'select * from connection',
      'pg.disconnect',
      'pool.releaseConnection',
      'close_connection',
      'lock.acquire',
      'pg.query',
    ],
  ],
])('classifies the names of spans as %s', (expected, names) => {
  expect(names.filter((name) => connectionWaitOf(name) !== expected)).toEqual([]);
});
