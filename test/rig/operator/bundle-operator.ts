// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { bundle } from '../../../tools/image/bundle.ts';
import { writeTree } from '../../../tools/image/tree.ts';
import type { ControlPlane } from '../control-plane/control-plane.ts';

/**
 * Bundles the operator as its image has it, and returns the main file: every process of a test is the
 * same program, and starts sooner than from source.
 */
export const bundleOperator = async (cluster: Pick<ControlPlane, 'dir'>): Promise<string> => {
  const folder = join(cluster.dir, 'operator');
  await writeTree(folder, await bundle('app'));
  return join(folder, 'app/main.mjs');
};
