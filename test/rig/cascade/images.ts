// SPDX-License-Identifier: Apache-2.0
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { linkedLibraries } from '../../../tools/image/node-runtime.ts';
import type { TarEntry } from '../../../tools/image/tar.ts';
import { readTree } from '../../../tools/image/tree.ts';
import { bundledProgram } from '../images/bundled-program.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { packImage } from '../images/pack-image.ts';
import { ensureDebianPackages } from '../toolchain/debian.ts';

/** Names of the images. */
export const IMAGES = { service: 'shop:1', database: 'postgres:debian' } as const;

const ROOT = join(import.meta.dirname, '../../..');
const PROGRAM = '/app/program.mjs';

export const eachOnce = (entries: readonly TarEntry[]): readonly TarEntry[] => [
  ...new Map(entries.map((entry) => [entry.path, entry])).values(),
];

/** The files of a package and of all that it needs. */
export const packageTree = async (name: string): Promise<readonly TarEntry[]> => {
  const folder = join('node_modules', name);
  const manifest = JSON.parse(await readFile(join(ROOT, folder, 'package.json'), 'utf8'));
  const needed = await Promise.all(Object.keys(manifest.dependencies ?? {}).map(packageTree));
  return eachOnce([...(await readTree(ROOT, folder)), ...needed.flat()]);
};

export const serviceImage = async (): Promise<string> =>
  nodeAppImage({
    name: IMAGES.service,
    files: [
      { path: PROGRAM, content: await bundledProgram(join(import.meta.dirname, 'program.ts')) },
      ...(await packageTree('pg')),
    ],
    entrypoint: [PROGRAM],
  });

/** Debian's PostgreSQL, and the folder of its programs. Only the role `app` needs a password. */
export const databaseContents = async () => {
  const versions = () => readdir('/usr/share/postgresql');
  const isThere = (await versions().catch(() => [])).length > 0;
  await ensureDebianPackages(['busybox-static', ...(isThere ? [] : ['postgresql'])]);
  const version = Math.max(...(await versions()).map(Number).filter(Number.isFinite));
  const home = `/usr/lib/postgresql/${version}`;
  const programs = ['bin/postgres', 'bin/initdb', 'lib/plpgsql.so', 'lib/dict_snowball.so'].map(
    (file) => join(home, file),
  );
  const start = [
    `${home}/bin/initdb --no-sync --no-locale --auth=trust`,
    'echo "host all app all scram-sha-256" >> $PGDATA/pg_hba.conf',
    'echo "host all all all trust" >> $PGDATA/pg_hba.conf',
    `exec ${home}/bin/postgres -h 0.0.0.0 -k /tmp -F -c jit=off -c max_parallel_workers_per_gather=0`,
  ];
  const image = {
    name: IMAGES.database,
    user: '999:999',
    env: { PGDATA: '/tmp/data', TZ: 'UTC0' },
    entrypoint: ['/bin/sh', '-c', start.join(' && ')],
    tree: eachOnce([
      ...programs.map((path) => ({ path, from: path, mode: 0o755 })),
      ...(await Promise.all(programs.map(linkedLibraries))).flat(),
      ...(await readTree('/', `usr/share/postgresql/${version}`)),
      { path: 'usr/share/zoneinfo', directory: true },
      { path: 'bin/sh', from: '/bin/busybox', mode: 0o755 },
      { path: 'etc/passwd', content: 'shop:x:999:999::/tmp:/bin/sh\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
    ]),
  };
  return { image, bin: `${home}/bin` };
};

export const databaseImage = async (): Promise<string> =>
  packImage((await databaseContents()).image);

/** Packs the services and Debian's PostgreSQL, which is installed when missing; returns the archives. */
export const shopImages = (): Promise<readonly string[]> =>
  Promise.all([serviceImage(), databaseImage()]);
