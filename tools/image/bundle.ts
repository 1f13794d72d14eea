// SPDX-License-Identifier: Apache-2.0
// Bundles the operator for the image: the main thread and the worker threads side by side in one
// folder, where the main thread looks for the others.
import { join } from 'node:path';
import { type BuildOptions, build, type Plugin, transform } from 'esbuild';
import { embedPage } from '../package/embed-page.ts';
import { restoreConstants } from './restore-constants.ts';
import type { TarEntry } from './tar.ts';

const root = join(import.meta.dirname, '../..');
const ANALYSIS = 'analysis-worker';

/** Gives, for each file of the bundle that a thread begins with, its source below `src`. */
export const THREAD_ENTRIES: Readonly<Record<string, string>> = {
  main: 'main.ts',
  [ANALYSIS]: 'operator/threads/analysis-worker.ts',
  'polling-worker': 'operator/threads/polling-worker.ts',
  'verify-worker': 'operator/threads/verify-worker.ts',
  'receiver-thread': 'ingestion/otlp/server/receiver-thread.ts',
};

// Packages in the old module format ask for core modules by `require`, and for their own folder.
const banner = [
  "import { createRequire as __createRequire } from 'node:module';",
  "import { fileURLToPath as __fileURLToPath } from 'node:url';",
  'const require = __createRequire(import.meta.url);',
  'const __filename = __fileURLToPath(import.meta.url);',
  "const __dirname = __fileURLToPath(new URL('.', import.meta.url));",
].join('\n');

/** The shared console is bundled apart: chunks in common would make the operator load what only the console uses. */
const consoleApart: Plugin = {
  name: 'console-apart',
  setup: ({ onResolve }) =>
    onResolve({ filter: /\/shared-console\/command\.ts$/ }, () => ({
      path: './console.mjs',
      external: true,
    })),
};

/** Each thread keeps the text of what it loads, in two bytes a character if a single one needs them. Names stay. */
const textOptions = ({ packages }: BuildOptions) =>
  ({
    charset: 'ascii',
    minifyWhitespace: packages === 'bundle',
    lineLimit: 200,
    legalComments: 'inline',
  }) as const;

const bundled = async (folder: string, options: BuildOptions) => {
  const { outputFiles } = await build({
    ...textOptions(options),
    ...options,
    absWorkingDir: root,
    outdir: 'dist/bundle',
    // Beside the main file, so that a source that became a chunk still finds the threads.
    chunkNames: 'chunk-[hash]',
    outExtension: { '.js': '.mjs' },
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    banner: { js: banner },
    logLevel: 'error',
    write: false,
  });
  const outdir = join(root, 'dist/bundle');
  return outputFiles.map(({ path, contents }) => ({
    path: `${folder}${path.slice(outdir.length)}`,
    content: contents,
  }));
};

/** The analysis runs for every span. It gets a single file, because V8 does not treat imports as constants. */
const bundledAnalysis = async (folder: string, options: BuildOptions): Promise<TarEntry> => {
  const [file] = await bundled(folder, {
    ...options,
    entryPoints: { [ANALYSIS]: `src/${THREAD_ENTRIES[ANALYSIS]}` },
    minifyWhitespace: false,
    lineLimit: 0,
  });
  if (file === undefined) throw new Error('esbuild wrote no file for the analysis thread');
  const { code } = await transform(await restoreConstants(Buffer.from(file.content).toString()), {
    ...textOptions(options),
    logOverride: { 'assign-to-constant': 'error' },
  });
  return { path: file.path, content: Buffer.from(code) };
};

/**
 * Bundles the program into files below `folder` (a path in the image). Equal sources and packages give
 * equal bytes. Packages that only some installations need stay in chunks of their own, which are
 * loaded when asked for. Throws esbuild's messages when something cannot be resolved.
 * @param more further files that a thread or a process begins with, by name, below the project's folder
 * @param packages `external`: npm packages are installed beside it
 */
export const bundle = async (
  folder: string,
  more: Readonly<Record<string, string>> = {},
  packages: 'bundle' | 'external' = 'bundle',
  plugins: Plugin[] = [],
): Promise<readonly TarEntry[]> => {
  const threads = Object.entries(THREAD_ENTRIES).map(([out, path]) => ({
    in: join('src', path),
    out,
  }));
  const others = Object.entries(more).map(([out, path]) => ({ in: path, out }));
  const files = await bundled(folder, {
    entryPoints: [...threads.filter(({ out }) => out !== ANALYSIS), ...others],
    packages,
    plugins: [consoleApart, ...plugins],
    splitting: true,
  });
  return [...files, await bundledAnalysis(folder, { packages, plugins })];
};

/** Bundles the shared console with its page, as the file that `main.mjs console` loads. */
export const bundleConsole = (
  folder: string,
  plugins: Plugin[] = [],
): Promise<readonly TarEntry[]> =>
  bundled(folder, {
    entryPoints: { console: 'src/cli/shared-console/command.ts' },
    packages: 'bundle',
    plugins: [embedPage, ...plugins],
  });
