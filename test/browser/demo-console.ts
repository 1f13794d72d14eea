// SPDX-License-Identifier: Apache-2.0
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

const MAIN = join(import.meta.dirname, '../../src/cli/main.ts');

/**
 * Runs `homeostat demo --ui`, and returns the address that it prints.
 * @param script the command line's main file
 */
export const startDemoConsole = async (args: readonly string[], script = MAIN) => {
  const child = spawn(process.execPath, [script, 'demo', '--ui', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const errors = text(child.stderr);
  const exited = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill();
    await exited;
  };
  for await (const line of createInterface(child.stdout)) {
    const url = /http:\/\/127\.0\.0\.1:\d+\/#key=\w+/.exec(line)?.[0];
    if (url !== undefined) return { url, stop };
  }
  throw new Error(`homeostat demo --ui printed no address: ${await errors}`);
};
