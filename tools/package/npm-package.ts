// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import type { Plugin } from 'esbuild';
import { bundle } from '../image/bundle.ts';
import { writeTree } from '../image/tree.ts';
import { embedDemo } from './embed-demo.ts';
import { embedPage } from './embed-page.ts';

const root = join(import.meta.dirname, '../..');

/**
 * Makes JavaScript of the operator and the command line for npm: Node strips no types below `node_modules`. The packages
 * that they need are installed by npm, so that whoever looks for vulnerable ones sees them. Returns the folder.
 */
export const buildNpmPackage = async (
  folder = join(root, 'dist/npm'),
  plugins: readonly Plugin[] = [],
): Promise<readonly string[]> => {
  await writeTree(
    folder,
    await bundle('', { homeostat: 'src/cli/main.ts' }, 'external', [
      embedDemo,
      embedPage,
      ...plugins,
    ]),
  );
  return [folder];
};
