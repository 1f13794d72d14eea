// SPDX-License-Identifier: Apache-2.0
// What the status says of a real PostgreSQL, beside what a client gets. A full volume is a scenario of the lab.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SqlLogin } from '../../../src/base/domain/evidence/quorum.ts';
import { createPatroniAdapter } from '../../../src/control/quorum/adapters/patroni/adapter.ts';
import { catalogOf, loginQuery } from '../../../src/control/quorum/adapters/patroni/login-query.ts';
import { queryOnce } from '../../../src/control/quorum/adapters/patroni/postgres.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import { startPatroniGroup } from '../../rig/patroni/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const LOGIN = { user: 'homeostat', password: 'pä ss,ﬁ=', database: 'postgres' };
const HBA = `host all postgres,app all trust
host replication all all trust
host all clear all password
hostnossl all plain all md5
hostssl all plain all reject
hostssl all all all md5
`;

let plane: ControlPlane;
let patroni: Awaited<ReturnType<typeof startPatroniGroup>>;

const admin = async (...statements: readonly string[]) => {
  for (const each of [...statements, 'SELECT pg_reload_conf()']) await patroni.sql('db-0', each);
};

beforeAll(async () => {
  plane = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  patroni = await startPatroniGroup(plane, {
    ttl: 300,
    postgresql: { parameters: { max_connections: 25 } },
  });
  const { certFile, keyFile } = await plane.pki.issue({
    name: 'sql',
    commonName: 'sql',
    addresses: ['sql.test'],
  });
  for (const [name, text] of Object.entries({
    'server.crt': readFileSync(certFile),
    'server.key': readFileSync(keyFile),
    'pg_hba.conf': HBA,
  }))
    writeFileSync(join(plane.dir, 'db-0', name), text, { mode: 0o600 });
  const role = (name: string) => `CREATE ROLE ${name} LOGIN PASSWORD '${LOGIN.password}'`;
  await admin(
    ...['homeostat', 'app', 'clear', 'plain'].map(role),
    `${role('limited')} CONNECTION LIMIT 0`,
    `SET password_encryption = md5; ${role('old')}`,
    'CREATE TABLE writes (); GRANT ALL ON writes TO app',
    'ALTER SYSTEM SET ssl = on',
  );
  await waitFor('TLS is on', async () => (await patroni.sql('db-0', 'SHOW ssl')) === 'on');
});
afterAll(() => plane?.stop());

const connect = async (user: string) => {
  const client = new pg.Client({ ...patroni.server, user, database: 'postgres' });
  await client.on('error', () => undefined).connect();
  onTestFinished(() => client.end());
  return client;
};

/** Returns the SQLSTATE that a client gets. */
const write = () =>
  connect('app')
    .then((client) => client.query('INSERT INTO writes DEFAULT VALUES').finally(() => client.end()))
    .then(
      () => '00000',
      ({ code }) => code,
    );

const fill = async (user: string): Promise<pg.Client[]> =>
  connect(user).then(
    async (client) => [client, ...(await fill(user))],
    () => [],
  );

const watch = async (sqlLogin?: SqlLogin) => {
  const adapter = createPatroniAdapter({ ...patroni.access, ...(sqlLogin && { sqlLogin }) });
  const { world, until } = await liveWorld({ system: 'patroni', adapter, read: patroni.read });
  const open = () => world.incidents.filter(({ status }) => status?.state !== 'Resolved');
  return {
    world,
    until,
    refuses: async (sqlState: string) => {
      await until(() => open()[0]?.status?.quorum?.manualSteps);
      expect([await write(), open().length, world.status]).toMatchObject([
        sqlState,
        1,
        {
          verdict: 'WritesRefused',
          writable: { status: 'False', message: expect.stringContaining(sqlState) },
        },
      ]);
    },
    recovers: async () => {
      await until(() => open().length === 0);
      expect([await write(), world.status.moves, world.changes]).toEqual(['00000', [], []]);
    },
  };
};

test.for<[Partial<SqlLogin>, object]>([
  [{}, { value: 'homeostat' }],
  [{ user: 'old' }, { kind: 'unsupported' }],
  [{ user: 'plain' }, { value: 'plain' }],
  [{ user: 'clear' }, { kind: 'unsupported' }],
  [{ user: 'limited' }, { sqlState: '53300', routine: 'InitializeSessionUserId' }],
  [{ password: 'wrong' }, { sqlState: '28P01' }],
  [{ database: 'missing' }, { sqlState: '3D000' }],
])('a login with %j gives %j', async ([change, result]) => {
  const due = AbortSignal.timeout(PATIENCE_MS);
  expect(
    await queryOnce(patroni.server, { ...LOGIN, ...change }, 'SELECT user', due),
  ).toMatchObject(result);
});

