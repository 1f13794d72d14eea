// SPDX-License-Identifier: Apache-2.0
// What the rig takes from Debian.
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cacheFolder, isRunnable, platform } from './cache.ts';
import { inMinutes, SILENCE_MS, withTicks } from './progress.ts';
import { runCommand, runOrThrow } from './run-command.ts';
import type { PackageSource } from './source.ts';
import { ToolchainError } from './toolchain-error.ts';

/** Lists the Debian packages that a real node needs, runc's compile time ones included. */
export const nodePackages = [
  'busybox-static',
  'iproute2',
  'iptables',
  'libseccomp-dev',
  'nftables',
  'pkg-config',
  'socat',
  'util-linux',
] as const;

/** Configures the installation of packages. */
export interface DebianOptions {
  readonly onProgress?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Returns those of the packages that are not installed; all of them where there is no dpkg. */
export const missingPackages = async (names: readonly string[]): Promise<readonly string[]> => {
  // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query replaces these, not we
  const format = '${binary:Package} ${db:Status-Status}\n';
  const { stdout } = await runCommand('dpkg-query', ['-W', '-f', format, ...names]);
  const installed = new Set(
    stdout
      .split('\n')
      .filter((line) => line.endsWith(' installed'))
      .map((line) => (line.split(' ')[0] ?? '').replace(/:.*/, '')),
  );
  // A name that another package provides counts when that one is there.
  if (installed.has('pkgconf')) installed.add('pkg-config');
  return names.filter((name) => !installed.has(name));
};

/** Test files install side by side, so one waits for the lock of another. */
const PATIENCE = ['-o', 'DPkg::Lock::Timeout=600', '-o', 'Acquire::Retries=5'];

const canInstall = async (): Promise<boolean> =>
  process.getuid?.() === 0 && (await runCommand('apt-get', ['--version'])).code === 0;

/**
 * Returns the source of a program in a Debian package. The package is unpacked into the cache, not
 * installed: installing it would enable and start a system service.
 */
export const debianSource = (name: string, program: string): PackageSource => {
  const entry = join(cacheFolder(), 'toolchain', `debian-${name}-${platform}`);
  const path = join(entry, 'usr', 'bin', program);
  return {
    label: `${name} from Debian`,
    find: async () => ((await isRunnable(path)) ? path : undefined),
    obstacle: async () =>
      (await canInstall()) ? undefined : 'Debian packages need apt-get and root',
    fetch: async (signal) => {
      await mkdir(dirname(entry), { recursive: true });
      const cwd = await mkdtemp(`${entry}-`);
      const run = (file: string, ...args: string[]) => runOrThrow(file, args, { cwd, signal });
      const download = () => run('apt-get', '-q', 'download', name);
      try {
        // A new machine has no package lists.
        await download().catch(() => run('apt-get', '-q', 'update').then(download));
        await run('dpkg-deb', '--extract', ...(await readdir(cwd)), 'files');
        await rename(join(cwd, 'files'), entry).catch(async () => {
          // Another test has unpacked the package meanwhile, and may be running it.
          if (await isRunnable(path)) return;
          await rm(entry, { recursive: true, force: true });
          await rename(join(cwd, 'files'), entry);
        });
      } finally {
        await rm(cwd, { recursive: true, force: true });
      }
    },
  };
};

/** Returns the path of a program of a Debian package, which is unpacked into the cache on first use. */
export const debianProgram = async (name: string, program: string): Promise<string> => {
  const source = debianSource(name, program);
  if ((await source.find()) === undefined) await source.fetch(undefined);
  return (await source.find()) ?? '';
};

/**
 * Installs the packages that are missing, by apt-get as root on Debian; the package lists are
 * renewed only when needed. Elsewhere throws a ToolchainError that names them.
 */
export const ensureDebianPackages = async (
  names: readonly string[] = nodePackages,
  { onProgress, signal }: DebianOptions = {},
): Promise<void> => {
  const missing = await missingPackages(names);
  if (missing.length === 0) return;
  const remedy = `\`apt-get install ${missing.join(' ')}\``;
  if (!(await canInstall())) {
    throw new ToolchainError(
      `missing packages: ${missing.join(', ')}. Run ${remedy} as root on Debian or Ubuntu, or install the same programs otherwise.`,
    );
  }
  const startedMs = performance.now();
  const apt = (what: string, ...args: readonly string[]) => {
    const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
    return withTicks(
      () => onProgress?.(`${what}: ${inMinutes((performance.now() - startedMs) / 1000)}`),
      () => runCommand('apt-get', ['-q', '-y', ...PATIENCE, ...args], { env, signal }),
      SILENCE_MS,
    );
  };
  const install = () =>
    apt(
      `installing Debian packages ${missing.join(', ')}`,
      'install',
      '--no-install-recommends',
      ...missing,
    );
  let result = await install();
  if (result.code !== 0) {
    await apt('renewing the Debian package lists', 'update');
    result = await install();
  }
  if (result.code !== 0) {
    // The summary of a run repeats only the first line of an error.
    const reason = result.stderr.trim().split('\n').slice(-5).join(' ');
    throw new ToolchainError(`${remedy} failed: ${reason}`);
  }
  onProgress?.(`installed ${missing.length} Debian packages`);
};

/** Checks what a build with cgo needs and throws a ToolchainError that says what is missing. */
export const requireCompilerPackages = async (): Promise<void> => {
  const checks = [
    { file: process.env['CC'] ?? 'gcc', args: ['--version'], wanted: 'gcc' },
    { file: 'pkg-config', args: ['--version'], wanted: 'pkg-config' },
    { file: 'pkg-config', args: ['--exists', 'libseccomp'], wanted: 'libseccomp-dev' },
  ];
  const missing: string[] = [];
  for (const { file, args, wanted } of checks) {
    const { code } = await runCommand(file, args);
    if (code !== 0) missing.push(wanted);
  }
  if (missing.length > 0) {
    throw new ToolchainError(
      `runc needs a C compiler and the seccomp library: run \`apt-get install ${missing.join(' ')}\` as root.`,
    );
  }
};
