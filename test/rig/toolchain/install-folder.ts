// SPDX-License-Identifier: Apache-2.0
// Programs whose dependencies come from the package manager of their language.
import { existsSync } from 'node:fs';
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { cacheFolder, platform, shortHash } from './cache.ts';
import { runOrThrow } from './run-command.ts';

export type Command = readonly [file: string, ...args: string[]];

/** Copies the dependencies of a pom.xml to `lib`. */
export const COPY_JARS: Command = [
  'mvn',
  '-q',
  '-B',
  'dependency:copy-dependencies',
  '-DoutputDirectory=lib',
  '-Dmdep.stripVersion',
];

/** Copies a folder into the cache, and runs the commands there unless its files are unchanged. @returns the copy */
export const installFolder = async (
  source: string,
  commands: readonly Command[],
): Promise<string> => {
  const names = (await readdir(source)).sort();
  const texts = await Promise.all(names.map((name) => readFile(join(source, name), 'utf8')));
  const name = `${basename(source)}-${shortHash([texts, commands, platform])}`;
  const cwd = join(cacheFolder(), basename(dirname(source)), name);
  if (existsSync(join(cwd, 'installed'))) return cwd;
  await rm(cwd, { recursive: true, force: true });
  await cp(source, cwd, { recursive: true });
  for (const [file, ...args] of commands) await runOrThrow(file, args, { cwd });
  await writeFile(join(cwd, 'installed'), '');
  return cwd;
};
