// SPDX-License-Identifier: Apache-2.0
// `make test-long`: runs the parts that its arguments name, one after the other, also after one has failed.
import { spawnSync } from 'node:child_process';
import { filesOf, PARTS } from './long-parts.ts';
import { inMinutes } from './rig/toolchain/progress.ts';

const env = { ...process.env, HOMEOSTAT_TEST_LONG: '1' };

const succeeds = (...args: readonly string[]): boolean =>
  spawnSync(process.execPath, args, { stdio: 'inherit', env }).status === 0;

const passes = (part: string): boolean => {
  console.log(`\nPart ${part}`);
  const { tools } = PARTS[part]!;
  const flags = tools === 'gitops' ? ['--gitops'] : [];
  if (tools && !succeeds('test/rig/toolchain/main.ts', 'ensure', ...flags)) return false;
  const startedMs = performance.now();
  const hasPassed = succeeds('node_modules/vitest/vitest.mjs', 'run', ...filesOf(part));
  console.log(`Part ${part} took ${inMinutes((performance.now() - startedMs) / 1000)}.`);
  return hasPassed;
};

const failed = process.argv.slice(2).filter((part) => !passes(part));
if (failed.length > 0) {
  console.error(`Failed parts: ${failed.join(', ')}.`);
  process.exitCode = 1;
}
