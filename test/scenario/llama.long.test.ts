// SPDX-License-Identifier: Apache-2.0
// Only the wiring: what a model of this size answers says nothing about the case file.
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { askModel } from '../../src/control/investigator/endpoint/client.ts';
import { modelRequest } from '../../src/control/investigator/endpoint/request.ts';
import { answerSchema } from '../../src/control/investigator/proposals/answer.ts';
import { PATIENCE_MS } from '../patience.ts';
import { startLlamaServer } from '../rig/llama/server.ts';
import { TINY_CASE } from '../unit/control/investigator/endpoint/tiny-case.ts';

it('gets an answer from llama-server that follows the schema and stays within the menu', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'llama-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const tokenFile = join(folder, 'token');
  await writeFile(tokenFile, 'llama-token\n');
  const url = await startLlamaServer('llama-token');
  const ask = (file: string) =>
    askModel(
      { url, tokenFile: file, timeoutMs: PATIENCE_MS },
      modelRequest(TINY_CASE, 'smol'),
      new AbortController().signal,
    );

  expect(await ask('')).toMatchObject({ result: 'Refused' });

  const reply = await ask(tokenFile);
  const answer = answerSchema.safeParse('answer' in reply && reply.answer).data;
  expect(
    TINY_CASE.menu.map(({ id }) => id),
    JSON.stringify(reply),
  ).toContain(answer?.entry);
  expect(reply.tokens?.prompt).toBeGreaterThan(100);
  expect(reply.tokens?.completion).toBeGreaterThan(10);
});
