// SPDX-License-Identifier: Apache-2.0
import type { Plugin } from 'esbuild';
import { bundledFile } from '../../src/cli/demo/bundled-files.ts';
import { filesOf, SCENES } from '../../src/cli/demo/scenes.ts';
import { RECOMMENDED_EXAMPLE } from '../../src/cli/watch/policies.ts';

export const BUNDLED = [...SCENES.flatMap(filesOf), RECOMMENDED_EXAMPLE];

const encoded = async (path: string) =>
  [path, Buffer.from(await bundledFile(path)).toString('base64')] as const;

/** Puts the files of `homeostat demo` and `watch` into a bundle, in place of the module that reads them from the checkout. */
export const embedDemo: Plugin = {
  name: 'embed-demo',
  setup: (build) =>
    build.onLoad({ filter: /cli[\\/]demo[\\/]bundled-files\.ts$/ }, async () => {
      const files = Object.fromEntries(await Promise.all(BUNDLED.map(encoded)));
      return {
        contents: `const files = ${JSON.stringify(files)};
export const bundledFile = async (path) => Buffer.from(files[path], 'base64');`,
      };
    }),
};
