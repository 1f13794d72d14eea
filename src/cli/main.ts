// SPDX-License-Identifier: Apache-2.0
/** The command `homeostat` of the npm package: the operator, and everything that `kubectl homeostat` does. */
import { basename } from 'node:path';
import { commands } from './commands/index.ts';
import { start } from './start.ts';

const [, file = '', command, ...rest] = process.argv;

if (command === 'run') {
  // Loaded only here: asking needs nothing of it.
  const { operatorCommand } = await import('../operator/command.ts');
  await operatorCommand(rest);
} else {
  await start({
    commands,
    program: basename(file).startsWith('kubectl-') ? 'kubectl homeostat' : 'homeostat',
    also: '`homeostat run` runs the operator itself, on the cluster of the kubeconfig; `homeostat run --help` lists its settings.\n',
  });
}
