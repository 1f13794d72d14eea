// SPDX-License-Identifier: Apache-2.0
import { build } from 'esbuild';
import { expect, it } from 'vitest';

const AT_THE_START = [
  /^src\/cli\/(main|start|program|page|exit|defaults)\.ts$/,
  /^src\/cli\/(commands\/.*|.*\/options\.ts|demo\/scenes\.ts)$/,
  /^src\/base\/(version|domain\/text\/shell-quote)\.ts$/,
  /^(package\.json|commander|node:.*)$/,
];

it('loads only the descriptions of the commands for help and completion', async () => {
  const { metafile } = await build({
    entryPoints: ['src/cli/main.ts'],
    bundle: true,
    write: false,
    metafile: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    plugins: [
      {
        name: 'only-static-imports',
        setup: ({ onResolve }) =>
          onResolve({ filter: /./ }, ({ kind }) =>
            kind === 'dynamic-import' ? { external: true } : null,
          ),
      },
    ],
  });
  const loaded = Object.values(metafile.inputs).flatMap(({ imports }) =>
    imports.filter(({ kind }) => kind === 'import-statement').map(({ path }) => path),
  );
  expect(loaded).toContain('src/cli/commands/why.ts');
  expect(loaded.filter((path) => !AT_THE_START.some((allowed) => allowed.test(path)))).toEqual([]);
});
