// SPDX-License-Identifier: Apache-2.0
// What a bundle needs to be released: the version, and a record of the packages that went into it.
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Plugin } from 'esbuild';
import type { TarEntry } from '../image/tar.ts';

const root = join(import.meta.dirname, '../..');
const LICENSE = /^((un)?licen[cs]e|notice|copying)/i;
/** The licenses of libraries that a package has copied into its own files. */
const COPIED: Readonly<Record<string, readonly string[]>> = {
  'node_modules/openai': ['src/_vendor/partial-json-parser/LICENSE', 'src/internal/qs/LICENSE.md'],
};

/** Makes the bundled program report this version, in place of the one in src/base/version.ts. */
export const stampVersion = (version: string): Plugin => ({
  name: 'stamp-version',
  setup: (build) =>
    build.onLoad({ filter: /version\.ts$/ }, ({ path }) =>
      path === join(root, 'src/base/version.ts')
        ? { contents: `export const VERSION = ${JSON.stringify(version)};` }
        : undefined,
    ),
});

/** Adds to `folders` the folder of each npm package that has code in the output. */
export const recordPackages = (folders: Set<string>): Plugin => ({
  name: 'record-packages',
  setup: (build) => {
    build.initialOptions.metafile = true;
    build.onEnd(({ metafile }) => {
      const inputs = Object.values(metafile?.outputs ?? {}).flatMap((output) =>
        Object.entries(output.inputs),
      );
      for (const [path, { bytesInOutput }] of inputs) {
        const folder = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0];
        if (folder !== undefined && bytesInOutput > 0) folders.add(folder);
      }
    });
  },
});

/**
 * Returns the license files and the package.json of Homeostat and of the bundled packages. Their licenses
 * require the first, and a scanner cannot recognize a package in a bundle without the second.
 */
export const licenseFiles = async (
  version: string,
  folders: ReadonlySet<string>,
): Promise<readonly TarEntry[]> => {
  const own = { name: 'homeostat', version, license: 'Apache-2.0' };
  const entries: TarEntry[] = [
    { path: 'homeostat/package.json', content: JSON.stringify(own) },
    { path: 'homeostat/LICENSE', from: join(root, 'LICENSE') },
  ];
  for (const folder of folders) {
    const names = (await readdir(join(root, folder), { withFileTypes: true }))
      .filter((file) => file.isFile())
      .map(({ name }) => name);
    // Some packages, such as rfc6902, have their copyright notice only in the README.
    const notice = names.some((name) => LICENSE.test(name)) ? LICENSE : /^readme/i;
    const files = names.filter((each) => each === 'package.json' || notice.test(each));
    for (const name of [...files, ...(COPIED[folder] ?? [])]) {
      const path = join(folder.slice(folder.indexOf('node_modules')), name);
      entries.push({ path, from: join(root, folder, name) });
    }
  }
  return entries;
};

/** Moves members of an archive below a folder. */
export const below = (folder: string, entries: readonly TarEntry[]): readonly TarEntry[] =>
  entries.map((entry) => ({ ...entry, path: `${folder}/${entry.path}` }));