const ask = (change: Partial<SqlLogin>, sql = 'SELECT user') =>
  queryOnce(patroni.server, { ...LOGIN, ...change }, sql, AbortSignal.timeout(PATIENCE_MS));

test.for(['soft\u00adhyphen', '²😀', '²₹', '²א', 'a\u200bb', '\u00ad'])(
  'a login with the password %j succeeds',
  async (password) => {
    await admin(`SET client_encoding = UTF8; ALTER ROLE plain PASSWORD '${password}'`);
    onTestFinished(() => admin(`ALTER ROLE plain PASSWORD '${LOGIN.password}'`));
    expect(await ask({ user: 'plain', password })).toMatchObject({ value: 'plain' });
  },
);

test('a login with a CA accepts only its certificates, and never does without TLS', async () => {
  const ca = readFileSync(plane.caFile, 'utf8');
  expect(await ask({ ca })).toMatchObject({ value: 'homeostat' });
  expect(await ask({ ca, user: 'old' })).toMatchObject({ value: 'old' });
  expect(await ask({ ca, user: 'plain' })).toMatchObject({ sqlState: '28000' });
  for (const other of [readFileSync(plane.pki.frontProxy.certFile, 'utf8'), 'no certificate'])
    expect(await ask({ ca: other })).toEqual({ kind: 'unverified', by: 'certificate' });
});

test('a login without privileges reads the catalog, and does without it', async () => {
  const read = async () => catalogOf(await ask({}, loginQuery(true)));
  expect(await read()).toEqual({ slots: [], readOnlyDatabases: [], logsDiskTest: false });
  onTestFinished(() =>
    admin(
      'DROP DATABASE shop',
      'ALTER ROLE homeostat RESET ALL',
      'GRANT SELECT ON pg_replication_slots TO PUBLIC',
    ),
  );
  await admin(
    'CREATE DATABASE shop',
    'ALTER DATABASE shop SET default_transaction_read_only = true',
    'ALTER ROLE homeostat SET log_temp_files = 0',
  );
  expect(await read()).toEqual({ slots: [], readOnlyDatabases: ['shop'], logsDiskTest: true });
  await admin('REVOKE SELECT ON pg_replication_slots FROM PUBLIC');
  expect(await ask({}, loginQuery(true))).toEqual({ kind: 'value', value: 'off' });
  await admin('ALTER ROLE homeostat SET temp_file_limit = 0');
  expect(await ask({}, loginQuery(true))).toMatchObject({ sqlState: '53400' });
  expect(await ask({}, loginQuery(false))).toMatchObject({ value: 'off' });
});

test('with a login, it sees that only reserved connections are left, and a read-only setting outside Patroni', async () => {
  const { world, refuses, recovers } = await watch(LOGIN);
  expect(world.status.writable?.status).toBe('True');
  const clients = await fill('app');
  await refuses('53300');
  await Promise.all(clients.map((each) => each.end()));
  await recovers();
  await admin('ALTER SYSTEM SET default_transaction_read_only = on');
  await refuses('25006');
  const advised = world.status.manualSteps![0]!.command.split("'").at(-2)!;
  expect(await patroni.sql('db-0', advised)).toContain('postgresql.auto.conf');
  await admin('ALTER SYSTEM RESET default_transaction_read_only');
  await recovers();
});

test('without a login, it sees that no connection is left for Patroni', async () => {
  const { world, until, refuses } = await watch();
  expect(world.status.writable?.status).toBe('Unknown');

  const own = await connect('postgres');
  patroni.program('db-0').pause();
  await own.query(
    "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name LIKE 'Patroni%'",
  );
  const clients = await fill('postgres');
  patroni.program('db-0').resume();
  await refuses('53300');
  await Promise.all(clients.map((each) => each.end()));
  await until(() => world.status.verdict === 'Healthy');
  expect(world.verdicts.has('Lagging')).toBe(false);
});

test('a replica that is restarted while Patroni is paused stays down, which is why a pause blocks restarts', async () => {
  await patroni.patronictl(['pause', '--wait']);
  const text = (file: string) => readFileSync(join(plane.dir, file), 'utf8');
  await patroni.program('db-2').stop('SIGTERM');
  process.kill(Number.parseInt(text('db-2/postmaster.pid'), 10), 'SIGQUIT');
  await patroni.program('db-2').start();
  await waitFor(
    'Patroni has run three cycles',
    async () => text('db-2.log').split('PAUSE: postgres is not running').length > 3,
  );
  await expect(patroni.sql('db-2', 'SELECT 1')).rejects.toThrow();
});
