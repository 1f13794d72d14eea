// SPDX-License-Identifier: Apache-2.0
// What `make quick` reads from the checkout. Paths are relative to its top.
import { execFileSync } from 'node:child_process';
import { dirname, join, relative, resolve } from 'node:path';
import { projectFiles, ROOT, textOf } from '../docs/markdown.ts';

/** Returns the files that differ from the last commit: changed, deleted or new, staged or not. */
export const changedFiles = (cwd = ROOT): readonly string[] =>
  execFileSync('git', ['status', '--porcelain', '-z', '--no-renames', '--untracked-files=all'], {
    cwd,
    encoding: 'utf8',
  })
    .split('\0')
    .filter(Boolean)
    .map((entry) => entry.slice('XY '.length));

/** Returns the files of a folder, which may also be named as it is below `src`. */
export const filesBelow = (folder: string): readonly string[] => {
  const all = projectFiles(/./);
  const below = (path: string) =>
    all.filter((file) => path === '' || `${file}/`.startsWith(`${path}/`));
  const found = below(relative(ROOT, resolve(ROOT, folder)));
  return found.length > 0 ? found : below(relative(ROOT, resolve(ROOT, 'src', folder)));
};

const RELATIVE_IMPORT = /(?:from |import ?\(?)['"](\.[^'"]+)['"]/g;

/** Returns every file with the files that it imports. A pattern is exact enough here, and a parser takes seconds. */
export const readImports = (): ReadonlyMap<string, readonly string[]> =>
  new Map(
    projectFiles(/./).map((file) => {
      const matches = /\.tsx?$/.test(file) ? [...textOf(file).matchAll(RELATIVE_IMPORT)] : [];
      return [file, matches.map(([, path = '']) => join(dirname(file), path))];
    }),
  );
