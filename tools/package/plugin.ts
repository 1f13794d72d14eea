// SPDX-License-Identifier: Apache-2.0
// Source: Node 26, "Single executable applications".
import { execFile } from 'node:child_process';
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { build, type Plugin } from 'esbuild';
import { embedDemo } from './embed-demo.ts';
import { embedPage } from './embed-page.ts';
import { trimMcpSdk } from './trim-mcp-sdk.ts';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../..');
const NAME = 'kubectl-homeostat';

/**
 * Makes an executable: Node with the script in it.
 * @param node the pinned version of Node for any Linux architecture; it is copied, not run
 */
export const packExecutable = async (
  script: string,
  node: string,
  executable: string,
): Promise<string> => {
  const config = `${executable}.json`;
  const settings = {
    // The executable keeps the name of its script, which must not be a path of the build machine.
    main: basename(script),
    executable: node,
    output: executable,
    disableExperimentalSEAWarning: true,
  };
  await writeFile(config, JSON.stringify(settings));
  await run(process.execPath, ['--build-sea', config], { cwd: dirname(script) });
  await rm(config);
  return executable;
};

/** Bundles the command line into one script for Node, at `path`. */
export const bundlePlugin = async (
  path: string,
  plugins: readonly Plugin[] = [],
): Promise<void> => {
  await build({
    absWorkingDir: root,
    entryPoints: ['src/cli/plugin.ts'],
    outfile: path,
    banner: { js: '#!/usr/bin/env node' },
    bundle: true,
    plugins: [embedDemo, embedPage, trimMcpSdk, ...plugins],
    minify: true,
    platform: 'node',
    // A single executable begins with a script, and so does a file without an ending.
    format: 'cjs',
    target: 'node26',
    charset: 'utf8',
    legalComments: 'inline',
    logLevel: 'error',
  });
  await chmod(path, 0o755);
};

/** Makes the plugin for Linux x64, and for whoever has Node. Returns both files. */
export const buildPlugin = async (): Promise<readonly string[]> => {
  const folder = join(root, 'dist/plugin');
  const script = join(folder, 'node', NAME);
  await bundlePlugin(script);
  // Else the project's own, further up, would make it a module.
  await writeFile(join(folder, 'package.json'), '{ "type": "commonjs" }\n');
  if (process.platform !== 'linux' || process.arch !== 'x64') return [script];
  await mkdir(join(folder, 'linux-x64'), { recursive: true });
  return [await packExecutable(script, process.execPath, join(folder, 'linux-x64', NAME)), script];
};
