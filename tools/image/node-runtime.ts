// SPDX-License-Identifier: Apache-2.0
// Node and the libraries it is linked to, as the part of an image that runs a program.
import { execFile } from 'node:child_process';
import { readFile, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { TarEntry } from './tar.ts';

const run = promisify(execFile);

/** Path of Node in the image. */
export const NODE_PATH = 'usr/local/bin/node';

/** Reads the output of `ldd`: the libraries of a program, each at the path where its loader looks for it. */
export const parseLdd = (output: string): readonly string[] => [
  ...new Set([...output.matchAll(/(\/\S+) \(0x/g)].map((match) => match[1] as string)),
];

/** Returns the libraries that a program is linked to as tree entries. Throws when one is missing. */
export const linkedLibraries = async (program: string): Promise<readonly TarEntry[]> => {
  // The words of ldd are translated, and "not found" must be read.
  const env = { PATH: process.env['PATH'], LC_ALL: 'C' };
  const { stdout } = await run('ldd', [program], { env }).catch((cause: unknown) => {
    throw new Error(`libraries of ${program} are missing: ldd cannot read it`, { cause });
  });
  if (stdout.includes('not found')) {
    throw new Error(`libraries of ${program} are missing:\n${stdout}`);
  }
  const paths = parseLdd(stdout);
  const cache = await readFile('/etc/ld.so.cache', 'latin1').catch(() => '');
  const standardFolder = dirname(
    paths.find((path) => path.includes('/libc.so.')) ?? '/lib/libc.so',
  );
  // An image has no ld.so.cache, so its loader would miss a library in a folder that only ld.so.conf names.
  const inImage = (path: string): string =>
    !/^(\/usr)?\/lib/.test(path) && cache.includes(`${path}\0`)
      ? join(standardFolder, basename(path))
      : path;
  return Promise.all(
    paths.map(async (path) => ({ path: inImage(path), from: await realpath(path), mode: 0o755 })),
  );
};

/** Returns Node and its libraries. Throws on a platform whose files are of no use in an image. */
export const nodeRuntime = async (): Promise<readonly TarEntry[]> => {
  if (process.platform !== 'linux') {
    throw new Error(
      `the image is made of Linux programs, and this is ${process.platform}: build the Dockerfile instead, it does the same inside a container`,
    );
  }
  const node = process.execPath;
  return [{ path: NODE_PATH, from: node, mode: 0o755 }, ...(await linkedLibraries(node))];
};
