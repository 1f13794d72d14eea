// SPDX-License-Identifier: Apache-2.0
// A cache and a JVM whose sizes are in files, where the operator cannot see them.
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type Server, storeImage } from '../data-stores/manifests.ts';
import { REQUESTS_PER_SECOND } from '../leaking-programs/programs.ts';
import { runCommand, runOrThrow } from '../toolchain/run-command.ts';

const MIB = 2 ** 20;
const VALUE_BYTES = 4_000;
const CACHE_MIB = 225;
const HEAP_MIB = 288;

/** Packs the image of both. */
export const serverImage = async (java: string): Promise<string> => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-classes-'));
  try {
    const source = join(import.meta.dirname, 'Sessions.java');
    await runOrThrow(join(dirname(java), 'javac'), ['-d', folder, source]);
    const classes = await readdir(folder);
    return await storeImage([
      ...classes.map((name) => ({ path: `app/${name}`, from: join(folder, name) })),
      { path: 'app/jvm.options', content: `-Xmx${HEAP_MIB}m\n` },
      {
        path: 'app/valkey.conf',
        content: `maxmemory ${CACHE_MIB}mb\nmaxmemory-policy allkeys-lru\nprotected-mode no\nsave ""\n`,
      },
    ]);
  } finally {
    await rm(folder, { recursive: true });
  }
};

/** Levels off at 95 % of its limit. */
export const valkey = (program: string): Server => ({
  name: 'cache',
  kind: 'Deployment',
  command: [program, '/app/valkey.conf'],
  port: 6379,
  probe: { tcpSocket: { port: 6379 } },
  limitMib: 256,
  graceSeconds: 30,
});

const STORE_IMAGE = 'valkey:1';

/** Packs an image whose name shows that it is a data store. */
export const valkeyImage = (): Promise<string> => storeImage([], STORE_IMAGE);

/** Keeps every key, and has no volume. A snapshot takes 6 ms for each key, as on a slow disk. */
export const valkeyStore = (program: string): Server => ({
  ...valkey(program),
  image: STORE_IMAGE,
  command: [program, '--protected-mode', 'no', '--save', '', '--rdb-key-save-delay', '6000'],
});

export const valkeyCli = (program: string, host: string, ...command: readonly string[]) =>
  runOrThrow(join(dirname(program), 'valkey-cli'), ['-e', '-h', host, ...command]);

/** @returns 0 if Valkey does not answer */
export const countKeys = async (program: string, host: string): Promise<number> =>
  Number((await runCommand(join(dirname(program), 'valkey-cli'), ['-h', host, 'DBSIZE'])).stdout);

/** Writes new keys: one of `batches` equal parts of what the cache holds. */
export const writeBatch = (program: string, host: string, batch: number, batches: number) => {
  const keys = Math.round((CACHE_MIB * MIB) / VALUE_BYTES / batches);
  const script = `for i = 1, ${keys} do redis.call('SET', '${batch}:' .. i, string.rep('x', ${VALUE_BYTES})) end`;
  return valkeyCli(program, host, 'EVAL', script, '0');
};

/** Fills its heap in `seconds`, and is then at 85 % of its limit. The kernel never kills it. */
export const leakingJvm = (java: string, seconds: number): Server => ({
  name: 'sessions',
  kind: 'Deployment',
  // It keeps no files, so its restart needs no approval.
  volumePath: '/tmp',
  command: [java, '@/app/jvm.options', '-XX:+ExitOnOutOfMemoryError', '-cp', '/app', 'Sessions'],
  env: { KEEP_BYTES: String(Math.round((HEAP_MIB * MIB) / seconds / REQUESTS_PER_SECOND)) },
  port: 8080,
  probe: { httpGet: { path: '/ready', port: 8080 } },
  limitMib: 384,
  graceSeconds: 30,
});
