// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Refuses an old Node, and creates the folder for the bundles that all files of the run share. */
export const setup = (): (() => void) => {
  const major = Number(process.versions.node.split('.')[0]);
  if (major < 26) {
    throw new Error(
      `tests need Node 26 or later, this is ${process.versions.node}; run them through npm`,
    );
  }
  const folder = mkdtempSync(join(tmpdir(), 'homeostat-bundles-'));
  process.env['HOMEOSTAT_TEST_BUNDLES'] = folder;
  return () => rmSync(folder, { recursive: true, force: true });
};
