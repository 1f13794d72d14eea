// SPDX-License-Identifier: Apache-2.0
// The pull-request job of examples/gitops, with real Git and kubectl on a copy of that folder.
import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';

const ROOT = join(import.meta.dirname, '../..');
const RECORDING = join(ROOT, 'test/fixtures/leak');

let folder: string;
let env: Record<string, string>;
const inRepository = (path: string): string => join(folder, 'repository', path);
const shell = (script: string) =>
  runCommand('bash', ['-eo', 'pipefail', '-c', script], { cwd: inRepository(''), env });

const commit = async (path: string, from: string | RegExp, to: string): Promise<void> => {
  await writeFile(
    inRepository(path),
    (await readFile(inRepository(path), 'utf8')).replace(from, to),
  );
  const identity = '-c user.name=test -c user.email=test@example.com';
  expect(await shell(`git add -A && git ${identity} commit -qm change`)).toMatchObject({ code: 0 });
};

/** Runs the workflow's last step. The one before it only downloads what is prepared here. */
const job = async () => {
  const workflow = parse(
    await readFile(inRepository('.github/workflows/pull-request.yaml'), 'utf8'),
  );
  return shell(workflow.jobs.check.steps.at(-1).run);
};

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-gitops-'));
  await cp(join(ROOT, 'examples/gitops'), inRepository(''), { recursive: true });
  const plugin = `#!/bin/sh\nexec "${process.execPath}" "${join(ROOT, 'src/cli/main.ts')}" "$@"\n`;
  await writeFile(join(folder, 'kubectl-homeostat'), plugin, { mode: 0o755 });
  await mkdir(join(folder, 'telemetry'));
  await cp(join(RECORDING, 'otlp.pb.zst'), join(folder, 'telemetry/otlp.pb.zst'));
  await cp(join(RECORDING, 'objects'), join(folder, 'objects'), { recursive: true });
  const { kubectl } = await ensureBinaries(['kubectl']);
  env = {
    PATH: [folder, dirname(kubectl), process.env['PATH']].join(delimiter),
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
    HOME: folder,
    RUNNER_TEMP: folder,
    GITHUB_STEP_SUMMARY: join(folder, 'summary'),
  };
  await shell('git init -q');
});
afterAll(() => rm(folder, { recursive: true, force: true }));

it('shows the restart that a pull request adds, and fails one that defeats healing', async () => {
  const { metadata, spec } = parse(await readFile(join(RECORDING, 'policy.yaml'), 'utf8'));
  const policy = 'policies/healing.yaml';
  // The repository takes on the namespace and the labels of the recording.
  await shell(`sed -i 's/storefront/${metadata.namespace}/' apps/*.yaml policies/*.yaml`);
  await commit(policy, /selector: .*/, 'selector: {}');
  await commit(
    policy,
    'memoryLeak: {}',
    `memoryLeak: ${JSON.stringify(spec.triggers[0].memoryLeak)}`,
  );
  const added = await job();
  expect(added.code, added.stdout + added.stderr).toBe(0);
  expect(added.stdout).toMatch(/new +restart of /);

  await commit('apps/checkout.yaml', 'maxUnavailable: 1', 'maxUnavailable: 0');
  expect(await job()).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('PodDisruptionBudget'),
  });
});
