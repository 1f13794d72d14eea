// SPDX-License-Identifier: Apache-2.0
// Two builds of our program, and Debian's nginx, gunicorn, Redis and PostgreSQL.
import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { linkedLibraries } from '../../../../tools/image/node-runtime.ts';
import type { TarEntry } from '../../../../tools/image/tar.ts';
import { readTree } from '../../../../tools/image/tree.ts';
import { databaseImage, eachOnce, packageTree } from '../../../rig/cascade/images.ts';
import { bundledProgram } from '../../../rig/images/bundled-program.ts';
import { nodeAppImage } from '../../../rig/images/node-app-image.ts';
import { packImage } from '../../../rig/images/pack-image.ts';
import { debianProgram, ensureDebianPackages } from '../../../rig/toolchain/debian.ts';

export const IMAGES = {
  first: 'store:2.3.0',
  next: 'store:2.4.0',
  nginx: 'nginx:debian',
  gunicorn: 'gunicorn:debian',
  redis: 'redis:debian',
} as const;

const imageOf = async (
  name: string,
  from: string,
  entrypoint: readonly [string, ...string[]],
  files: readonly TarEntry[] = [],
) =>
  packImage({
    name,
    user: '0:0',
    entrypoint,
    tree: eachOnce([
      { path: entrypoint[0], from, mode: 0o755 },
      ...(await linkedLibraries(from)),
      ...files,
      { path: 'bin/sh', from: '/bin/busybox', mode: 0o755 },
      { path: 'etc/passwd', content: 'root:x:0:0::/:/bin/sh\n' },
      { path: 'etc/group', content: 'root:x:0:\n' },
      { path: 'etc/nsswitch.conf', content: 'hosts: files dns\n' },
      { path: 'tmp', directory: true, mode: 0o1777 },
      { path: 'var/lib/nginx', directory: true },
    ]),
  });

/** Has compiled modules in place of their sources: an image has no file times, so each start would compile them again. */
const gunicornImage = async (): Promise<string> => {
  const python = await realpath('/usr/bin/python3');
  const folders = [
    `usr/lib/${basename(python)}`,
    ...['gunicorn', 'pkg_resources', 'packaging'].map(
      (name) => `usr/lib/python3/dist-packages/${name}`,
    ),
  ].filter((folder) => existsSync(`/${folder}`));
  const modules = (await Promise.all(folders.map((folder) => readTree('/', folder))))
    .flat()
    .filter(({ path }) => /\.cpython-\d+(\.pyc|-.*\.so)$/.test(path))
    .map((each) => ({ ...each, path: each.path.replace(/__pycache__\/(.*)\.cpython-\d+/, '$1') }));
  const ssl = modules.find(({ path }) => path.includes('/_ssl.'));
  return imageOf(
    IMAGES.gunicorn,
    python,
    ['/usr/bin/python3', '-m', 'gunicorn', '--chdir=/app'],
    [
      ...modules,
      ...(ssl ? await linkedLibraries(`/${ssl.path}`) : []),
      { path: 'app/stock.py', from: join(import.meta.dirname, 'stock.py') },
    ],
  );
};

export const nginxAndRedisImages = async (): Promise<string[]> => {
  // None of these packages starts a service.
  await ensureDebianPackages(['busybox-static', 'redis-tools']);
  const nginx = await debianProgram('nginx', '../sbin/nginx');
  return Promise.all([
    imageOf(IMAGES.nginx, nginx, ['/usr/sbin/nginx', '-e', 'stderr', '-c', '/conf/nginx.conf']),
    // Debian's redis-server is a link to this file.
    imageOf(IMAGES.redis, '/usr/bin/redis-check-rdb', [
      '/usr/bin/redis-server',
      '--protected-mode',
      'no',
      '--hz',
      '1',
    ]),
  ]);
};

export const teamImages = async (): Promise<string[]> => {
  await ensureDebianPackages(['python3-gunicorn']);
  const servers = await nginxAndRedisImages();
  const path = '/app/program.mjs';
  const content = await bundledProgram(join(import.meta.dirname, 'program.ts'));
  const files = [{ path, content }, ...(await packageTree('pg'))];
  const entrypoint = ['--max-semi-space-size=2', '--single-threaded', '--max-opt=1', path];
  return Promise.all([
    ...(['first', 'next'] as const).map((build) =>
      nodeAppImage({ name: IMAGES[build], files, entrypoint, env: { BUILD: build } }),
    ),
    ...servers,
    gunicornImage(),
    databaseImage(),
  ]);
};
