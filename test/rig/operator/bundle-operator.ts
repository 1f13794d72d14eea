// SPDX-License-Identifier: Apache-2.0
import { existsSync } from 'node:fs';
import { cp, mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { bundle } from '../../../tools/image/bundle.ts';
import { writeTree } from '../../../tools/image/tree.ts';
import { bundlePlugin } from '../../../tools/package/plugin.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';
import { withLock } from '../toolchain/build-lock.ts';

/** Builds once for all files of a test run. Outside of one, as in the demo, it builds in `ownFolder`. */
const buildOnce = async (
  name: string,
  ownFolder: string,
  build: (path: string) => Promise<void>,
): Promise<string> => {
  const path = join(process.env['HOMEOSTAT_TEST_BUNDLES'] ?? ownFolder, name);
  await mkdir(dirname(path), { recursive: true });
  await withLock(`${path}.lock`, {}, async () => {
    if (existsSync(path)) return;
    await build(`${path}.draft`);
    await rename(`${path}.draft`, path);
  });
  return path;
};

/** Returns the main file of the operator as its image has it, which starts sooner than the source. */
export const bundleOperator = async ({ dir }: Pick<ControlPlane, 'dir'>): Promise<string> => {
  const build = async (folder: string) => writeTree(folder, await bundle('app'));
  return join(await buildOnce('operator', dir, build), 'app/main.mjs');
};

/** Writes the kubectl plugin, as a script for Node, to a path. */
export const installPlugin = async (path: string): Promise<void> =>
  cp(await buildOnce('plugin', dirname(path), bundlePlugin), path);
