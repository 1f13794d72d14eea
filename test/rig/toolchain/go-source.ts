// SPDX-License-Identifier: Apache-2.0
// The last source of a program: its Go module, built once into the cache.
import { join } from 'node:path';
import { binaries, type GoBinaryName } from './binaries.ts';
import { type BuildBatch, batchesOf, buildBatch, removeAbandonedBuilds } from './build.ts';
import { withLock } from './build-lock.ts';
import { cacheFolder, findCached, modulesFolder } from './cache.ts';
import { requireCompilerPackages } from './debian.ts';
import { findGo } from './go-compiler.ts';
import { reportWaiting, withTicks } from './progress.ts';
import { runOrThrow } from './run-command.ts';
import type { FetchOptions } from './source.ts';

const goVersionOf = async (name: GoBinaryName, wanted: string = name): Promise<string> =>
  (await findGo(join(modulesFolder, binaries[name].module), wanted)).version;

/** Looks into the cache; without Go any compiler's build will do, with Go only the present one's. */
export const findBuilt = async (name: GoBinaryName): Promise<string | undefined> =>
  findCached(name, await goVersionOf(name).catch(() => undefined));

const build = async (batch: BuildBatch, { onProgress, signal }: FetchOptions): Promise<void> => {
  const { names } = batch;
  const goVersion = await goVersionOf(names[0] as GoBinaryName, names.join(', '));
  if (names.some((name) => binaries[name].cgo)) await requireCompilerPackages();
  const startedMs = performance.now();
  const seconds = (): number => (performance.now() - startedMs) / 1000;
  let packages: readonly [count: number, ofAll: number] | null = null;
  const onPackage = (count: number, ofAll: number): void => {
    packages = [count, ofAll];
  };
  await withTicks(
    () => onProgress({ kind: 'building', names, packages, seconds: seconds() }),
    () => buildBatch(batch, { cache: cacheFolder(), goVersion, signal, onPackage }),
  );
  onProgress({ kind: 'built', names, seconds: seconds() });
};

/** Returns the path of each binary. First it reports what `noteOf` says about the missing ones, if anything. */
export const buildMissing = async (
  names: readonly GoBinaryName[],
  options: FetchOptions,
  noteOf: (missing: readonly GoBinaryName[]) => string,
): Promise<ReadonlyMap<GoBinaryName, string>> => {
  const { onProgress, signal } = options;
  const found = new Map<GoBinaryName, string>();
  const findMissing = async (): Promise<readonly GoBinaryName[]> => {
    for (const name of names) {
      const path = found.get(name) ?? (await findBuilt(name));
      if (path !== undefined) found.set(name, path);
    }
    return names.filter((name) => !found.has(name));
  };
  const missing = await findMissing();
  const text = noteOf(missing);
  if (text !== '') onProgress({ kind: 'note', text });
  if (missing[0] === undefined) return found;
  await goVersionOf(missing[0], missing.join(', '));
  const lock = join(cacheFolder(), 'toolchain.lock');
  await withLock(lock, { signal, onWait: reportWaiting(onProgress) }, async () => {
    await removeAbandonedBuilds(cacheFolder());
    for (const [module, ofModule] of Map.groupBy(
      await findMissing(),
      (name) => binaries[name].module,
    )) {
      for (const batch of batchesOf(ofModule)) await build(batch, options);
      // Each module leaves gigabytes there. Only on request: the caches are the user's, and speed up the next build.
      if (process.env['HOMEOSTAT_CLEAR_GO_CACHES'] === '1')
        await runOrThrow('go', ['clean', '-cache', '-modcache'], {
          cwd: join(modulesFolder, module),
          signal,
        });
    }
  });
  await findMissing();
  return found;
};
