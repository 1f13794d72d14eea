// SPDX-License-Identifier: Apache-2.0
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { type CodeBlock, codeBlocks, ROOT } from './markdown.ts';

const COPIED = [
  'src',
  'test',
  'tools',
  'demo',
  'docs',
  'crds',
  'charts',
  'manifests',
  'examples',
  'bin',
  'package.json',
  'tsconfig.json',
  'vitest.config.ts',
  '.dependency-cruiser.cjs',
  'biome.json',
  '.gitignore',
  'integrations',
];

const run = promisify(execFile);

/** Runs one line of a shell block in the copy, on the Node that runs this test. */
const shell = async (line: string, cwd: string): Promise<string> => {
  const bin = [join(ROOT, 'node_modules/.bin'), dirname(process.execPath)].join(delimiter);
  const path = `${bin}${delimiter}${process.env['PATH'] ?? ''}`;
  const env = { ...process.env, PATH: path, NO_COLOR: '1', FORCE_COLOR: '0' };
  try {
    const { stdout } = await run('bash', ['-c', line], { cwd, env, maxBuffer: 1 << 24 });
    return stdout;
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    throw new Error(`${line}\n${stdout}\n${stderr}`);
  }
};

/** What became of the project after pages were followed. */
export interface Followed {
  /** Files that each page writes, in its order. */
  readonly files: readonly (readonly string[])[];
  /** What all its commands said. */
  readonly output: string;
  /** Reads a file of the copy. */
  textOf(path: string): Promise<string>;
  remove(): Promise<void>;
}

/** Inserts each run of added lines of a diff after the line above it. */
const patched = (text: string, diff: string): string =>
  [...`${diff}\n`.matchAll(/^ (.*\n)((?:\+.*\n)+)/gm)].reduce((result, [, line, added = '']) => {
    const above = `\n${line}`;
    if (!result.includes(above)) throw new Error(`the file has no line ${above.trim()}`);
    return result.replace(above, () => above + added.replace(/^\+/gm, ''));
  }, text);

/** Writes the files of a page into the copy; returns their paths. */
const writeFiles = async (copy: string, blocks: readonly CodeBlock[]): Promise<string[]> => {
  const written: string[] = [];
  for (const { title, body, language } of blocks) {
    if (title === null) continue;
    await mkdir(dirname(join(copy, title)), { recursive: true });
    const path = join(copy, title);
    await writeFile(path, language === 'diff' ? patched(await readFile(path, 'utf8'), body) : body);
    written.push(title);
  }
  return written;
};

const commandsIn = (blocks: readonly CodeBlock[]): readonly string[] =>
  blocks.filter(({ isRun }) => isRun).flatMap(({ body }) => body.trim().split('\n'));

/**
 * Follows how-to pages word for word in one copy of the project: writes their files, then runs their commands,
 * those that they share once. A page that has drifted from the code fails here.
 */
export const followPages = async (pages: readonly string[]): Promise<Followed> => {
  const copy = await mkdtemp(join(tmpdir(), 'homeostat-howto-'));
  const remove = () => rm(copy, { recursive: true, force: true });
  try {
    for (const each of COPIED) await cp(join(ROOT, each), join(copy, each), { recursive: true });
    await symlink(join(ROOT, 'node_modules'), join(copy, 'node_modules'));
    const texts = await Promise.all(pages.map((page) => readFile(join(ROOT, page), 'utf8')));
    const blocks = texts.map(codeBlocks);
    const files: string[][] = [];
    for (const each of blocks) files.push(await writeFiles(copy, each));
    let output = '';
    for (const command of new Set(blocks.flatMap(commandsIn))) {
      output += await shell(command, copy);
    }
    return { files, output, textOf: (path) => readFile(join(copy, path), 'utf8'), remove };
  } catch (error) {
    await remove();
    throw error;
  }
};
