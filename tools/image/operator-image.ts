// SPDX-License-Identifier: Apache-2.0
// The operator's image: what is in it and how it starts. The Dockerfile says the same for those who
// build with an engine; a test compares the two.
import { VERSION } from '../../src/base/version.ts';
import { bundle, bundleConsole } from './bundle.ts';
import { NODE_PATH, nodeRuntime } from './node-runtime.ts';
import type { OciImage } from './oci-archive.ts';
import type { TarEntry } from './tar.ts';

/** Nobody special: a user that owns nothing. */
const USER = '65532';

/**
 * Where new objects begin on the main thread. By default V8 lets that grow with the machine, to a hundred MiB
 * that are never given back; with this much ten thousand pods cost the same time.
 */
export const NODE_FLAGS = ['--max-semi-space-size=4'] as const;

/** glibc keeps what a thread has freed for that thread alone, and V8 has four that are mostly idle: all share one pool. */
export const MALLOC_ENV = { MALLOC_ARENA_MAX: '1' } as const;

/** Says who `nonroot` is. */
export const ETC: readonly TarEntry[] = [
  {
    path: 'etc/passwd',
    content: `root:x:0:0:root:/:/sbin/nologin\nnonroot:x:${USER}:${USER}:nonroot:/:/sbin/nologin\n`,
  },
  { path: 'etc/group', content: `root:x:0:\nnonroot:x:${USER}:\n` },
];

/** Returns every file of the image: Node, its libraries, the bundle, and who `nonroot` is. */
export const operatorTree = async (runtime?: readonly TarEntry[]): Promise<readonly TarEntry[]> => [
  ...ETC,
  ...(runtime ?? (await nodeRuntime())),
  ...(await bundle('app')),
  ...(await bundleConsole('app')),
];

/** Describes the operator's image over a tree. */
export const operatorImage = (tree: readonly TarEntry[], version: string = VERSION): OciImage => ({
  name: `homeostat:${version}`,
  tree,
  entrypoint: [`/${NODE_PATH}`, ...NODE_FLAGS, '/app/main.mjs'],
  env: { NODE_ENV: 'production', ...MALLOC_ENV },
  user: `${USER}:${USER}`,
  workdir: '/app',
  labels: {
    'org.opencontainers.image.title': 'homeostat',
    'org.opencontainers.image.version': version,
    'org.opencontainers.image.licenses': 'Apache-2.0',
  },
  architecture: process.arch === 'x64' ? 'amd64' : process.arch,
});
