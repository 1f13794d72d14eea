// SPDX-License-Identifier: Apache-2.0
// The libraries of a released image. `make image` copies those of the build machine; a release takes them
// from Debian's current packages, for any architecture and with security updates. apt checks their
// signatures. It works in a folder of its own, so it needs no root and installs nothing.
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { TarEntry } from '../image/tar.ts';
import type { Architecture } from './node-binary.ts';
import { run } from './run.ts';
import { ReleaseError } from './settings.ts';

const PACKAGES = ['libatomic1', 'libc6', 'libgcc-s1', 'libstdc++6'];

const TRIPLETS: Readonly<Record<Architecture, string>> = {
  amd64: 'x86_64-linux-gnu',
  arm64: 'aarch64-linux-gnu',
};

/** Throws unless this is Debian on x64: apt's sources must have both architectures, and its Node must run. */
export const requireDebian = async (): Promise<void> => {
  const system = await readFile('/etc/os-release', 'utf8').catch(() => '');
  if (process.arch === 'x64' && /^ID=debian$/m.test(system)) return;
  throw new ReleaseError(
    "A release is built on Debian for x64, because its images take their libraries from Debian's packages. Run it in a node:26-bookworm container, as .github/workflows/release.yaml does.",
  );
};

/** Downloads the packages and unpacks them below `root`. Returns the control record of each of PACKAGES. */
const unpack = async (
  architecture: Architecture,
  folder: string,
  root: string,
): Promise<ReadonlyMap<string, string>> => {
  await mkdir(join(folder, 'lists/partial'), { recursive: true });
  await writeFile(join(folder, 'status'), '');
  // The machine's hooks would refresh its own caches after the update.
  const hooks = ['Pre-Invoke', 'Post-Invoke', 'Post-Invoke-Success'];
  const config = join(folder, 'apt.conf');
  await writeFile(config, hooks.map((hook) => `#clear APT::Update::${hook};\n`).join(''));
  const options = Object.entries({
    'Acquire::Languages': 'none',
    'APT::Architecture': architecture,
    'APT::Architectures': architecture,
    'Dir::State::Lists': join(folder, 'lists'),
    'Dir::State::Status': join(folder, 'status'),
    'Dir::Cache': folder,
  }).flatMap(([key, value]) => ['-o', `${key}=${value}`]);
  const apt = (...args: string[]) =>
    run('apt-get', ['-q', '-c', config, ...options, ...args], { cwd: folder });
  // By default a source that cannot be reached is a warning, and it may be the one with the security updates.
  await apt('update', '--error-on=any');
  await apt('download', 'base-files', ...PACKAGES);
  const debs = async () => (await readdir(folder)).filter((name) => name.endsWith('.deb'));
  const controls = new Map<string, string>();
  for (const deb of await debs()) {
    const [name = ''] = deb.split('_');
    if (PACKAGES.includes(name))
      controls.set(name, await run('dpkg-deb', ['-f', join(folder, deb)]));
  }
  // The copyright files of GCC's libraries are links into this package.
  await apt('download', /gcc-\d+-base/.exec(controls.get('libgcc-s1') ?? '')?.[0] ?? 'gcc-base');
  for (const deb of await debs()) await run('dpkg-deb', ['-x', join(folder, deb), root]);
  return controls;
};

/** Finds the loader of a program and all that it is linked to. `ldd` cannot read another architecture's programs. */
const linkedFiles = async (
  program: string,
  root: string,
  triplet: string,
): Promise<readonly TarEntry[]> => {
  const find = (name: string): string => {
    const file = ['lib', 'usr/lib'].map((lib) => join(root, lib, triplet, name)).find(existsSync);
    if (file !== undefined) return file;
    throw new ReleaseError(
      `Node needs ${name}, which is in none of ${PACKAGES.join(', ')}. Add its package to tools/release/debian-libraries.ts.`,
    );
  };
  const loader = /interpreter: (\S+)\]/.exec(await run('readelf', ['-lW', program]))?.[1];
  if (loader === undefined) throw new ReleaseError(`${program} names no dynamic loader.`);
  const files = new Set([program]);
  for (const file of files) {
    const needed = (await run('readelf', ['-dW', file])).matchAll(/\(NEEDED\).*\[(\S+)\]/g);
    for (const [, name = ''] of needed) files.add(find(name));
  }
  const loaderFile = find(basename(loader));
  const libraries = [...files].filter((file) => file !== program && file !== loaderFile);
  return [
    { path: loader, from: loaderFile, mode: 0o755 },
    ...libraries.map((from) => ({ path: `lib/${triplet}/${basename(from)}`, from, mode: 0o755 })),
  ];
};

/**
 * Returns the libraries that a program needs as members of an image, with their copyright files and with
 * the package records by which scanners recognize them in an image that has no dpkg.
 */
export const debianLibraries = async (
  program: string,
  architecture: Architecture,
  folder: string,
): Promise<readonly TarEntry[]> => {
  const root = join(folder, 'root');
  const controls = await unpack(architecture, folder, root);
  const records = [...controls].flatMap(([name, content]): TarEntry[] => {
    const copyright = `usr/share/doc/${name}/copyright`;
    return [
      { path: `var/lib/dpkg/status.d/${name}`, content },
      { path: copyright, from: join(root, copyright) },
    ];
  });
  return [
    ...(await linkedFiles(program, root, TRIPLETS[architecture])),
    ...records,
    { path: 'etc/os-release', from: join(root, 'usr/lib/os-release') },
    { path: 'etc/debian_version', from: join(root, 'etc/debian_version') },
  ];
};
