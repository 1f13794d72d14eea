// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDatabases } from '../../../../../src/control/quorum/adapters/databases.ts';

const tls = { serverName: 'etcd' };
const login = ['username', 'password'];

it.each([
  [
    'all files',
    'db',
    ['ca.crt', 'tls.crt', 'tls.key', ...login],
    tls,
    {
      tls: { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' },
      login: { user: 'username', password: 'password' },
    },
  ],
  ['the files of another namespace', 'shop', login, {}, {}],
  ['TLS without an authority', 'db', [], tls, expect.stringContaining('db_etcd_ca.crt')],
  [
    'a policy that turns TLS off',
    'db',
    ['ca.crt', ...login],
    {},
    expect.stringContaining('serverName'),
  ],
  [
    'a password for PostgreSQL',
    'db',
    ['postgres-password'],
    {},
    { sqlLogin: { user: 'homeostat', password: 'postgres-password', database: 'postgres' } },
  ],
  [
    'a whole login for PostgreSQL',
    'db',
    ['postgres-password', 'postgres-username', 'postgres-database', 'postgres-ca.crt'],
    {},
    {
      sqlLogin: {
        user: 'postgres-username',
        password: 'postgres-password',
        database: 'postgres-database',
        ca: 'postgres-ca.crt',
      },
    },
  ],
  ['half a login', 'db', ['username'], {}, expect.stringContaining('must be provided together')],
  [
    'a certificate without its key',
    'db',
    ['ca.crt', 'tls.crt'],
    tls,
    expect.stringContaining('must be provided together'),
  ],
])('credentials: %s', async (_, namespace, files, target, access) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorum-access-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const file of files) writeFileSync(join(directory, `db_etcd_${file}`), `${file}\n`);
  expect(
    await createDatabases(directory).access(
      { namespace, name: 'etcd' },
      { system: 'etcd', ...target },
    ),
  ).toEqual(access);
});

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');

it.each([
  ['a byte order mark and CRLF', '\ufeffpä ss\r\n', 'pä ss'],
  ['blank lines', '\npä ss\r\n \r\n\n', 'pä ss'],
  ['UTF-16', utf16('pä ss\r\n'), 'pä ss'],
  ['big-endian UTF-16', utf16('pä ss\n').swap16(), 'pä ss'],
  ['spaces, which belong to it', ' pä ss \n', ' pä ss '],
  ['no text', '\ufeff\r\n\n', undefined],
])('a password file with %s', async (_, content, password) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorum-access-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'shop_cache_password'), content);
  const group = { namespace: 'shop', name: 'cache' };
  expect(await createDatabases(directory).access(group, { system: 'sentinel' })).toEqual({
    login: password && { user: '', password },
  });
});
