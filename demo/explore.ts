// SPDX-License-Identifier: Apache-2.0
// The `homeostat` command on the demo's cluster: for the demo itself, and for the user after `KEEP=1`.
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { directEnvironment } from '../test/rig/control-plane/component.ts';
import { ensureBinaries } from '../test/rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../test/rig/toolchain/run-command.ts';
import type { Narrator } from './narrator.ts';
import type { Stage } from './stage.ts';

const CLI = join(import.meta.dirname, '../src/cli/main.ts');
/** `homeostat` wraps its lines only for a terminal. */
const AS_TERMINAL =
  '--import=data:text/javascript,Object.assign(process.stdout,{isTTY:true,columns:98})';

/** Returns the output of `homeostat`. It gets a process of its own, since this one carries the scenario's traffic. */
export const runHomeostat = async (
  { cluster, whyFlags }: Stage,
  args: readonly string[],
): Promise<string> => {
  const flags = [`--kubeconfig=${cluster.kubeconfigPath}`, ...(args[0] === 'why' ? whyFlags : [])];
  const { stdout, stderr } = await runCommand(
    process.execPath,
    [AS_TERMINAL, CLI, ...args, ...flags],
    {
      env: { ...process.env, ...directEnvironment, NO_COLOR: '1' },
    },
  );
  return stdout + stderr;
};

const quoted = (word: string): string =>
  /^[\w./:=-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** Fills a folder of the cluster with the demo's `kubectl` and this checkout's `homeostat`; returns its path. */
const writeCommands = async ({ cluster, whyFlags }: Stage): Promise<string> => {
  const folder = join(cluster.dir, 'commands');
  await mkdir(folder);
  await symlink((await ensureBinaries(['kubectl'])).kubectl, join(folder, 'kubectl'));
  const script = [
    '#!/bin/sh',
    `[ "$1" = why ] && shift && set -- why ${whyFlags.map(quoted).join(' ')} "$@"`,
    `exec ${quoted(process.execPath)} ${quoted(CLI)} "$@"`,
  ];
  for (const name of ['homeostat', 'kubectl-homeostat']) {
    await writeFile(join(folder, name), `${script.join('\n')}\n`, { mode: 0o755 });
  }
  return folder;
};

/** Prints how to use and how to stop a cluster that `KEEP=1` leaves up. */
export const printHowToExplore = async (
  stage: Stage,
  namespace: string,
  queries: readonly (readonly string[])[],
  narrator: Narrator,
): Promise<void> => {
  narrator.chapter('The cluster stays up. Explore it in another terminal:');
  narrator.list([
    `export KUBECONFIG=${quoted(stage.cluster.kubeconfigPath)}`,
    `export PATH=${quoted(await writeCommands(stage))}:"$PATH"   # the demo's kubectl, and homeostat`,
    '',
    `kubectl get pods,healingpolicies,incidents,healingactions -n ${namespace}`,
    `kubectl events -n ${namespace}`,
    `homeostat status -n ${namespace}`,
    `${['homeostat ui', ...stage.uiFlags].join(' ')}   # prints the URL of the web console`,
    ...queries.map((query) => `homeostat ${query.join(' ')}`),
    '',
    `To stop and remove it, press Ctrl-C here, or run: kill ${process.pid}`,
  ]);
};
