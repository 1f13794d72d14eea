// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fingerprint } from '../../../../src/analysis/core/statement-fingerprint.ts';

describe('fingerprint', () => {
  it.each([
    [
      "SELECT a1 FROM t2\n WHERE b = -1.5 AND c = 'it''s';",
      'SELECT a1 FROM t2 WHERE b = ? AND c = ?',
    ],
    ['select x::int from t where id in ($1, $2,$3)', 'select x::int from t where id in (?)'],
    ["INSERT INTO t VALUES (1, 'a'), (0xff, :name)", 'INSERT INTO t VALUES (?)'],
    ["/* it's ann */ SELECT $x$se'cret$x$ -- ann", 'SELECT ?'],
    ['SELECT "t"."a" FROM "t" WHERE b = "secret"', 'SELECT "t"."a" FROM "t" WHERE b = ?'],
    ["UPDATE t SET a = 'cut off sec", 'UPDATE t SET a = ?'],
    [`SELECT ${'column, '.repeat(40)}z FROM t`, 'SELECT … FROM t'],
    ["SELECT a # it's ann\nFROM t WHERE b = 'secret'", 'SELECT a'],
    ["SELECT q'[it's secret]' FROM t", 'SELECT'],
    ["SELECT a #> '{b}', c # 1 FROM #t", 'SELECT a #> ?, c # ? FROM #t'],
    ['HSET session:ann password secret', 'HSET'],
  ])('of %j', (text, form) => {
    expect(fingerprint(text, 'HSET')).toBe(form);
  });

  it('keeps nothing of a quoted value, in either way of escaping', async () => {
    const part = fc.constantFrom('secret', "'", '"', '\\', '--', '/*', '*/', '$$', '\n', ' ');
    await fc.assert(
      fc.property(fc.array(part), fc.boolean(), (parts, doubles) => {
        const value = parts.join('');
        const quoted = doubles ? value.replaceAll("'", "''") : value.replace(/['\\]/g, '\\$&');
        expect(fingerprint(`SELECT f('${quoted}', 'secret')`)).not.toContain('secret');
      }),
      { seed: 1, numRuns: 500 },
    );
  });
});
