// SPDX-License-Identifier: Apache-2.0
import { cp, mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buildNpmPackage } from '../package/npm-package.ts';
import { stampVersion } from './release-bundle.ts';
import { run } from './run.ts';
import type { Workspace } from './workspace.ts';

const root = join(import.meta.dirname, '../..');

/** Writes the npm package, without what only a checkout needs. */
export const releaseNpm = async ({
  version,
  repository,
  out,
  scratch,
}: Workspace): Promise<void> => {
  const folder = join(scratch, 'npm');
  await buildNpmPackage(join(folder, 'dist/npm'), [stampVersion(version)]);
  for (const name of ['bin', 'LICENSE', 'README.md']) {
    await cp(join(root, name), join(folder, name), { recursive: true });
  }
  // The chart of the release, which has its version and image.
  await mkdir(join(folder, 'charts'));
  await run('tar', ['-xzf', join(out, `homeostat-${version}.tgz`), '-C', join(folder, 'charts')]);
  const manifest = {
    ...JSON.parse(await readFile(join(root, 'package.json'), 'utf8')),
    version,
    ...(repository === null ? {} : { repository: { type: 'git', url: `git+${repository}.git` } }),
  };
  for (const field of ['private', 'scripts', 'devDependencies']) delete manifest[field];
  await writeFile(join(folder, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`);
  await run('npm', ['pack', '--loglevel=error'], { cwd: folder });
  // npm's name for it is that of the chart package.
  await rename(join(folder, `homeostat-${version}.tgz`), join(out, `homeostat-npm-${version}.tgz`));
};
