// SPDX-License-Identifier: Apache-2.0
// What the Dockerfile does when it builds for another architecture than its own.
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assembleTree } from '../../tools/image/build-image.ts';
import { NODE_PATH } from '../../tools/image/node-runtime.ts';

const ELF_MACHINE_OFFSET = 18;
const AARCH64 = 183;

it('takes Node, its loader and its libraries for the architecture that is asked for', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-arm64-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await assembleTree(folder, 'arm64');
  for (const path of [NODE_PATH, 'lib/ld-linux-aarch64.so.1', 'lib/aarch64-linux-gnu/libc.so.6']) {
    expect((await readFile(join(folder, path))).readUInt16LE(ELF_MACHINE_OFFSET)).toBe(AARCH64);
  }
});
