// SPDX-License-Identifier: Apache-2.0
// Programs whose runtime decides what their memory looks like: JVMs that leak, and sound Go programs.
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type Server, storeImage } from '../data-stores/manifests.ts';
import { REQUESTS_PER_SECOND } from '../leaking-programs/programs.ts';
import { COPY_JARS, installFolder } from '../toolchain/install-folder.ts';
import { runOrThrow } from '../toolchain/run-command.ts';

const IMAGE = 'runtimes:1';
/** Where a JVM serves `/metrics`. */
export const METRICS_PORT = 9090;

type Programs = Readonly<Record<'java' | 'leaking-programs', string>>;

/** Packs the classes, and Micrometer from Maven Central. */
export const runtimesImage = async ({ java }: Programs): Promise<string> => {
  const here = import.meta.dirname;
  const lib = join(await installFolder(join(here, 'metered'), [COPY_JARS]), 'lib');
  const classes = await mkdtemp(join(tmpdir(), 'homeostat-classes-'));
  try {
    const sources = ['Sessions.java', 'metered/Metered.java'].map((name) => join(here, name));
    await runOrThrow(join(dirname(java), 'javac'), ['-cp', `${lib}/*`, '-d', classes, ...sources]);
    const files = [lib, classes].map(async (folder) =>
      (await readdir(folder)).map((name) => ({ path: `app/${name}`, from: join(folder, name) })),
    );
    return await storeImage((await Promise.all(files)).flat(), IMAGE);
  } finally {
    await rm(classes, { recursive: true });
  }
};

const server = (name: string, limitMib: number, mibPerSecond: number, env: object = {}) =>
  ({
    name,
    limitMib,
    kind: 'Deployment',
    image: IMAGE,
    // It keeps no files, so its restart needs no approval.
    volumePath: '/tmp',
    env: { KEEP_BYTES: String(Math.round((mibPerSecond * 2 ** 20) / REQUESTS_PER_SECOND)), ...env },
    port: 8080,
    probe: { httpGet: { path: '/ready', port: 8080 } },
    graceSeconds: 30,
  }) as const;

/** Left alone, each of these ends after five to eight minutes. */
export const LEAKS = ['g1-heap', 'zgc-heap', 'zgc-native'] as const;
/** Fills 90 % of whatever limit it has with garbage: the first in four minutes. */
export const FOLLOWER = 'go-follower';
/** The same in two minutes. Its samples are too old to show the plateau before a leak of that pace would be killed. */
export const FAST_FOLLOWER = 'go-fast-follower';

export type RuntimeName = (typeof LEAKS)[number] | typeof FOLLOWER | typeof FAST_FOLLOWER;

export const runtimes = (programs: Programs): Readonly<Record<RuntimeName, Server>> => {
  const java = (...options: readonly string[]) => [
    programs.java,
    ...options.map((each) => `-XX:${each}`),
    '-XX:+ExitOnOutOfMemoryError',
    '-cp',
    '/app:/app/*',
    'Metered',
  ];
  const follower = (name: string, mibPerSecond: number) => ({
    ...server(name, 256, mibPerSecond, { AUTOMEMLIMIT: '0.9', GOGC: 'off' }),
    command: [programs['leaking-programs'], 'follower'],
  });
  return {
    'g1-heap': { ...server('g1-heap', 640, 1), command: java('+UseG1GC', 'MaxRAMPercentage=70') },
    'zgc-heap': { ...server('zgc-heap', 640, 1), command: java('+UseZGC', 'MaxRAMPercentage=70') },
    // Most of its memory is a heap that never grows, which ZGC keeps in shared memory.
    'zgc-native': {
      ...server('zgc-native', 768, 0.6, { LEAK: 'native' }),
      command: java('+UseZGC', 'MaxRAMPercentage=65', 'InitialRAMPercentage=65', '+AlwaysPreTouch'),
    },
    [FOLLOWER]: follower(FOLLOWER, 1),
    [FAST_FOLLOWER]: follower(FAST_FOLLOWER, 2),
  };
};
