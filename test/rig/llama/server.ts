// SPDX-License-Identifier: Apache-2.0
/** A real `llama-server` with a model that is too small to diagnose anything. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { DEADLINE } from '../../patience.ts';
import { freePort } from '../control-plane/ports.ts';
import { cacheFolder } from '../toolchain/cache.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runOrThrow } from '../toolchain/run-command.ts';

const REPOSITORY = 'HuggingFaceTB/SmolLM2-135M-Instruct';
const REVISION = '12fd25f77366fa6b3b4b768ec3050bf629380bac';

/** Downloads and converts the model once. */
const ensureModel = async (python: string): Promise<string> => {
  const file = join(cacheFolder(), 'models', `${REVISION}.gguf`);
  if (existsSync(file)) return file;
  await mkdir(dirname(file), { recursive: true });
  const [script, partial] = [join(import.meta.dirname, 'convert.py'), `${file}.${process.pid}`];
  await runOrThrow(python, [script, REPOSITORY, REVISION, partial]);
  await rename(partial, file);
  return file;
};

/** Starts a server that demands this token, until the end of the test. Returns its base URL. */
export const startLlamaServer = async (token: string): Promise<string> => {
  const { 'llama-server': program } = await ensureBinaries(['llama-server']);
  const model = await ensureModel(join(dirname(program), 'python'));
  const port = await freePort();
  const flags = {
    model,
    'ctx-size': 2_048,
    threads: 1,
    seed: 1,
    host: '127.0.0.1',
    port,
    'api-key': token,
  };
  const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const server = spawn(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  server.stderr.on('data', (chunk) => {
    log += chunk;
  });
  const exited = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  const origin = `http://127.0.0.1:${port}`;
  await vi.waitFor(async () => {
    if (server.exitCode === null) expect((await fetch(`${origin}/health`)).status).toBe(200);
  }, DEADLINE);
  expect(server.exitCode, log).toBeNull();
  return `${origin}/v1`;
};
