// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ensureBinaries } from '../rig/toolchain/ensure-binaries.ts';
import { type CommandResult, runCommand } from '../rig/toolchain/run-command.ts';

/** Is the folder of the chart. */
export const CHART = join(import.meta.dirname, '../../charts/homeostat');

/** The commit of the last release. */
export const RELEASE = 'cbc590ced';

/** `helm package` of the chart at that commit. */
export const RELEASED_CHART = join(import.meta.dirname, 'released', `${RELEASE}.tgz`);

/** For a test with policies of its own, beside which the recommended one would open Incidents too. */
export const NO_POLICY = '--set=recommendedPolicy.enabled=false';

/** For a test that sends to the Service of a real node: kube-proxy replaces its address. A range trusts no pod. */
export const TRUST_HOST = '--set=otlp.trustedSenders={0.0.0.0/0}';

/** Is where the operator is installed. */
export const NAMESPACE = 'homeostat-system';

/** Settings, caches and plugins of whoever runs the tests must not matter. */
const home = mkdtempSync(join(tmpdir(), 'homeostat-helm-'));
process.once('exit', () => rmSync(home, { recursive: true, force: true }));

/** Runs helm to its end, whatever its exit code. */
export const helm = async (
  args: readonly string[],
  kubeconfig = '',
  name: 'helm' | 'helm3' = 'helm',
): Promise<CommandResult> => {
  const program = (await ensureBinaries([name]))[name];
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    HELM_CACHE_HOME: join(home, 'cache'),
    HELM_CONFIG_HOME: join(home, 'config'),
    HELM_DATA_HOME: join(home, 'data'),
    KUBECONFIG: kubeconfig,
    // It lives for a moment, and would spend a fifth of that on its garbage.
    GOGC: 'off',
    GOMEMLIMIT: '400MiB',
  };
  return runCommand(program, args, { env });
};

/** Runs helm and returns what it printed. Throws what it said when it fails. */
export const mustHelm = async (...[args, ...rest]: Parameters<typeof helm>): Promise<string> => {
  const { code, stdout, stderr } = await helm(args, ...rest);
  if (code !== 0) throw new Error(`helm ${args.join(' ')} failed: ${stderr}`);
  return stdout;
};

/** Renders the chart. */
export const template = (args: readonly string[]): Promise<CommandResult> =>
  helm(['template', 'homeostat', CHART, '-n', NAMESPACE, ...args]);
