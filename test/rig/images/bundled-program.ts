// SPDX-License-Identifier: Apache-2.0
import { build } from 'esbuild';

/** Makes one module of a program and the packages that it imports. */
export const bundledProgram = async (main: string): Promise<Uint8Array> => {
  const { outputFiles } = await build({
    entryPoints: [main],
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    banner: {
      js: "import { createRequire as __createRequire } from 'node:module'; const require = __createRequire(import.meta.url);",
    },
    logLevel: 'error',
    write: false,
  });
  const [program] = outputFiles;
  if (program === undefined) throw new Error(`esbuild made no file of ${main}`);
  return program.contents;
};
