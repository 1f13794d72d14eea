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
