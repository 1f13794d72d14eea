// SPDX-License-Identifier: Apache-2.0
// Command line of the toolchain. `make test-live` runs `ensure` first, so that no compiler takes the
// processors from tests that depend on timing.
import { nodeBinaries } from '../real-node/node-components.ts';
import { canRunRealNode, isSkipForbidden } from '../real-node/requirements.ts';
import { benchmarkBinaries } from './binaries.ts';
import { cacheFolder } from './cache.ts';
import { ensureChromium } from './chromium.ts';
import { ensureDebianPackages } from './debian.ts';
import { availabilityOf, type EnsureOptions, ensureBinaries } from './ensure-binaries.ts';
import { ensureKwokStages, ensureRolloutKinds } from './module-yaml.ts';
import { type BinaryName, binaryNames, gitopsBinaries } from './programs.ts';
import { inMinutes } from './progress.ts';
import { ToolchainError } from './toolchain-error.ts';

const usage = `usage: node test/rig/toolchain/main.ts ensure [PROGRAM...]   (by default what the tests need)
       node test/rig/toolchain/main.ts ensure --gitops       (also Flux, Argo CD, KEDA and Gitea)
       node test/rig/toolchain/main.ts list`;

const list = async (): Promise<void> => {
  console.log(`cache: ${cacheFolder()}`);
  for (const name of binaryNames) console.log(`${name.padEnd(24)} ${await availabilityOf([name])}`);
};

const ensure = async (names: readonly BinaryName[], options: EnsureOptions): Promise<void> => {
  const paths = await ensureBinaries(names, options);
  for (const [name, path] of Object.entries(paths)) console.log(`${name}\t${path}`);
  if ('kwok' in paths) await ensureKwokStages();
  if ('argo-rollouts' in paths) await ensureRolloutKinds();
};

/** What this machine cannot get is left out: the tests that need it say so themselves. */
const ensureForTests = async (withGitops: boolean, signal: AbortSignal): Promise<void> => {
  const startedMs = performance.now();
  const unused = new Set<BinaryName>([...benchmarkBinaries, ...(withGitops ? [] : gitopsBinaries)]);
  // Where a real node is required, these packages may be all that the machine lacks for one.
  if (isSkipForbidden() || (await canRunRealNode()).ok) {
    await ensureDebianPackages(undefined, { onProgress: (line) => console.error(line), signal });
  }
  if (!(await canRunRealNode()).ok) {
    for (const name of [...nodeBinaries, 'leaking-programs'] as const) unused.add(name);
  }
  await ensureChromium({ onProgress: (line) => console.error(line), signal }).catch((error) => {
    if (!(error instanceof ToolchainError)) throw error;
    console.error(`The browser tests will fail: ${error.message}`);
  });
  const names: BinaryName[] = [];
  for (const name of binaryNames.filter((each) => !unused.has(each))) {
    if ((await availabilityOf([name])) !== 'unavailable') names.push(name);
  }
  await ensure(names, { signal });
  const oldest = { kubernetes: 'oldest', etcd: 'packaged', signal } as const;
  if ((await availabilityOf(['etcd', 'kube-apiserver'], oldest)) === 'download') {
    await ensure(['etcd', 'kube-apiserver'], oldest);
  }
  console.error(`programs ready after ${inMinutes((performance.now() - startedMs) / 1000)}`);
};

const isName = (text: string): text is BinaryName => binaryNames.some((name) => name === text);

const main = async ([command, ...names]: readonly string[]): Promise<number> => {
  const interrupt = new AbortController();
  const { signal } = interrupt;
  process.once('SIGINT', () => interrupt.abort(new ToolchainError('interrupted')));
  try {
    if (command === 'list') await list();
    else if (command === 'ensure' && names.length === 0) await ensureForTests(false, signal);
    else if (command === 'ensure' && names.join() === '--gitops')
      await ensureForTests(true, signal);
    else if (command === 'ensure' && names.every(isName)) await ensure(names, { signal });
    else {
      console.error(usage);
      return 2;
    }
    return 0;
  } catch (error) {
    if (!(error instanceof ToolchainError) && !signal.aborted) throw error;
    console.error(error instanceof ToolchainError ? error.message : 'interrupted');
    return 1;
  }
};

process.exitCode = await main(process.argv.slice(2));
