// SPDX-License-Identifier: Apache-2.0
// Images of the programs, one for each language. None needs more of this machine than the real node does.
import { readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { linkedLibraries } from '../../../tools/image/node-runtime.ts';
import type { TarEntry } from '../../../tools/image/tar.ts';
import { nodeAppImage } from '../images/node-app-image.ts';
import { packImage } from '../images/pack-image.ts';
import { staticProgram } from '../images/static-program.ts';
import { cacheFolder } from '../toolchain/cache.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runCommand } from '../toolchain/run-command.ts';
import { ToolchainError } from '../toolchain/toolchain-error.ts';

/** Names of the images. */
export const IMAGES = {
  node: 'leaking-node:1',
  go: 'leaking-go:1',
  c: 'leaking-c:1',
  perl: 'leaking-perl:1',
} as const;

const USER = '65532:65532';

const nodeImage = async (): Promise<string> => {
  const folder = join(import.meta.dirname, 'node');
  const names = await readdir(folder);
  return nodeAppImage({
    name: IMAGES.node,
    files: names.map((name) => ({ path: `app/${name}`, from: join(folder, name) })),
    // Else V8 gives up at a part of the container's limit, and nothing ever comes near that.
    entrypoint: ['--max-old-space-size=1024'],
  });
};

const goImage = async (): Promise<string> => {
  const { 'leaking-programs': program } = await ensureBinaries(['leaking-programs']);
  return packImage({
    name: IMAGES.go,
    entrypoint: ['/program'],
    user: USER,
    tree: [{ path: 'program', from: program, mode: 0o755 }],
  });
};

export const cImage = async (): Promise<string> => {
  const source = join(import.meta.dirname, 'c/unfreed.c');
  return packImage({
    name: IMAGES.c,
    entrypoint: ['/program'],
    user: USER,
    tree: [{ path: 'program', from: await staticProgram(source, cacheFolder()), mode: 0o755 }],
  });
};

/** Perl, and of its modules those that the program loads. */
const perlRuntime = async (): Promise<readonly TarEntry[]> => {
  const perl = '/usr/bin/perl';
  const tell = 'print "$_\\n" for values %INC, @DynaLoader::dl_shared_objects';
  const args = ['-Mstrict', '-Mwarnings', '-MIO::Select', '-MIO::Socket::INET', '-e', tell];
  const { code, stdout, stderr } = await runCommand(perl, args);
  if (code !== 0) throw new ToolchainError(`a program in Perl needs ${perl}: ${stderr.trim()}`);
  const modules = stdout.trim().split('\n');
  return [
    { path: 'usr/bin/perl', from: perl, mode: 0o755 },
    ...(await linkedLibraries(perl)),
    ...(await Promise.all(modules.map(async (path) => ({ path, from: await realpath(path) })))),
  ];
};

const perlImage = async (): Promise<string> =>
  packImage({
    name: IMAGES.perl,
    entrypoint: ['/usr/bin/perl', '/cycles.pl'],
    user: USER,
    tree: [
      ...(await perlRuntime()),
      { path: 'cycles.pl', from: join(import.meta.dirname, 'perl/cycles.pl') },
    ],
  });

/** Packs the images of all programs and returns the paths of their archives. */
export const programImages = (): Promise<readonly string[]> =>
  Promise.all([nodeImage(), goImage(), cImage(), perlImage()]);
