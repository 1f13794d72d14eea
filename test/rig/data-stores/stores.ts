// SPDX-License-Identifier: Apache-2.0
// Redis, PostgreSQL, Prometheus and H2 on a JVM, as packaged. Each has a client that fills it at an even rate, so until
// it is full its memory cannot be told from a leak.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { debianProgram, ensureDebianPackages } from '../toolchain/debian.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runOrThrow } from '../toolchain/run-command.ts';

/** A store is full after this many batches. Later ones replace what it holds. */
export const BATCHES = 150;

export interface Store {
  readonly name: string;
  readonly kind: 'Deployment' | 'StatefulSet';
  /** Shell script of an init container. */
  readonly init?: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly port: number;
  readonly probe: object;
  readonly limitMib: number;
  readonly graceSeconds: number;
  write(host: string, batch: number): Promise<void>;
}

export const storePrograms = async () => {
  await ensureDebianPackages(['libh2-java']);
  return {
    ...(await ensureBinaries(['redis-server', 'postgres', 'java'])),
    prometheus: await debianProgram('prometheus', 'prometheus'),
  };
};

type Programs = Awaited<ReturnType<typeof storePrograms>>;

const beside = (program: string, name: string): string => join(dirname(program), name);

const sql = ({ postgres }: Programs, host: string, input: string): Promise<void> => {
  const url = `postgres://app:app@${host}:5432/postgres?sslmode=disable&gssencmode=disable&connect_timeout=10`;
  return runOrThrow(beside(postgres, 'psql'), ['-X', '-v', 'ON_ERROR_STOP=1', url], { input });
};

/** Only its declared size shows that it is a cache. */
const redis = ({ 'redis-server': server }: Programs): Store => ({
  name: 'redis',
  kind: 'Deployment',
  command: [
    server,
    ...'--maxmemory 210mb --maxmemory-policy allkeys-lru --protected-mode no --save'.split(' '),
    '',
  ],
  port: 6379,
  probe: { tcpSocket: { port: 6379 } },
  limitMib: 256,
  graceSeconds: 30,
  write: (host, batch) => {
    const script = `for i = 1, 360 do redis.call('SET', '${batch}:' .. i, string.rep('x', 4000)) end`;
    return runOrThrow(beside(server, 'redis-cli'), ['-e', '-h', host, 'EVAL', script, '0']);
  },
});

/** The size of its buffers is in a file, where the operator cannot see it. */
const postgresql = (programs: Programs): Store => ({
  name: 'postgresql',
  kind: 'StatefulSet',
  init: `[ -d pg ] && exit
    '${beside(programs.postgres, 'initdb')}' --no-sync --username app --set 'listen_addresses=*' pg
    printf 'shared_buffers = 176MB\\nsynchronous_commit = off\\n' >> pg/postgresql.conf
    echo 'host all all all trust' >> pg/pg_hba.conf`,
  command: [programs.postgres, '-D', 'pg'],
  port: 5432,
  probe: { exec: { command: [beside(programs.postgres, 'pg_isready')] } },
  limitMib: 256,
  graceSeconds: 30,
  write: (host) =>
    sql(
      programs,
      host,
      `CREATE TABLE IF NOT EXISTS orders (note text);
       INSERT INTO orders SELECT repeat('x', 1900) FROM generate_series(1, 600);`,
    ),
});

/** An in-memory database that speaks PostgreSQL's protocol. */
const h2 = (programs: Programs): Store => ({
  name: 'h2',
  kind: 'Deployment',
  command: [
    programs.java,
    ...'-Xms256m -Xmx256m -Xmn16m -cp /usr/share/java/h2.jar org.h2.tools.Server'.split(' '),
    ...'-pg -pgPort 5432 -pgAllowOthers -ifNotExists'.split(' '),
    ...'-key postgres mem:sessions;DB_CLOSE_DELAY=-1'.split(' '),
  ],
  port: 5432,
  probe: { tcpSocket: { port: 5432 } },
  limitMib: 384,
  graceSeconds: 30,
  write: (host, batch) =>
    sql(
      programs,
      host,
      `CREATE TABLE IF NOT EXISTS sessions (id int PRIMARY KEY, note varchar);
       MERGE INTO sessions KEY (id)
         SELECT ${100 * (batch % BATCHES)} + n, repeat('xxxxxxxxxx', 1400) || n FROM system_range(1, 100) AS r(n);`,
    ),
});

const SERIES_PER_BATCH = 1_100;

/** A scrape target whose series keep changing, as those of short-lived pods do. */
export const startTarget = async (host: string) => {
  let pending: number[] = [];
  const server = createServer((_, response) => {
    const lines = pending.flatMap((batch) =>
      Array.from({ length: SERIES_PER_BATCH }, (_, i) => `jobs{batch="${batch}",task="${i}"} 1\n`),
    );
    pending = [];
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(lines.join(''));
  }).listen(0, host);
  await once(server, 'listening');
  return {
    address: `${host}:${(server.address() as AddressInfo).port}`,
    add: (batch: number): void => void pending.push(batch % BATCHES),
    stop: (): void => server.close().closeAllConnections(),
  };
};

export type Target = Awaited<ReturnType<typeof startTarget>>;

/** It has no size to declare. A new pod replays the write-ahead log before it is Ready. */
const prometheus = (programs: Programs, target: Target): Store => ({
  name: 'prometheus',
  kind: 'StatefulSet',
  init: `touch config.yaml
    [ $HOSTNAME = prometheus-0 ] || exit 0
    echo 'scrape_configs: [{ job_name: jobs, scrape_interval: 5s, static_configs: [{ targets: ["${target.address}"] }] }]' > config.yaml`,
  command: [programs.prometheus, '--config.file=config.yaml', '--storage.tsdb.path=tsdb'],
  // With less garbage it can come close to its limit and not be killed.
  env: { GOGC: '25' },
  port: 9090,
  probe: { httpGet: { path: '/-/ready', port: 9090 } },
  limitMib: 288,
  graceSeconds: 300,
  write: async (host, batch) => {
    const response = await fetch(`http://${host}:9090/api/v1/query?query=up`);
    const text = await response.text();
    if (!response.ok) throw new Error(text);
    target.add(batch);
  },
});

export const storesOf = (programs: Programs, target: Target): readonly Store[] =>
  [redis, postgresql, prometheus, h2].map((store) => store(programs, target));
