// SPDX-License-Identifier: Apache-2.0
// Tests with real programs often wait. A run at low priority uses the CPU time that they leave.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism, cpus } from 'node:os';
import { PassThrough } from 'node:stream';

/** True within such a run. */
export const IS_BACKGROUND = process.env['HOMEOSTAT_TEST_BACKGROUND'] === '1';

/** Under a CPU quota priorities do not help: the background would use up the quota of both. */
export const canRunInBackground = (): boolean => availableParallelism() >= cpus().length;

/** Starts a command. The returned function prints its output, waits for its end, and says whether it succeeded. */
export const startInBackground = (command: readonly string[], env = {}) => {
  const child = spawn('nice', ['-n', '10', ...command], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, ...env, HOMEOSTAT_TEST_BACKGROUND: '1' },
  });
  // Node discards the output of an ended process that nothing reads.
  const output = child.stdout.pipe(new PassThrough());
  const closed = once(child, 'close');
  return async (): Promise<boolean> => {
    for await (const chunk of output) process.stdout.write(chunk);
    const [status] = await closed;
    return status === 0;
  };
};
