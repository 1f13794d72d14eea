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
  const child = spawn(process.execPath, [command, 'watch', ...flags], {
    cwd: dirname(command),
    env: { PATH, KUBECONFIG: kubeconfig },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const exited = once(child, 'close');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
      process.stdout.write(chunk);
    });
  const url = await Promise.race([
    waitFor('watch prints its address', () => /http:\/\/127\S+#key=\w+/.exec(output)?.[0]),
    exited.then(() => Promise.reject(new Error(`watch has ended: ${output}`))),
  ]);
  return {
    url,
    output: () => output,
    usage: async () => {
      const read = (file: string) => readFile(`/proc/${child.pid}/${file}`, 'utf8');
      const [user, system] = (await read('stat'))
        .replace(/^.*\) /, '')
        .split(' ')
        .slice(11);
      const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(await read('status'))?.[1]);
      return { peakMiB: Math.round(peakKiB / 1024), cpuS: (Number(user) + Number(system)) / 100 };
    },
    signal: (signal: NodeJS.Signals) => void child.kill(signal),
    /** Returns its exit code. */
    stop: async (): Promise<unknown> => {
      child.kill('SIGINT');
      return (await exited)[0];
    },
  };
};
