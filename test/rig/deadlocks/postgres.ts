// SPDX-License-Identifier: Apache-2.0
// Debian's PostgreSQL on loopback, with one database for each service.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../control-plane/ports.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import type { Watchdog } from '../control-plane/watchdog.ts';
import { ensureDebianPackages } from '../toolchain/debian.ts';
import { runOrThrow } from '../toolchain/run-command.ts';

/** A running server, whose user `postgres` needs no password. */
export interface Postgres {
  readonly port: number;
  /** Runs statements in one transaction. */
  sql(database: string, text: string): Promise<void>;
  stop(): Promise<void>;
}

const HOME = '/usr/lib/postgresql';
/** PostgreSQL refuses to run as root. */
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

/** Starts a server, after installing the package if that is missing. */
export const startPostgres = async (watchdog: Watchdog): Promise<Postgres> => {
  if ((await readdir(HOME).catch(() => [])).length === 0)
    await ensureDebianPackages(['postgresql']);
  const bin = join(HOME, String(Math.max(...(await readdir(HOME)).map(Number))), 'bin');
  const cwd = await mkdtemp(join(tmpdir(), 'homeostat-postgres-'));
  await chmod(cwd, 0o777);
  const port = await freePort();
  const start = [
    `${bin}/initdb -D data -U postgres --no-sync --no-locale --auth=trust`,
    `exec ${bin}/postgres -D data -h 127.0.0.1 -p ${port} -k '' -F -c jit=off -c max_connections=200`,
  ];
  const server = spawn('/bin/sh', ['-c', start.join(' && ')], {
    ...NOBODY,
    cwd,
    detached: true,
    env: watchdog.environment,
    stdio: 'ignore',
  });
  const exited = once(server, 'exit');
  if (server.pid !== undefined) watchdog.add(server.pid);
  const sql = (database: string, text: string): Promise<void> =>
    runOrThrow(join(bin, 'psql'), [
      '-Xq',
      `postgres://postgres@127.0.0.1:${port}/${database}`,
      '-c',
      text,
    ]);
  await waitFor('PostgreSQL accepts connections', () =>
    sql('postgres', 'SELECT 1').then(() => true),
  );
  const stop = async (): Promise<void> => {
    server.kill('SIGQUIT');
    await exited;
    if (server.pid !== undefined) watchdog.remove(server.pid);
    await rm(cwd, { recursive: true, force: true });
  };
  return { port, sql, stop };
};
