// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRedis } from '../../../../../src/analysis/concurrency/observation/redis-command.ts';
import {
  idsInPath,
  routeOf,
} from '../../../../../src/analysis/concurrency/observation/span-reader.ts';
import { parseSql } from '../../../../../src/analysis/concurrency/observation/sql-statement.ts';

describe('parseSql', () => {
  it.each([
    [
      'select i1_0.id,i1_0.n from items i1_0 where i1_0.id=?',
      { effect: 'read', tables: ['items'], conditions: ['id'], guards: [] },
    ],
    [
      'SELECT "a"."n" FROM "shop"."A" WHERE "a"."id" = %s LIMIT 1 FOR UPDATE',
      { tables: ['a'], guards: ['row-lock'] },
    ],
    [
      'update `a` set `n`=?,version=? where `id`=? and version=?',
      { tables: ['a'], assigned: ['n', 'version'], conditions: ['id', 'version'], guards: [] },
    ],
    ['UPDATE "a" SET "n" = (COALESCE("a"."n", 0) + %s) WHERE id = %s', { guards: ['atomic'] }],
    ['UPDATE [a] SET [n] = @p0 OUTPUT 1 WHERE [id] = @p1;', { tables: ['a'], conditions: ['id'] }],
    [
      'INSERT INTO a (id, n) VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET n = 1',
      { tables: ['a'], assigned: ['id', 'n'], guards: ['atomic'] },
    ],
    [
      'WITH x AS (SELECT id FROM b) DELETE FROM a WHERE id IN (SELECT id FROM x)',
      { effect: 'write', tables: ['a', 'x', 'b'] },
    ],
    ['SELECT extract(year FROM at) FROM a x, b AS y JOIN c ON 1 = 1', { tables: ['a', 'b', 'c'] }],
    ['SELECT ? FROM pg_advisory_xact_lock(?)', { tables: [], guards: ['advisory-lock'] }],
    ["/* for update */ SELECT n FROM a WHERE note = 'for update'", { guards: [] }],
    ['BEGIN ISOLATION LEVEL REPEATABLE READ', { effect: 'begin', guards: ['isolation'] }],
    ['ROLLBACK TO SAVEPOINT s1', { effect: 'other' }],
  ])('reads %s', (text, form) => {
    expect(parseSql(text)?.form).toMatchObject(form);
  });

  it('keeps no quoted value in the form, wherever the statement is truncated', async () => {
    const part = fc.constantFrom(
      ' from secret ',
      "''",
      "\\'",
      '"',
      '--',
      ' where secret = ',
      '(',
      ')',
    );
    await fc.assert(
      fc.property(fc.array(part), fc.nat(200), (parts, cut) => {
        const text = `UPDATE a SET n = '${parts.join('')}' WHERE id = 1`.slice(0, cut);
        expect(JSON.stringify(parseSql(text)?.form ?? '')).not.toContain('secret');
      }),
    );
  });
});

describe('parseRedis', () => {
  it.each([
    ['GET cart:7', 'read', [], ['key']],
    ['set cart:7 [1 other arguments]', 'write', [], ['key']],
    ['SET ? ?', 'write', [], []],
    ['SET lock ? NX', 'write', ['advisory-lock'], ['key']],
    ['HINCRBY cart:7 n 1', 'write', ['atomic'], ['key', 'field']],
    ['watch [1 other arguments]', 'other', ['watch'], []],
  ])('reads %s', (text, effect, guards, parts) => {
    const { form, values } = parseRedis(text);
    expect([form.effect, form.guards, [...values.keys()]]).toEqual([effect, guards, parts]);
  });
});

describe('paths', () => {
  it.each([
    ['/v1/carts/7', '', ['7']],
    ['/posts/hello/like', '/posts/{slug}/like', ['hello']],
    ['/users/me', '/users/:id', []],
    ['/oauth2/token', '/oauth2/token', []],
  ])('finds the ids in %s', (path, template, ids) => {
    expect(idsInPath(path, template)).toEqual(ids);
  });

  it('masks ids in a span name that stands in for the route', () => {
    expect(routeOf('GET', '', 'GET /v1/users/ann@example.com/7?token=x')).toBe('GET /v1/users/*/*');
  });
});
