// SPDX-License-Identifier: Apache-2.0
// `homeostat watch` as a user gets it: from the file of `npm pack` or from a git URL, outside the checkout.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { VERSION } from '../../../src/base/version.ts';
import { ROOT } from '../../docs/markdown.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { runOrThrow } from '../toolchain/run-command.ts';

const PATH = `${dirname(process.execPath)}:${process.env['PATH']}`;

/** Returns the path of the command. The git URL has what is committed. */
export const installPackage = async (folder: string, from: 'file' | 'git'): Promise<string> => {
  const settings = { cwd: folder, env: { ...process.env, PATH } };
  if (from === 'file')
    await runOrThrow('npm', ['pack', '--pack-destination', folder], { ...settings, cwd: ROOT });
  const source = from === 'git' ? `git+file://${ROOT}` : join(folder, `homeostat-${VERSION}.tgz`);
  const flags = ['--prefix', join(folder, from), '--no-audit', '--prefer-offline'];
  await runOrThrow('npm', ['install', ...flags, source], settings);
  return join(folder, from, 'node_modules/.bin/homeostat');
};

/** Resolves when it has printed the address of its console. */
export const startWatch = async (command: string, kubeconfig: string, ...flags: string[]) => {
  const child = spawn(command, ['watch', ...flags], {
    cwd: dirname(command),
    env: { PATH, KUBECONFIG: kubeconfig },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const exited = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
      process.stdout.write(chunk);
    });
  const url = await Promise.race([
    waitFor('watch prints its address', () => /http:\/\/127\S+/.exec(output)?.[0]),
    exited.then(() => Promise.reject(new Error(`watch has ended: ${output}`))),
  ]);
  return {
    url,
    output: () => output,
    peakMiB: async () =>
      Number(/VmHWM:\s*(\d+)/.exec(await readFile(`/proc/${child.pid}/status`, 'utf8'))?.[1]) /
      1024,
    /** Returns its exit code. */
    stop: async (): Promise<unknown> => {
      child.kill('SIGINT');
      return (await exited)[0];
    },
  };
};
