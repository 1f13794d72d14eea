// SPDX-License-Identifier: Apache-2.0
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/** Returns the path of the `detector.ts` that defines a detector. */
export const detectorFile = (id: string): string => {
  const file = globSync('src/analysis/**/detector.ts', { cwd: ROOT }).find((path) =>
    readFileSync(join(ROOT, path), 'utf8').includes(`\n  id: '${id}',`),
  );
  if (file === undefined) throw new Error(`no detector.ts in src/analysis defines ${id}`);
  return file;
};
