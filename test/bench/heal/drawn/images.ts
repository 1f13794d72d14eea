// SPDX-License-Identifier: Apache-2.0
// Gets the programs on first use. They are not in the toolchain's tables, so that no test run installs them.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { linkedLibraries } from '../../../../tools/image/node-runtime.ts';
import type { TarEntry } from '../../../../tools/image/tar.ts';
import { readTree } from '../../../../tools/image/tree.ts';
import { databaseContents, eachOnce, packageTree } from '../../../rig/cascade/images.ts';
import { bundledProgram } from '../../../rig/images/bundled-program.ts';
import { nodeAppImage } from '../../../rig/images/node-app-image.ts';
import { packImage } from '../../../rig/images/pack-image.ts';
import { condaSource } from '../../../rig/toolchain/conda.ts';
import { debianProgram, ensureDebianPackages } from '../../../rig/toolchain/debian.ts';
import { ensureBinaries } from '../../../rig/toolchain/ensure-binaries.ts';
import type { CondaPackage } from '../../../rig/toolchain/packages.ts';
import { runCommand } from '../../../rig/toolchain/run-command.ts';
import { nginxAndRedisImages } from '../teams/images.ts';
import { BUILDS } from './applications.ts';

const program = async (path: string, from: string) => [
  { path, from, mode: 0o755 },
  ...(await linkedLibraries(from)),
];

/** The script gets the container's arguments. */
const scripted = async (
  name: string,
  script: string,
  programs: Record<string, string>,
  files: readonly TarEntry[] = [],
) =>
  packImage({
    name,
    user: '999:999',
    entrypoint: ['/bin/sh', '-c', script, 'sh'],
    tree: eachOnce([
      ...(await Promise.all(Object.entries(programs).map((each) => program(...each)))).flat(),
      ...files,
      { path: 'bin/sh', from: '/bin/busybox', mode: 0o755 },
      { path: 'etc/passwd', content: 'app:x:999:999::/tmp:/bin/sh\n' },
      { path: 'etc/nsswitch.conf', content: 'hosts: files dns\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
    ]),
  });

/** The server's own package would start a service, so it is only unpacked. */
const powerDns = async () => {
  const server = await debianProgram('pdns-server', '../sbin/pdns_server');
  const { stdout } = await runCommand('apt-cache', [
    'depends',
    '--important',
    '-o=APT::Cache::ShowOnlyFirstOr=1',
    'pdns-server',
  ]);
  await ensureDebianPackages(stdout.match(/(?<=: )lib\S+/g) ?? []);
  const usr = await debianProgram('pdns-backend-pgsql', '..');
  return {
    server,
    backend: join(usr, 'lib/x86_64-linux-gnu/pdns/libgpgsqlbackend.so'),
    schema: await readFile(join(usr, 'share/pdns-backend-pgsql/schema/schema.pgsql.sql'), 'utf8'),
  };
};

const databaseImages = async (): Promise<string[]> => {
  const { image, bin } = await databaseContents();
  const { server, backend, schema } = await powerDns();
  // Like the usual image, it reads the password only when its volume is empty.
  const start = `set -e
if [ ! -f $PGDATA/complete ]; then
  rm -rf $PGDATA
  ${bin}/initdb --no-sync --no-locale --auth=trust --wal-segsize=1
  printf 'host all app all scram-sha-256\\nhost all all all trust\\n' >> $PGDATA/pg_hba.conf
  { cat /schema.sql; echo "CREATE TABLE catalogue AS SELECT 0 AS mib; CREATE ROLE app LOGIN PASSWORD '$PASSWORD' IN ROLE pg_read_all_data;"; } | ${bin}/postgres --single -j -F postgres
  touch $PGDATA/complete
fi
rm -f $PGDATA/postmaster.pid
exec ${bin}/postgres -h 0.0.0.0 -k /tmp -F -c jit=off "$@"`;
  return [
    await packImage({
      ...image,
      name: 'postgres:volume',
      env: { ...image.env, PGDATA: '/data/postgres' },
      entrypoint: ['/bin/sh', '-c', start, 'sh'],
      tree: [...image.tree, { path: 'schema.sql', content: schema }],
    }),
    // The update check is turned off here, where no mutation reaches it.
    await scripted(
      'powerdns:debian',
      'until /bin/pg_isready; do sleep 2; done; exec /bin/pdns_server --security-poll-suffix= --config-dir=/conf --module-dir=/modules --socket-dir=/tmp --local-address=127.0.0.1:5300 --webserver-address=0.0.0.0 --webserver-allow-from=0.0.0.0/0 --distributor-threads=1 --disable-syslog --gpgsql-password="$PASSWORD"',
      {
        'bin/pdns_server': server,
        'bin/pg_isready': `${bin}/pg_isready`,
        'modules/libgpgsqlbackend.so': backend,
      },
    ),
  ];
};

export const condaProgram = async (pinned: CondaPackage): Promise<string> => {
  const source = condaSource([pinned], `bin/${pinned[0]}`);
  if ((await source.find()) === undefined) await source.fetch(undefined);
  return (await source.find()) ?? '';
};

const condaImage = async (pinned: CondaPackage, ...args: string[]): Promise<string> => {
  const [name] = pinned;
  const from = await condaProgram(pinned);
  return packImage({
    name: `${name}:conda`,
    user: '999:999',
    entrypoint: [`/${name}`, ...args],
    tree: [
      { path: name, from, mode: 0o755 },
      // Traefik needs the loader, although ldd calls it static.
      ...(await linkedLibraries('/bin/sh')),
      { path: 'tmp', directory: true, mode: 0o1777 },
    ],
  });
};

const debianImage = async (name: string, before = ''): Promise<string> => {
  const from = await debianProgram(name, name);
  const templates = (await readTree(join(from, '../../..'), 'usr/share')).filter(({ path }) =>
    path.endsWith('.tmpl'),
  );
  return scripted(
    `${name}:debian`,
    `${before}exec /bin/${name} "$@"`,
    { [`bin/${name}`]: from },
    templates,
  );
};

const stateMetricsImage = async (): Promise<string> => {
  const name = 'kube-state-metrics';
  const { [name]: from } = await ensureBinaries([name]);
  return packImage({
    name: `${name}:go`,
    user: '999:999',
    entrypoint: [`/${name}`],
    tree: [{ path: name, from, mode: 0o755 }],
  });
};

export const platformImages = async (): Promise<string[]> => [
  ...(await nginxAndRedisImages()),
  await condaImage(
    ['traefik', '3.7.1', 'h1266ff2_0'],
    '--global.checkNewVersion=false',
    '--global.sendAnonymousUsage=false',
  ),
  // Debian's build cannot discover pods.
  await condaImage(['prometheus', '2.34.0', 'ha8f183a_0']),
  await debianImage('prometheus-alertmanager'),
  await stateMetricsImage(),
];

export const drawnImages = async (): Promise<string[]> => {
  const path = '/app/program.mjs';
  const content = await bundledProgram(join(import.meta.dirname, 'program.ts'));
  const files = [{ path, content }, ...(await packageTree('pg'))];
  const entrypoint = ['--max-semi-space-size=2', '--single-threaded', '--max-opt=1', path];
  return [
    ...(await platformImages()),
    ...(await databaseImages()),
    await debianImage('docker-registry', 'sleep 15; '),
    ...(await Promise.all(
      Object.entries(BUILDS).map(([name, every]) =>
        nodeAppImage({ name, files, entrypoint, env: { FAILS_EVERY: String(every) } }),
      ),
    )),
  ];
};
